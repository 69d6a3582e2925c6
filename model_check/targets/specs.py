"""Find the spec that a name stands for, and the name of a spec: see :mod:`.load`."""

import sys
from collections.abc import Callable
from pathlib import Path

from paxiom.impl.hints import signature
from paxiom.impl.interruptions import reraise_interruption
from paxiom.model_check.base.errors import UserError, suggestion
from paxiom.model_check.targets import load
from paxiom.model_check.targets.load import describe_value
from paxiom.spec.abstract import SPECS
from paxiom.spec.logic.system import Spec, System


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
