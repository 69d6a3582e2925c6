"""The model of a saved run, made again.

A trace says under ``origin`` which built-in model it is of, with which options, or which mutant. A
user's file is named there, too, but never executed unless the user names it again: a trace may come
from anywhere.
"""

from collections.abc import Iterator, Sequence
from contextlib import contextmanager

from paxiom.model_check.analyses.minimise_bounds import Family, Values
from paxiom.model_check.model.model import Model, UserError
from paxiom.model_check.model.options import (
    Option,
    arguments,
    option_values,
    option_words,
    options_of,
    parse_options,
)
from paxiom.model_check.protocols import zoo
from paxiom.model_check.protocols.bug import Bug
from paxiom.model_check.targets import models as load
from paxiom.model_check.targets import search as run
from paxiom.model_check.targets.specs import PREFIX
from paxiom.model_check.traces.format import Origin, TraceDocument
from paxiom.spec.abstract import SPECS


def bug_of(origin: Origin | None) -> Bug | None:
    """Return the mutant that a run was made of."""
    return zoo.bug(origin.bug.number) if origin and origin.bug else None


def _target_of(origin: Origin | None) -> str:
    """Return the built-in model that a run was made with."""
    target = origin.target if origin else None
    if target is None:
        raise UserError(
            "the trace does not say which model it is of: name one after the trace, your own or "
            f"one of {', '.join(load.built_in())}"
        )
    if not _is_ours(target):
        raise UserError(
            f"the trace names {target!r}, but paxiom never runs a file just "
            "because a trace names it: name it yourself, after the trace"
        )
    return target


def _is_ours(target: str) -> bool:
    return target in load.built_in() or (
        target.startswith(PREFIX) and target.removeprefix(PREFIX) in SPECS
    )


@contextmanager
def model_of(origin: Origin | None, words: Sequence[str] = ()) -> Iterator[Model]:
    """Make the model of a run again, or the one named by ``words``, with the options there.

    If it is the same model, the options that the run was made with apply as well.
    """
    if bug := _bug_to_repeat(origin, words):
        yield bug.broken()
    else:
        with run.load_model(*_target_and_options(origin, words)) as model:
            yield model


def as_recorded(model: Model, trace: TraceDocument) -> Model:
    """Return ``model`` without its refinement if ``trace`` violates one of its own properties.

    ``paxiom verify`` saves traces of both. Names do not suffice: both may have an "agreement".
    """
    own, prop = model.unrefined(), trace.property
    known = {(each.name, each.description) for each in own.properties}
    return own if prop and (prop.name, prop.description) in known else model


def family_of(origin: Origin | None, words: Sequence[str] = ()) -> Family:
    """Return the models that differ from that of :func:`model_of` in the values of options."""
    bug = _bug_to_repeat(origin, words)
    if bug is None:
        target, words = _target_and_options(origin, words)
        found = run.find(target)
        given = parse_options(found.name, found.options(), words)
        values = {option: given.get(option, option.default) for option in found.options()}
        return Family(values, lambda values: run.make(found, option_words(option_values(values))))
    values = dict(_values(bug))

    def make(values: Values) -> Model:
        return bug.model(protocol=bug.protocol, **{**arguments(values), **bug.wrong})

    return Family(values, make, frozenset(bug.wrong))


def _values(bug: Bug) -> Iterator[tuple[Option, object]]:
    """Return the options of the model that shows a bug."""
    given = {**bug.found_at, **bug.wrong}
    for option in options_of(bug.model):
        value = given.get(option.parameter, option.record if option.field else option.default)
        yield option, getattr(value, option.field) if option.field else value


def _names_model(words: Sequence[str]) -> bool:
    return bool(words) and not words[0].startswith("-")


def _bug_to_repeat(origin: Origin | None, words: Sequence[str]) -> Bug | None:
    """Return the mutant that a run shows, unless ``words`` name another model."""
    has_target = origin is not None and origin.target is not None
    bug = None if _names_model(words) or has_target else bug_of(origin)
    if bug and words:
        raise UserError(f"bug {bug.number} has no options; name a model after the trace")
    return bug


def _target_and_options(origin: Origin | None, words: Sequence[str]) -> tuple[str, list[str]]:
    """Return the model of a run and its options; those in ``words`` come last, and so prevail."""
    named = _names_model(words)
    target = words[0] if named else _target_of(origin)
    if origin and origin.target == load.recorded_name(target):
        return target, [*option_words(origin.options), *words[named:]]
    return target, list(words[named:])
