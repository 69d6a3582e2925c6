"""Find what a name stands for: a built-in model, or ``FILE.py:NAME`` in the user's file.

Commands and traces refer to models, mutants and specs by text, which is here called a *target*::

    paxos                     a built-in model
    mine.py:small             the name ``small`` in that file
    mine.py                   for a model, the same as mine.py:model
    paxiom.impl.paxos:Paxos   a name in a module that can be imported

:func:`named_model` and :func:`.specs.named_spec` lead from the text to the object. The functions
``name_of_...`` lead back, so that a test in Python can print a command or save a trace.

A file outside any package normally runs under a name such as ``paxiom_user_mine``, so that it
replaces no other module. A file's *root* is its directory, or the one above its outermost package.
The root is added to ``sys.path``, so that the file can import its neighbours.

Read :func:`split_target`, :func:`named_model` and :func:`_import_users_file`, in that order.
"""

import ast
import filecmp
import importlib
import inspect
import os
import re
import sys
import traceback
from collections.abc import Callable, Mapping
from contextlib import suppress
from importlib.machinery import PathFinder
from operator import attrgetter
from pathlib import Path
from types import ModuleType
from typing import Any, cast

from paxiom.impl.interruptions import reraise_interruption
from paxiom.impl.protocol import Protocol
from paxiom.impl.runtime.imports import imported_names, is_installed
from paxiom.model_check import protocols
from paxiom.model_check.base.command_line import as_argument, flags
from paxiom.model_check.base.errors import ModelError, UserError, suggestion
from paxiom.model_check.base.packages import imported_module, run_as_module
from paxiom.model_check.model.model import Model
from paxiom.model_check.parameters.functions import Parameters
from paxiom.model_check.parameters.ranges import ModelFunction
from paxiom.model_check.protocols import MODELS
from paxiom.model_check.semantics.purity.calls import describe_error
from paxiom.model_check.traces.loaded import keep_sources

DEFAULT_NAME = "model"
PREFIX = "spec:"  # marks a spec given in place of a model, as in `paxiom check spec:paxos`
TARGET = re.compile(r"(?P<path>.+?)(?::(?P<name>[^\W\d]\w*(?:\.(?!py$)[^\W\d]\w*)*))?", re.DOTALL)
IN_MODULE = re.compile(r"\w+(\.\w+)+(?<!\.py):.+")  # package.module:NAME


def reject_malformed(target: str) -> None:
    """Raise UserError if ``target`` has the form ``FILE.py:...`` but no valid name after the colon.

    Call this only for a target in which ``split_target`` found no path.
    """
    file, colon, name = target.rpartition(":")
    if colon and file.endswith(".py"):
        problem = f"{name!r} is not a Python name" if name else f"{target!r} ends with a colon"
        raise UserError(f"{problem}; write {file}:NAME or just {file}")


def recorded_name(target: str, directory: Path = Path()) -> str:
    """Return a portable name for ``target``, in which its file is relative to ``directory``."""

    def relative(path: Path) -> Path:
        with suppress(ValueError):  # on Windows, no relative path leads to another drive
            return Path(os.path.relpath(path.resolve(), directory.resolve()))
        return path.resolve()

    return with_path(target, relative)


def with_path(target: str, change: Callable[[Path], Path]) -> str:
    """Return the full name of ``target``, with ``change`` applied to its path if it has one."""
    path, name = split_target(target.removeprefix(PREFIX))
    if path is None:
        return target
    if target.startswith(PREFIX):
        return PREFIX + change(path).as_posix() + (f":{name}" if name else "")
    return f"{as_argument(change(path).as_posix())}:{name or DEFAULT_NAME}"


def shortest_name(target: str) -> str:
    """Return one spelling for all of ``FILE.py``, ``./FILE.py`` and ``FILE.py:model``."""
    path, name = split_target(target)
    if path is None or IN_MODULE.fullmatch(target):
        return target
    return as_argument(path.as_posix()) + ("" if name in (None, DEFAULT_NAME) else f":{name}")


