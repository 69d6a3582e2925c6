"""Find the model named on the command line: a built-in one, or one in the user's file.

Each built-in model is built by a function listed in ``protocols.MODELS``, whose parameters are the
model's options. A user's model is given as ``path/to/file.py:name``, where ``name`` is a Model or a
function that returns a Model.

A function with a parameter ``protocol`` also has the option ``--mutant``: see ``with_mutant``.
"""

import importlib
import inspect
import re
import sys
import traceback
from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from functools import partial
from importlib.machinery import PathFinder
from pathlib import Path
from types import ModuleType
from typing import Any, get_args, get_origin

from paxiom.impl.protocol import Protocol
from paxiom.model_check import protocols
from paxiom.model_check.model.errors import ModelError, UserError
from paxiom.model_check.model.model import Model
from paxiom.model_check.model.options import (
    REQUIRED,
    Option,
    defaults,
    flags,
    instantiate,
    option_values,
    options_of,
    parse_options,
    suggestion,
    type_hints,
    without_defaults,
)
from paxiom.model_check.model.parameters import Parameters
from paxiom.model_check.model.ranges import ModelFunction, Point, Setting, Space
from paxiom.model_check.model.source import overrides
from paxiom.model_check.protocols import MODELS
from paxiom.model_check.protocols.mutant import MUTANTS, Mutant, all_mutants
from paxiom.model_check.semantics.purity.calls import describe_error

DEFAULT_NAME = "model"
MUTANT = "mutant"  # the name of the option
PROTOCOL = "protocol"  # the parameter of the model function that it sets
TARGET = re.compile(r"(?P<path>.+?)(?::(?P<name>[^\W\d]\w*))?", re.DOTALL)


