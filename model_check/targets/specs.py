"""Find the spec named on the command line: a built-in one, or one in the user's file."""

import sys
from dataclasses import replace
from functools import cache
from inspect import Parameter, Signature
from pathlib import Path
from typing import Any

from paxiom.model_check.model.errors import UserError
from paxiom.model_check.model.model import Model
from paxiom.model_check.model.options import suggestion
from paxiom.model_check.refinement.instance import (
    instance,
    instance_parameters,
    interpretation_of,
    interpreted,
)
from paxiom.model_check.refinement.spec_model import spec_model
from paxiom.model_check.targets import models as load
from paxiom.spec.abstract import SPECS
from paxiom.spec.logic.structure import Scope
from paxiom.spec.logic.system import Spec, System

PREFIX = "spec:"  # marks a spec given in place of a model, as in `paxiom check spec:paxos`
INTERPRETATION = "interpretation"  # the option that gives a whole instance, in place of its sizes


def find(target: str, other_names: tuple[str, ...] = ()) -> System:
    """Return the spec named ``target`` as data; see :func:`find_spec`."""
    return find_spec(target, other_names).system


def find_spec(target: str, other_names: tuple[str, ...] = ()) -> Spec:
    """Build the spec named ``target``; if there is none, the error lists ``other_names`` too."""
    path, name = load.split_target(target)
    if path:
        return _built(target, _in_file(path, name), path)
    if target not in SPECS:
        load.reject_malformed_target(target)
        names = (*SPECS, *other_names)
        raise UserError(
            f"there is no spec {target!r}{suggestion(target, names)}; the built-in specs are "
            f"{', '.join(names)}. To use your own, specify its file: my_spec.py:MySpec"
        )
    return _built(target, SPECS[target], None)


def name_of(spec: Spec) -> str:
    """Return the name of a spec on the command line, or that of its class if it has no file."""
    kind = type(spec)
    file = getattr(sys.modules.get(kind.__module__), "__file__", None)
    in_file = load.recorded_name(f"{file}:{kind.__name__}") if file else kind.__name__
    return next((name for name, each in SPECS.items() if each is kind), in_file)


def target(text: str) -> load.Target:
    """Find the model named ``text``, or the spec if it starts with ``PREFIX``."""
    if not text.startswith(PREFIX):
        return load.find(text)
    system = find(text.removeprefix(PREFIX))
    sizes = instance_parameters(system)

    @cache  # a model recognizes only its own states, and shrinking builds the same one repeatedly
    def source(**options: Any) -> Model:
        given = None if INTERPRETATION in sizes else options.pop(INTERPRETATION, None)
        if given is None:
            return spec_model(instance(system, **options), text)
        if changed := [name for name, size in options.items() if size != sizes[name]]:
            raise UserError(f"--{INTERPRETATION} fixes the instance: omit --{changed[0]}")
        return spec_model(interpreted(system, given), text)

    source.__doc__ = system.doc
    source.__annotations__ = {INTERPRETATION: str | None} | dict.fromkeys(sizes, int | None)
    defaults = sizes | {INTERPRETATION: sizes.get(INTERPRETATION)}
    vars(source)["__signature__"] = Signature(  # so that each size is an option
        [Parameter(name, Parameter.KEYWORD_ONLY, default=each) for name, each in defaults.items()]
    )
    return load.Target(text, source)


def with_origin(model: Model, scope: Scope) -> Model:
    """Record how :func:`target` rebuilds the model of ``scope``, so that its traces replay."""
    options = {INTERPRETATION: interpretation_of(scope)}
    return replace(model, _origin={"target": load.recorded_name(model.name), "options": options})


def _in_file(path: Path, name: str | None) -> type[Spec]:
    module = load.import_file(path)
    candidates = [
        each
        for each in vars(module).values()
        if isinstance(each, type) and issubclass(each, Spec) and each.__module__ == module.__name__
    ]
    if name is None and len(candidates) == 1:
        return candidates[0]
    names = ", ".join(each.__name__ for each in candidates)
    if name is None or not hasattr(module, name):
        prefix = (
            f"specify a spec, as in {path}:NAME; the file"
            if name is None
            else f"{path} has no {name!r}; it"
        )
        raise UserError(f"{prefix} defines {names}" if candidates else f"{prefix} defines no Spec")
    spec_class = getattr(module, name)
    if not (isinstance(spec_class, type) and issubclass(spec_class, Spec)):
        raise UserError(
            f"{path}:{name} is {load.describe_value(spec_class)}, not a subclass of Spec"
        )
    return spec_class


def _built(target: str, spec_class: type[Spec], path: Path | None) -> Spec:
    try:
        spec = spec_class()
        _ = spec.system  # raises if the spec is not well formed
    except BaseException as error:
        if path is None or isinstance(error, KeyboardInterrupt):
            raise  # a bug in paxiom, or Ctrl-C
        raise UserError(f"{target} is not well formed: {load.explain(error, path)}") from None
    return spec
