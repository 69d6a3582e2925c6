"""Find the spec named on the command line: a built-in one, or one in the user's file."""

from inspect import Parameter, Signature
from pathlib import Path

from paxiom.model_check.model.model import Model, UserError
from paxiom.model_check.model.options import suggestion
from paxiom.model_check.refinement.instance import instance, instance_parameters
from paxiom.model_check.refinement.spec_model import spec_model
from paxiom.model_check.targets import models as load
from paxiom.spec.abstract import SPECS
from paxiom.spec.logic.system import Spec, System

PREFIX = "spec:"  # marks a spec given in place of a model, as in `paxiom check spec:paxos`


def find(target: str, other_names: tuple[str, ...] = ()) -> System:
    """Build the spec named ``target``; if there is none, the error lists ``other_names`` too."""
    path, name = load.split_target(target)
    if path:
        return _system(target, _in_file(path, name), path)
    if target not in SPECS:
        load.reject_malformed_target(target)
        names = (*SPECS, *other_names)
        raise UserError(
            f"there is no spec {target!r}{suggestion(target, names)}; the built-in specs are "
            f"{', '.join(names)}. To use your own, specify its file: my_spec.py:MySpec"
        )
    return _system(target, SPECS[target], None)


def target(text: str) -> load.Target:
    """Find the model named ``text``, or the spec if it starts with ``PREFIX``."""
    if not text.startswith(PREFIX):
        return load.find(text)
    system = find(text.removeprefix(PREFIX))

    def source(**sizes: int) -> Model:
        return spec_model(instance(system, **sizes), text)

    source.__doc__ = system.doc
    sizes = [
        Parameter(name, Parameter.KEYWORD_ONLY, default=size)
        for name, size in instance_parameters(system).items()
    ]
    source.__annotations__ = {each.name: int | None for each in sizes}
    vars(source)["__signature__"] = Signature(sizes)  # so that each size is an option
    return load.Target(text, source)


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


def _system(target: str, spec_class: type[Spec], path: Path | None) -> System:
    try:
        return spec_class().system
    except BaseException as error:
        if path is None or isinstance(error, KeyboardInterrupt):
            raise  # a bug in paxiom, or Ctrl-C
        raise UserError(f"{target} is not well formed: {load.explain(error, path)}") from None