@dataclass(frozen=True, slots=True)
class Target:
    """A model or a function that builds one.

    Attributes:
        path: The user's file with the model or its mutant, or None if both are built in.
        mutant: The mutant that replaces the protocol, which the user called ``mutant_name``.
    """

    name: str
    source: Model | Callable[..., Model]
    path: Path | None = None
    mutant: Mutant | None = None
    mutant_name: str = ""

    def function(self) -> ModelFunction:
        """Return the model function, whose defaults are those of the mutant if there is one."""
        assert not isinstance(self.source, Model)
        if self.mutant is None:
            return self.source
        return partial(self.source, protocol=self.mutant.protocol, **self.mutant.arguments)

    def options(self) -> tuple[Option, ...]:
        """List the options of this model."""
        if isinstance(self.source, Model):
            return ()
        try:
            return options_of(self.function())
        except UserError as error:
            raise UserError(f"{self.name} cannot be called: {error}") from None

    def protocol_class(self) -> type | None:
        """Return the class that a mutant must derive from, or None if the model takes no mutant."""
        if isinstance(self.source, Model):
            return None
        parameter = inspect.signature(self.source).parameters.get(PROTOCOL)
        hint = type_hints(self.source).get(PROTOCOL)
        if get_origin(hint) is type and isinstance(base := get_args(hint)[0], type) and base != Any:
            return base
        default = parameter.default if parameter else REQUIRED
        return default if isinstance(default, type) and default is not REQUIRED else None

    def mutants(self) -> dict[str, Mutant]:
        """Return the mutants declared for this model, by class name."""
        return {x.protocol.__name__: x for x in all_mutants() if x.model is self.source}

    def with_mutant(self, args: Sequence[str]) -> tuple["Target", list[str]]:
        """Apply ``--mutant`` if ``args`` have it; return the new target and the other arguments."""
        name, others = split_mutant(args)
        if name is None or any(each.name == MUTANT for each in self.options()):
            return self, list(args)
        if name == "none":
            return self, others
        base = self.protocol_class()
        if base is None or isinstance(self.source, Model):
            raise UserError(
                f"{self.name} takes no --mutant: its model function needs a parameter such as "
                "'protocol: type[MyProtocol] = MyProtocol'"
            )
        path, class_name = split_target(name)
        if path:
            cls = _subclass_in(_import_mutant(path, self.path), path, class_name, base)
        else:
            cls = self._mutant_named(name)
        mutant = MUTANTS.get(cls)
        if mutant is None or mutant.model is not self.source:
            mutant = Mutant(cls, self.source, None, {})
        return Target(self.name, self.source, path or self.path, mutant, name), others

    def _mutant_named(self, name: str) -> type:
        known = self.mutants()
        if name in known:
            return known[name].protocol
        owners = [each.model_name for each in all_mutants() if each.protocol.__name__ == name]
        hint = f" (it is a mutant of {', '.join(owners)})" if owners else suggestion(name, known)
        listing = f"its mutants are {', '.join(known)}" if known else "it has none"
        raise UserError(
            f"{self.name} has no mutant {name!r}{hint}; {listing}. "
            "To check your own, give its file: --mutant my_mutant.py:CLASS"
        )

    def space(self, args: Sequence[str]) -> Space:
        """Return the configurations to sweep, in which the options in ``args`` are fixed.

        A mutant fixes only its class, unless it overrides nothing: its arguments are then the bug.
        """
        target, args = self.with_mutant(args)
        mutant, swept = target.mutant, target
        if mutant and any(overrides(mutant.protocol)):
            swept = replace(target, mutant=replace(mutant, arguments={}))
        fixed = parse_options(self.name, swept.options(), args, allow_missing=True)
        if mutant is None:
            return Space(self.source, fixed)
        return _MutantSpace(swept.function(), fixed, target)

    def model(self, args: Sequence[str]) -> Model:
        """Build the model with the command-line options in ``args``."""
        target, args = self.with_mutant(args)
        try:
            values = parse_options(self.name, target.options(), args)
            model = self.source
            if not isinstance(model, Model):
                model = instantiate(target.function(), values)
        except (UserError, KeyboardInterrupt):
            raise
        except BaseException as error:
            if target.path is None and not isinstance(error, ValueError):
                raise  # a bug in paxiom
            raise UserError(
                f"cannot instantiate {self.name}: {explain(error, target.path)}"
            ) from None
        if not isinstance(model, Model):
            raise UserError(f"{self.name} returned {describe_value(model)}, not a Model")
        mutant = {MUTANT: recorded_name(target.mutant_name)} if target.mutant else {}
        origin = {"target": recorded_name(self.name), "options": mutant | option_values(values)}
        return replace(model, _origin=origin)


class _MutantSpace(Space):
    """The configurations of a mutant, written as options that select them beside ``--mutant``."""

    def __init__(self, function: ModelFunction, fixed: Setting, target: Target) -> None:
        super().__init__(function, fixed)
        self.prefix = flags({MUTANT: target.mutant_name})
        changed = (each for each in target.options() if each not in self.options)
        self.declared = {each.name: each.default for each in changed}  # the mutant's own defaults

    def flags(self, point: Point) -> str:
        """Omit an option only if its value is the default both with and without the mutant."""
        setting = self.setting(point)
        reset = {
            option: value
            for option, value in (defaults(self.function, setting) | setting).items()
            if option.name in self.declared and value != self.declared[option.name]
        }
        needed = without_defaults(self.function, setting) | reset
        return f"{self.prefix} {flags(option_values(needed))}".rstrip()

    def parse(self, text: str) -> dict[Option, object]:
        return super().parse(text.removeprefix(self.prefix))


def split_mutant(args: Sequence[str]) -> tuple[str | None, list[str]]:
    """Return the value of the last ``--mutant`` in ``args``, if any, and the other arguments."""
    name, others, remaining = None, [], iter(args)
    for arg in remaining:
        flag, equals, value = arg.partition("=")
        if flag != f"--{MUTANT}":
            others.append(arg)
            continue
        name = value if equals else next(remaining, "")
        if not name or name.startswith("--"):
            raise UserError("--mutant needs a value: --mutant CLASS, or --mutant FILE.py:CLASS")
    return name, others


