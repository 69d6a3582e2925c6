"""Find the target that a name on the command line, or the origin of a trace, stands for."""

from collections.abc import Sequence

from paxiom.model_check.base.errors import UserError
from paxiom.model_check.protocols import MODELS
from paxiom.model_check.targets import load
from paxiom.model_check.targets.target import Target
from paxiom.model_check.traces.format import Origin


def find(name: str) -> Target:
    """Find the target with a name such as "paxos", "mine.py:model" or "spec:raft"."""
    if not name.startswith(load.PREFIX):
        return Target(*load.named_model(name))
    from paxiom.model_check.targets.specs import spec_target  # noqa: PLC0415 - the logic

    return spec_target(name)


def recorded_target(origin: Origin | None, args: Sequence[str] = ()) -> Target:
    """Return the model of a trace, or the one that ``args`` name; their options take precedence.

    Traces are untrusted input, so a file that one names is executed only if the user names it too.
    """
    if args and not args[0].startswith("-"):
        name, *options = args
        return find(name).with_recorded(origin, options)
    return find(_built_in_name(origin)).with_recorded(origin, args)


def _built_in_name(origin: Origin | None) -> str:
    """Return the built-in model that a trace was recorded from."""
    from paxiom.spec.abstract import SPECS  # noqa: PLC0415

    target = origin.target if origin else None
    if target is None:
        raise UserError(
            "the trace does not identify its model: specify one after the trace file, as in "
            "FILE.py:NAME --nodes 3, with the options that the test used. `paxiom models` lists "
            "the built-in models"
        )
    if target not in {*MODELS, *(load.PREFIX + spec for spec in SPECS)}:
        raise UserError(
            f"the trace names {target!r}, but paxiom never runs a file just "
            "because a trace names it: to run it, pass it after the trace file"
        )
    return target