def split_target(target: str) -> tuple[Path | None, str | None]:
    """Split PATH[:NAME] or package.module:NAME into a path, None if built in, and a name."""
    match = TARGET.fullmatch(target)
    path, name = (match["path"], match["name"]) if match else (target, None)
    if IN_MODULE.fullmatch(target):
        path = _origins(path, [str(Path.cwd()), *sys.path], {}).get(path, path)
    if name or path.endswith(".py") or "/" in path or "\\" in path:
        return Path(path), name
    return None, target


# --- models ------------------------------------------------------------------------------------


def built_in() -> dict[str, Callable[..., Model]]:
    """Return the functions that build the built-in models, by name."""
    return {name: _factory(name) for name in MODELS}


def _factory(name: str) -> Callable[..., Model]:
    module = importlib.import_module(f"{protocols.__name__}.{MODELS[name]}")
    factory: Callable[..., Model] = getattr(module, name.replace("-", "_"))
    return factory


def named_model(target: str) -> tuple[str, Model | ModelFunction, Path | None]:
    """Return the full name of a model, the model or its function, and the user's file, if any."""
    if target.startswith("-"):
        raise UserError(f"the model must precede its options: paxiom check MODEL {target} ...")
    path, name = split_target(target)
    if path:
        return f"{path}:{name or DEFAULT_NAME}", _model_in(path, name or DEFAULT_NAME), path
    if target.replace("_", "-") in MODELS:
        return target, _factory(target.replace("_", "-")), None
    reject_malformed(target)
    raise UserError(
        f"there is no built-in model {target!r}{suggestion(target, MODELS)}; the built-in models "
        f"are {', '.join(MODELS)}. To check your own, give its file: my_protocol.py:{DEFAULT_NAME}"
    )


def name_of_model(function: object) -> str | None:
    """Return the name of a model function on the command line, if its module has one for it."""
    module = sys.modules.get(getattr(function, "__module__", ""))
    definitions = getattr(module, "__dict__", {})
    name = next((key for key, value in definitions.items() if value is function), None)
    file = getattr(module, "__file__", None)
    if name is None or file is None:
        return None
    short = name.replace("_", "-")
    is_built_in = short in MODELS and _factory(short) is function
    return short if is_built_in else recorded_name(f"{file}:{name}")


def name_of_class(kind: type) -> str | None:
    """Return the name of a class for ``--mutant``, if its module has one for it."""
    module = sys.modules.get(kind.__module__)
    file = getattr(module, "__file__", None)
    if file is None or getattr(module, kind.__name__, None) is not kind:
        return None
    if kind.__module__.startswith("paxiom."):
        return f"{kind.__module__}:{kind.__name__}"
    return recorded_name(f"{file}:{kind.__name__}")


def _model_in(path: Path, name: str) -> Model | ModelFunction:
    module = import_file(path)
    label = f"{path}:{name}"
    try:
        source = attrgetter(name)(module)
    except AttributeError:
        raise UserError(f"{path} has no {name!r}; {_describe_models(module)}") from None
    if isinstance(source, Model) or (callable(source) and not isinstance(source, type | Protocol)):
        return cast("Model | ModelFunction", source)
    if isinstance(source, type) and issubclass(source, Parameters):
        raise UserError(
            f"{label} is a class: add `{DEFAULT_NAME} = paxiom.model_function({name})` to the "
            f"file, and name {path}:{DEFAULT_NAME}"
        )
    raise UserError(
        f"{label} is {describe_value(source)}, not a Model or a function that returns one"
    )


def _describe_models(module: ModuleType) -> str:
    """Say which of the names in a module could be a model."""
    names = []
    for name, value in vars(module).items():
        is_own_function = inspect.isfunction(value) and value.__module__ == module.__name__
        if isinstance(value, Model) or is_own_function:
            names.append(name)
    return f"it defines {', '.join(names) or 'no Model and no function'}"