def built_in() -> dict[str, Callable[..., Model]]:
    """Return the functions that build the built-in models, by name."""
    return {name: _factory(name) for name in MODELS}


def _factory(name: str) -> Callable[..., Model]:
    module = importlib.import_module(f"{protocols.__name__}.{MODELS[name]}")
    factory: Callable[..., Model] = getattr(module, name.replace("-", "_"))
    return factory


def find(target: str) -> Target:
    """Find the model named ``target``."""
    if target.startswith("-"):
        raise UserError(f"the model must precede its options: paxiom check MODEL {target} ...")
    path, name = split_target(target)
    if path:
        return _in_file(path, name or DEFAULT_NAME)
    if target.replace("_", "-") in MODELS:
        return Target(target, _factory(target.replace("_", "-")))
    reject_malformed_target(target)
    raise UserError(
        f"there is no built-in model {target!r}{suggestion(target, MODELS)}; the built-in models "
        f"are {', '.join(MODELS)}. To check your own, give its file: my_protocol.py:{DEFAULT_NAME}"
    )


def reject_malformed_target(target: str) -> None:
    """Raise UserError if ``target`` has the form ``FILE.py:...`` but no valid name after the colon.

    Call this only for a target in which ``split_target`` found no path.
    """
    file, colon, name = target.rpartition(":")
    if colon and file.endswith(".py"):
        problem = f"{name!r} is not a Python name" if name else f"{target!r} ends with a colon"
        raise UserError(f"{problem}; write {file}:NAME or just {file}")


def recorded_name(target: str) -> str:
    """Return the name under which ``target`` is recorded in the ``origin`` of a model.

    To make the name portable, a file's path is made relative to the current directory. For a file
    outside that directory, only the file name is kept.
    """
    path, name = split_target(target)
    if path is None:
        return target
    absolute, cwd = path.resolve(), Path.cwd()
    relative = absolute.relative_to(cwd) if absolute.is_relative_to(cwd) else Path(path.name)
    return f"{relative}:{name or DEFAULT_NAME}"


def shortest_name(target: str) -> str:
    """Return one spelling for all of ``FILE.py``, ``./FILE.py`` and ``FILE.py:model``."""
    path, name = split_target(target)
    if path is None:
        return target
    return path.as_posix() + ("" if name in (None, DEFAULT_NAME) else f":{name}")


def split_target(target: str) -> tuple[Path | None, str | None]:
    """Split PATH:NAME or PATH into a path and a name; the path of a built-in target is None."""
    match = TARGET.fullmatch(target)
    path, name = (match["path"], match["name"]) if match else (target, None)
    if name or path.endswith(".py") or "/" in path or "\\" in path:
        return Path(path), name
    return None, target


# --- a user's file -----------------------------------------------------------------------------


def _in_file(path: Path, name: str) -> Target:
    module = import_file(path)
    label = f"{path}:{name}"
    if not hasattr(module, name):
        candidates = [
            each
            for each, value in vars(module).items()
            if isinstance(value, Model)
            or (inspect.isfunction(value) and value.__module__ == module.__name__)
        ]
        hint = (
            f"it defines {', '.join(candidates)}"
            if candidates
            else "it defines no Model and no function"
        )
        raise UserError(f"{path} has no {name!r}; {hint}")
    source = getattr(module, name)
    if isinstance(source, Model) or (callable(source) and not isinstance(source, type | Protocol)):
        return Target(label, source, path)
    if isinstance(source, type) and issubclass(source, Parameters):
        raise UserError(
            f"{label} is a class: add `{DEFAULT_NAME} = paxiom.model_function({name})` to the "
            f"file, and name {path}:{DEFAULT_NAME}"
        )
    raise UserError(
        f"{label} is {describe_value(source)}, not a Model or a function that returns one"
    )


