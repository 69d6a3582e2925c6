"""Rebuild the model of a saved trace.

A trace's ``origin`` names a model and its options. The model or its mutant may be in a user's file,
but traces are untrusted input, so such a file is executed only if the user names it too.
"""

from collections.abc import Iterator, Sequence
from contextlib import contextmanager

from paxiom.model_check.model.errors import UserError
from paxiom.model_check.model.model import Model
from paxiom.model_check.model.options import option_args
from paxiom.model_check.report.trace.format import Origin, TraceDocument
from paxiom.model_check.targets import models as load
from paxiom.model_check.targets import search
from paxiom.model_check.targets.specs import PREFIX
from paxiom.spec.abstract import SPECS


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


def _target_and_options(origin: Origin | None, args: Sequence[str]) -> tuple[str, list[str]]:
    """Return a trace's model name and options; options in ``args`` take precedence."""
    has_model = bool(args) and not args[0].startswith("-")
    target, given = args[0] if has_model else _target_of(origin), list(args[has_model:])
    if origin is None or origin.target != load.recorded_name(target):
        return target, given
    recorded = option_args(origin.options)
    mutant, _ = load.split_mutant(recorded)
    if mutant and load.split_target(mutant)[0] and load.split_mutant(given)[0] is None:
        raise UserError(
            f"the trace names the mutant {mutant!r}, but paxiom never runs a file just because a "
            "trace names it: to run it, pass it with --mutant"
        )
    return target, [*recorded, *given]  # the last --mutant is the only one that is loaded