def import_mutant(path: Path, model_file: Path | None) -> ModuleType:
    """Import a mutant's file, unless it is ``model_file``, which has already run.

    A second run would define each class again, so the mutant would not derive from the model's.
    """
    if model_file and _is_same_file(path, model_file):
        _, name = _root_and_name(path)
        return imported_module(path) or sys.modules[name]
    return import_file(path)


def named_function(target: str, model_file: Path | None) -> Callable[..., Any]:
    """Return the function ``FILE.py:NAME``, or the one called ``target`` in the model's file."""
    path, name = split_target(target)
    path = path or model_file
    if not (path and name):
        raise UserError(f"cannot find the function {target!r}: write FILE.py:NAME")
    function: object = getattr(import_mutant(path, model_file), name, None)
    if not callable(function):
        raise UserError(f"{path} has no function {name!r}")
    return function


def subclass_in(module: ModuleType, path: Path, name: str | None, base: type) -> type:
    """Return the user's mutant ``path:name``."""
    subclasses = {
        key: value
        for key, value in vars(module).items()
        if isinstance(value, type) and issubclass(value, base) and value is not base
    }
    if name is None or name not in subclasses:
        missing = f"{path} has no subclass of {base.__name__} named {name!r}"
        problem = missing if name else "write " + flags({"mutant": f"{path}:CLASS"})
        remedy = f"it has {', '.join(subclasses)}" if subclasses else "derive one from that class"
        raise UserError(f"{problem}; {remedy}")
    return subclasses[name]


# --- the user's files --------------------------------------------------------------------------


def describe_value(value: object) -> str:
    """Describe a value of an unexpected type, for an error message."""
    if isinstance(value, type):
        return f"the class {value.__name__}"
    if isinstance(value, Protocol):
        return f"the protocol {type(value).__name__}"
    return "None" if value is None else f"a value of type {type(value).__name__}"


def import_file(path: Path) -> ModuleType:
    """Import a file as part of its package, or else afresh under a name that shadows no module.

    A file that other code imports is run only once, so that all code shares its classes.
    """
    package = Path(__file__).parents[2]
    # A file of paxiom itself must be imported under its usual name. The path is not resolved,
    # because in a checkout, src/paxiom has symbolic links to directories outside it.
    if path.is_relative_to(package) and path.is_file():
        parts = path.relative_to(package.parent).with_suffix("").parts
        return importlib.import_module(".".join(parts).removesuffix(".__init__"))
    module = _import_users_file(path)
    keep_sources()  # a trace shows the code that runs, even if the user edits it meanwhile
    return module


def _import_users_file(path: Path) -> ModuleType:
    try:
        source = path.read_bytes()
    except (OSError, ValueError) as error:
        reraise_interruption(error)
        raise UserError(f"cannot read {path}: {getattr(error, 'strerror', error)}") from None
    file = path.resolve()
    root, name = _root_and_name(path)
    if str(root) not in sys.path:
        sys.path.append(str(root))  # at the end, so that it shadows nothing that paxiom imports
    try:
        if root == file.parent:
            return imported_module(file) or run_as_module(name, str(file), source)
        return importlib.import_module(name)
    except ModelError as error:
        raise ModelError(f"{path}, line {line_in(error, path)}: {error}") from None
    except BaseException as error:  # noqa: BLE001 - the user's file may raise anything
        reraise_interruption(error)
        raise UserError(f"cannot import {path}: {explain(error, path)}") from None
    finally:  # also after an error, which a module from elsewhere may have caused
        _require_own_modules(file, root, name)


def _root_and_name(path: Path) -> tuple[Path, str]:
    """Return the first directory above a file that is no package, and the file's module name."""
    file = path.resolve()
    root = file.parent
    while (root / "__init__.py").is_file() and root.name.isidentifier():
        root = root.parent
    if root == file.parent or file.suffixes != [".py"]:
        return file.parent, f"paxiom_user_{file.stem}"
    return root, ".".join(file.relative_to(root).with_suffix("").parts).removesuffix(".__init__")


