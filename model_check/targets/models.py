"""Find the model named on the command line: a built-in one, or one in the user's file.

Each built-in model is built by a function listed in ``protocols.MODELS``, whose parameters are the
model's options. A user's model is given as ``path/to/file.py:name``, where ``name`` is a Model or a
function that returns a Model.
"""

import importlib
import inspect
import re
import sys
import traceback
from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from pathlib import Path
from types import ModuleType
from typing import Any

from paxiom.impl.protocol import Protocol
from paxiom.model_check import protocols
from paxiom.model_check.model.errors import ModelError, UserError
from paxiom.model_check.model.model import Model
from paxiom.model_check.model.options import (
    Option,
    instantiate,
    option_values,
    options_of,
    parse_options,
    suggestion,
)
from paxiom.model_check.model.parameters import Parameters
from paxiom.model_check.protocols import MODELS
from paxiom.model_check.semantics.purity.calls import describe_error

DEFAULT_NAME = "model"
TARGET = re.compile(r"(?P<path>.+?)(?::(?P<name>[^\W\d]\w*))?", re.DOTALL)


@dataclass(frozen=True, slots=True)
class Target:
    """A model or a function that builds one; ``path`` is its file, or None if it is built in."""

    name: str
    source: Model | Callable[..., Model]
    path: Path | None = None

    def options(self) -> tuple[Option, ...]:
        """List the options of this model."""
        if isinstance(self.source, Model):
            return ()
        try:
            return options_of(self.source)
        except UserError as error:
            raise UserError(f"{self.name} cannot be called: {error}") from None

    def model(self, args: Sequence[str]) -> Model:
        """Build the model with the command-line options in ``args``."""
        try:
            values = parse_options(self.name, self.options(), args)
            model = self.source
            if not isinstance(model, Model):
                model = instantiate(model, values)
        except (UserError, KeyboardInterrupt):
            raise
        except BaseException as error:
            if self.path is None and not isinstance(error, ValueError):
                raise  # a bug in paxiom
            raise UserError(
                f"cannot instantiate {self.name}: {explain(error, self.path)}"
            ) from None
        if not isinstance(model, Model):
            raise UserError(f"{self.name} returned {describe_value(model)}, not a Model")
        origin = {"target": recorded_name(self.name), "options": option_values(values)}
        return replace(model, _origin={**(model._origin or {}), **origin})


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
    module = ModuleType(f"paxiom_user_{path.stem}")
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
