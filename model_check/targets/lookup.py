"""Find the target that a name on the command line, or the origin of a trace, stands for."""

from collections.abc import Sequence
from functools import cache
from inspect import Parameter, Signature
from typing import Annotated, Any

from paxiom.model_check.base.errors import UserError
from paxiom.model_check.model.derivation import noted
from paxiom.model_check.model.model import Model
from paxiom.model_check.protocols import MODELS
from paxiom.model_check.refinement.instance import (
    instance,
    instance_parameters,
    interpretation_of,
    interpreted,
    parameter_help,
)
from paxiom.model_check.refinement.spec_model import spec_model
from paxiom.model_check.targets import load
from paxiom.model_check.targets.load import PREFIX
from paxiom.model_check.targets.specs import named_spec
from paxiom.model_check.targets.target import Target
from paxiom.model_check.traces.format import Origin
from paxiom.spec.abstract import SPECS
from paxiom.spec.logic.structure import Scope

INTERPRETATION = "interpretation"  # the option that gives a whole instance, in place of its sizes
INTERPRETATION_HELP = "A whole instance of the spec, as a trace records it, in place of the sizes."


def find(name: str) -> Target:
    """Find the target with a name such as "paxos", "mine.py:model" or "spec:raft".

    A spec has no model function, so it gets one here, with an option for the size of each sort.
    """
    if not name.startswith(PREFIX):
        return Target(*load.named_model(name))
    _, spec = named_spec(name.removeprefix(PREFIX))
    system = spec.system
    sizes = instance_parameters(system)

    @cache  # a model recognizes only its own states, and shrinking builds the same one repeatedly
    def source(**options: Any) -> Model:
        given = None if INTERPRETATION in sizes else options.pop(INTERPRETATION, None)
        if given is None:
            return spec_model(instance(system, **options), name)
        if changed := [sort for sort, size in options.items() if size != sizes[sort]]:
            raise UserError(f"--{INTERPRETATION} fixes the instance: omit --{changed[0]}")
        return spec_model(interpreted(system, given), name)

    source.__doc__ = system.doc
    source.__annotations__ = {INTERPRETATION: Annotated[str | None, INTERPRETATION_HELP]} | {
        key: Annotated[int | None, text] for key, text in parameter_help(system).items()
    }
    unset = sizes | {INTERPRETATION: sizes.get(INTERPRETATION)}
    vars(source)["__signature__"] = Signature(  # so that each size is an option
        [Parameter(key, Parameter.KEYWORD_ONLY, default=size) for key, size in unset.items()]
    )
    return Target(name, source)


def with_origin(model: Model, scope: Scope) -> Model:
    """Record how :func:`find` rebuilds the model of ``scope``, so that its traces replay."""
    options = {INTERPRETATION: interpretation_of(scope)}
    return noted(model, origin={"target": load.recorded_name(model.name), "options": options})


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
    target = origin.target if origin else None
    if target is None:
        raise UserError(
            "the trace does not identify its model: specify one after the trace file, as in "
            "FILE.py:NAME --nodes 3, with the options that the test used. `paxiom models` lists "
            "the built-in models"
        )
    if target not in {*MODELS, *(PREFIX + spec for spec in SPECS)}:
        raise UserError(
            f"the trace names {target!r}, but paxiom never runs a file just "
            "because a trace names it: to run it, pass it after the trace file"
        )
    return target