def _require_own_modules(file: Path, root: Path, name: str) -> None:
    """Refuse a file whose code imports a module that ``root`` has, but gets it from elsewhere.

    Suppose that one process loads two models from two directories, each with its own helpers.py.
    Python would give the second model the helpers of the first, so the wrong code would be checked.
    """
    pending = [name, *_imports_of(file, root)]
    seen: set[str] = set()
    while pending:
        imported = pending.pop()
        actual = _origins(imported, sys.path, sys.modules)
        for module, own in _origins(imported, [str(root)], {}).items():
            found = actual.get(module)
            if found and is_installed(found):  # it may be a copy of the project, as under tox
                is_own = _is_current_copy(Path(found), Path(own))
                remedy = "install your project again if that is an old copy, or else rename yours"
            else:
                is_own = _is_same_file(found, Path(own))
                remedy = "rename one of the two, or put each into a package with a different name"
            if not is_own:
                raise UserError(
                    f"{file} needs {own}, but in this process {module!r} is "
                    f"{found or 'hidden by another package'}: {remedy}"
                ) from None
            if own not in seen:
                seen.add(own)
                _reject_bare_siblings(Path(own), root)
                pending += _imports_of(Path(own), root)


def _is_current_copy(installed: Path, source: Path) -> bool:
    """Whether a module equals its source; for a package, so must each file that both have."""
    pairs = [(installed, source)]
    if source.name == "__init__.py":  # its code may read a file of settings beside it
        files = (file for file in source.parent.rglob("*") if file.suffix != ".pyc")
        pairs += [(installed.parent / file.relative_to(source.parent), file) for file in files]
    return all(filecmp.cmp(copy, file, shallow=False) for copy, file in pairs if copy.is_file())


def _reject_bare_siblings(file: Path, root: Path) -> None:
    """Refuse a file in a package that imports a module beside it as if there were no package."""
    packages = file.parent.relative_to(root).parts
    tops = {name.partition(".")[0] for name in _imports_of(file, root)}
    for top in sorted(tops - {*sys.stdlib_module_names, *packages, file.stem}):
        beside = _origins(top, [str(file.parent)], {}).get(top)
        actual = _origins(top, sys.path, sys.modules).get(top, "")
        is_library = actual and is_installed(actual)
        if packages and beside and not is_library and not _is_same_file(actual, Path(beside)):
            raise UserError(
                f"{file} is in a package, so {top!r} does not mean {beside}: write "
                f"'from . import {top}', or rename that file"
            ) from None


def _imports_of(file: Path, root: Path) -> list[str]:
    """Return what a file imports apart from paxiom, or nothing if it is an installed library's."""
    if is_installed(file):
        return []
    try:
        tree = ast.parse(file.read_bytes())
    except SyntaxError, ValueError:  # it is a compiled module, or importing it reports the error
        return []
    names = imported_names(tree, ".".join(file.parent.relative_to(root).parts))
    return [name for name in names if name.partition(".")[0] != "paxiom"]


def _origins(name: str, directories: list[str], loaded: Mapping[str, object]) -> dict[str, str]:
    """Return the files of a module and of the packages above it, by name, without running them."""
    origins = {}
    parts = name.split(".")
    for depth, part in enumerate(parts, start=1):
        module = ".".join(parts[:depth])
        spec = getattr(loaded.get(module), "__spec__", None)
        spec = spec or PathFinder.find_spec(part, directories)
        if spec is None:
            break
        if spec.origin:  # a namespace package has no file
            origins[module] = spec.origin
        directories = list(spec.submodule_search_locations or ())
    return origins


def explain(error: BaseException, path: Path | None) -> str:
    """Describe an error and the line of the user's file where it occurred, without a traceback."""
    if isinstance(error, SyntaxError) and error.lineno:
        text = (error.text or "").rstrip("\n")
        stripped = text.lstrip()
        indent = len(text) - len(stripped)
        column = (error.offset or 1) - 1  # the offset counts from 1
        caret = " " * max(column - indent, 0) + "^"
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
