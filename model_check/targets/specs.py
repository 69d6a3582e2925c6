"""Find the spec that a name stands for, and the name of a spec: see :mod:`.load`."""

import sys
from collections.abc import Callable
from functools import cache
from inspect import Parameter, Signature
from pathlib import Path
from typing import Annotated, Any

from paxiom.impl.hints import signature
from paxiom.impl.interruptions import reraise_interruption
from paxiom.model_check.base.errors import UserError, suggestion
from paxiom.model_check.model.derivation import noted
from paxiom.model_check.model.model import Model
from paxiom.model_check.refinement import instance
from paxiom.model_check.refinement.spec_model import spec_model
from paxiom.model_check.targets import load
from paxiom.model_check.targets.load import describe_value
from paxiom.model_check.targets.target import Target
from paxiom.spec.abstract import SPECS
from paxiom.spec.logic.structure import Scope
from paxiom.spec.logic.system import Spec, System

INTERPRETATION = "interpretation"  # the option that gives a whole instance, in place of its sizes
INTERPRETATION_HELP = "A whole instance of the spec, as a trace records it, in place of the sizes."


def named_spec(spec: Spec | str, other_names: tuple[str, ...] = ()) -> tuple[str, Spec]:
    """Return a well-formed spec with its name; an error also lists ``other_names``."""
    given: object = spec
    if isinstance(given, Spec):
        return _name_of(type(given)), _build_spec(type(given).__name__, lambda: given, None)
    if not isinstance(given, str):
        raise UserError(f"expected an instance of a Spec, or its name, not {describe_value(given)}")
    path, name = load.split_target(given)
    if path:
        return given, _build_spec(given, _spec_in(path, name), path)
    if given not in SPECS:
        load.reject_malformed(given)
        names = (*SPECS, *other_names)
        raise UserError(
            f"there is no spec {given!r}{suggestion(given, names)}; the built-in specs are "
            f"{', '.join(names)}. To use your own, specify its file: my_spec.py:MySpec"
        )
    return given, SPECS[given]()


def name_of_system(system: System) -> str | None:
    """Return the name of a spec on the command line, if a command can build it."""
    module = sys.modules.get(system.module)
    kind = getattr(module, system.name, None)
    is_spec = isinstance(kind, type) and issubclass(kind, Spec) and hasattr(module, "__file__")
    return _name_of(kind) if kind and is_spec and not signature(kind).parameters else None


def _name_of(kind: type[Spec]) -> str:
    """Return the name of a spec on the command line, or that of its class if it has no file."""
    file = getattr(sys.modules.get(kind.__module__), "__file__", None)
    in_file = load.recorded_name(f"{file}:{kind.__name__}") if file else kind.__name__
    return next((name for name, spec_class in SPECS.items() if spec_class is kind), in_file)


def _spec_in(path: Path, name: str | None) -> type[Spec]:
    module = load.import_file(path)
    candidates = [
        definition
        for definition in vars(module).values()
        if isinstance(definition, type)
        and issubclass(definition, Spec)
        and definition.__module__ == module.__name__
    ]
    if name is None and len(candidates) == 1:
        return candidates[0]
    defined = ", ".join(candidate.__name__ for candidate in candidates) or "no Spec"
    if name is None:
        raise UserError(f"specify a spec, as in {path}:NAME; the file defines {defined}")
    if not hasattr(module, name):
        raise UserError(f"{path} has no {name!r}; it defines {defined}")
    spec_class = getattr(module, name)
    if not (isinstance(spec_class, type) and issubclass(spec_class, Spec)):
        raise UserError(f"{path}:{name} is {describe_value(spec_class)}, not a subclass of Spec")
    return spec_class


def _build_spec(name: str, build: Callable[[], Spec], path: Path | None) -> Spec:
    try:
        spec = build()
        _ = spec.system  # raises if the spec is not well formed
    except BaseException as error:
        reraise_interruption(error)
        raise UserError(f"{name} is not well formed: {load.explain(error, path)}") from error
    return spec


def spec_target(name: str) -> Target:
    """Return the target with a name such as "spec:raft".

    A spec has no model function, so it gets one here, with an option for the size of each sort.
    """
    _, spec = named_spec(name.removeprefix(load.PREFIX))
    system = spec.system
    sizes = instance.instance_parameters(system)

    @cache  # a model recognizes only its own states, and shrinking builds the same one repeatedly
    def source(**options: Any) -> Model:
        given = None if INTERPRETATION in sizes else options.pop(INTERPRETATION, None)
        if given is None:
            return spec_model(instance.instance(system, **options), name)
        if changed := [sort for sort, size in options.items() if size != sizes[sort]]:
            raise UserError(f"--{INTERPRETATION} fixes the instance: omit --{changed[0]}")
        return spec_model(instance.interpreted(system, given), name)

    source.__doc__ = system.doc
    source.__annotations__ = {INTERPRETATION: Annotated[str | None, INTERPRETATION_HELP]} | {
        key: Annotated[int | None, text] for key, text in instance.parameter_help(system).items()
    }
    unset = sizes | {INTERPRETATION: sizes.get(INTERPRETATION)}
    vars(source)["__signature__"] = Signature(  # so that each size is an option
        [Parameter(key, Parameter.KEYWORD_ONLY, default=size) for key, size in unset.items()]
    )
    return Target(name, source)


def with_origin(model: Model, scope: Scope) -> Model:
    """Record how :func:`spec_target` rebuilds the model of ``scope``, so that its traces replay."""
    options = {INTERPRETATION: instance.interpretation_of(scope)}
    return noted(model, origin={"target": load.recorded_name(model.name), "options": options})