def _import_mutant(path: Path, model_file: Path | None) -> ModuleType:
    """Import a mutant's file. A second copy of ``model_file`` would define other classes."""
    if model_file is None:
        return import_file(path)
    name, loaded = model_file.stem, sys.modules[_module_name(model_file)]
    if _is_same_file(path, model_file):
        return loaded
    spec = PathFinder.find_spec(name)
    if spec and _is_same_file(spec.origin, model_file):
        sys.modules[name] = loaded
    return import_file(path)


def _subclass_in(module: ModuleType, path: Path, name: str | None, base: type) -> type:
    """Return the user's mutant ``path:name``."""
    subclasses = {
        each: value
        for each, value in vars(module).items()
        if isinstance(value, type) and issubclass(value, base) and value is not base
    }
    if name is None or name not in subclasses:
        problem = f"{path} has no subclass of {base.__name__} named {name!r}"
        remedy = f"it has {', '.join(subclasses)}" if subclasses else "derive one from that class"
        raise UserError(f"{problem if name else f'write --mutant {path}:CLASS'}; {remedy}")
    return subclasses[name]


def describe_value(value: object) -> str:
    """Describe a value of an unexpected type, for an error message."""
    if isinstance(value, type):
        return f"the class {value.__name__}"
    if isinstance(value, Protocol):
        return f"the protocol {type(value).__name__}"
    return "None" if value is None else f"a value of type {type(value).__name__}"


def import_file(path: Path) -> ModuleType:
    """Import a file, bypassing the import cache, under a name that shadows no other module."""
    try:
        source = path.read_bytes()
    except (OSError, ValueError) as error:
        raise UserError(f"cannot read {path}: {getattr(error, 'strerror', error)}") from None
    module = ModuleType(_module_name(path))
    module.__file__ = str(path.resolve())
    sys.modules[module.__name__] = module  # @dataclass looks up a class's module here
    directory = str(path.resolve().parent)
    if directory not in sys.path:
        sys.path.append(directory)  # at the end, so that it shadows nothing that paxiom imports
    try:
        exec(compile(source, module.__file__, "exec"), vars(module))  # noqa: S102 - this is an import
    except ModelError as error:
        raise ModelError(f"{path}, line {line_in(error, path)}: {error}") from None
    except KeyboardInterrupt:
        raise
    except BaseException as error:  # noqa: BLE001 - the user's file may raise anything
        raise UserError(f"cannot import {path}: {explain(error, path)}") from None
    return module


def _module_name(path: Path) -> str:
    return f"paxiom_user_{path.stem}"


def explain(error: BaseException, path: Path | None) -> str:
    """Describe an error and the line of the user's file where it occurred, without a traceback."""
    if isinstance(error, SyntaxError) and error.lineno:
        text = (error.text or "").rstrip("\n")
        stripped = text.lstrip()
        caret = " " * max((error.offset or 1) - 1 - (len(text) - len(stripped)), 0) + "^"
        location = "" if path and _is_same_file(error.filename, path) else f"{error.filename}, "
        excerpt = f"\n  {stripped}\n  {caret}" if stripped else ""
        return f"{location}line {error.lineno}: {error.msg}{excerpt}"
    line = line_in(error, path)
    return f"line {line}: {describe_error(error)}" if line else describe_error(error)


def line_in(error: BaseException, path: Path | None) -> int | None:
    """Return the innermost line of ``path`` in the traceback of ``error``, if any."""
    if path is None:
        return None
    frames = traceback.extract_tb(error.__traceback__)
    lines = [frame.lineno for frame in frames if _is_same_file(frame.filename, path)]
    return lines[-1] if lines else None


def _is_same_file(filename: Any, path: Path) -> bool:
    return bool(filename) and Path(filename).resolve() == path.resolve()
