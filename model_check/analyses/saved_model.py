"""Rebuild the model of a saved trace.

A trace's ``origin`` names a built-in model with its options, or a mutant. It may also name a user's
file, but traces are untrusted input, so that file is executed only if the user names it too.
"""

from collections.abc import Iterator, Sequence
from contextlib import contextmanager

from paxiom.model_check.model.errors import UserError
from paxiom.model_check.model.model import Model
from paxiom.model_check.model.options import option_args
from paxiom.model_check.protocols import zoo
from paxiom.model_check.protocols.bug import Bug
from paxiom.model_check.report.trace.format import Origin, TraceDocument
from paxiom.model_check.targets import models as load
from paxiom.model_check.targets import search
from paxiom.model_check.targets.specs import PREFIX
from paxiom.spec.abstract import SPECS


def bug_of(origin: Origin | None) -> Bug | None:
    """Return the mutant that a trace was recorded from, if any."""
    return zoo.bug(origin.bug.number) if origin and origin.bug else None


def _target_of(origin: Origin | None) -> str:
    """Return the built-in model that a trace was recorded from."""
    target = origin.target if origin else None
    if target is None:
        raise UserError(
            "the trace does not identify its model: specify one after the trace file, "
            f"either your own or one of {', '.join(load.built_in())}"
        )
    if not _is_built_in(target):
        raise UserError(
            f"the trace names {target!r}, but paxiom never runs a file just "
            "because a trace names it: to run it, pass it after the trace file"
        )
    return target


def _is_built_in(target: str) -> bool:
    return target in load.built_in() or (
        target.startswith(PREFIX) and target.removeprefix(PREFIX) in SPECS
    )


@contextmanager
def model_of(origin: Origin | None, args: Sequence[str] = ()) -> Iterator[Model]:
    """Rebuild the model of a trace, or build the model that ``args`` specify.

    If the trace and ``args`` name the same model, the recorded options apply as well.
    """
    if bug := _recorded_bug(origin, args):
        yield bug.mutant_model()
    else:
        with search.load_model(*_target_and_options(origin, args)) as model:
            yield model


def as_recorded(model: Model, trace: TraceDocument) -> Model:
    """Return the unrefined model if ``trace`` violates one of its properties, else ``model``.

    ``paxiom verify`` saves traces of both the refined and the unrefined model. Descriptions are
    compared as well as names, since both models may have a property called "agreement".
    """
    unrefined, prop = model.unrefined(), trace.property
    known = {(each.name, each.description) for each in unrefined.properties}
    return unrefined if prop and (prop.name, prop.description) in known else model


def _names_model(args: Sequence[str]) -> bool:
    return bool(args) and not args[0].startswith("-")


def _recorded_bug(origin: Origin | None, args: Sequence[str]) -> Bug | None:
    """Return the mutant that a trace was recorded from, unless ``args`` name another model."""
    has_target = origin is not None and origin.target is not None
    bug = None if _names_model(args) or has_target else bug_of(origin)
    if bug and args:
        raise UserError(f"bug {bug.number} has no options; specify a model after the trace file")
    return bug


def _target_and_options(origin: Origin | None, args: Sequence[str]) -> tuple[str, list[str]]:
    """Return a trace's model name and options; options in ``args`` take precedence."""
    has_model = _names_model(args)
    target = args[0] if has_model else _target_of(origin)
    if origin and origin.target == load.recorded_name(target):
        return target, [*option_args(origin.options), *args[has_model:]]
    return target, list(args[has_model:])
