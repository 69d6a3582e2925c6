"""The fingerprint of a service: it changes when the service may behave differently.

The fingerprint covers the service's initial state, its instance attributes, and the syntax trees of
the modules that define the service, including the modules that they import from the same project.
Comments, docstrings and layout do not count. Installed libraries and data files are not covered.
Nor are the values of constants, for which a Cluster has separate digests.

Data directories keep the fingerprint, so that of a given service must never change.
"""

import ast
import sys
from collections.abc import Iterable, Mapping
from contextlib import suppress
from dataclasses import fields, is_dataclass
from datetime import date, time, timedelta
from enum import Enum
from functools import cache
from hashlib import sha256
from importlib.machinery import PathFinder
from numbers import Number
from pathlib import Path
from typing import Any

from paxiom.impl.runtime.digests import digest
from paxiom.impl.runtime.disk.data_dir import RefusedError
from paxiom.impl.runtime.imports import imported_names, is_installed
from paxiom.impl.service import Service


def fingerprint(service: Service) -> str:
    """Return a hexadecimal fingerprint.

    Raises:
        RefusedError: The source of the service cannot be read.
    """
    cls = type(service)
    parts = [syntax_hash(_parse(file)) for file in _source_files(cls)]
    slots = (name for base in cls.__mro__ for name in getattr(base, "__slots__", ()))
    for name in {"initial", *getattr(service, "__dict__", ()), *slots}:
        with suppress(RecursionError, UnicodeError):  # a cyclic value, or a lone surrogate
            if (value := _frozen(getattr(service, name, None))) is not None:
                parts.append(f"{name}={digest(value)}")
    return sha256("\n".join(sorted(parts)).encode()).hexdigest()[:16]


def _frozen(value: Any) -> Any:
    """Convert an attribute to a value that ``digest`` accepts.

    An unsupported object, such as a logger, becomes None.
    """
    match value:
        case Enum() | int() | float() | str() | bytes():
            return value
        case Number() | date() | time() | timedelta():
            return str(value)
        case list() | tuple():
            return tuple(map(_frozen, value))
        case set() | frozenset():
            return frozenset(map(_frozen, value))
        case Mapping():
            return frozenset(map(_frozen, value.items()))
        case _ if is_dataclass(type(value)):
            compared = {field.name for field in fields(value) if field.compare}
            return type(value).__name__, *(_frozen(getattr(value, n)) for n in sorted(compared))
        case _:
            return None


def _source_files(cls: type) -> set[Path]:
    """Return the source files of ``cls`` and its bases, and the project files that they import."""
    if _file_of(cls.__module__) is None:
        raise RefusedError(
            f"the source of {cls.__name__} cannot be read, so a change to it would go unnoticed; "
            "define the service in a .py file"
        )
    package = cls.__module__.partition(".")[0]
    pending = [base.__module__ for base in cls.__mro__]
    files: set[Path] = set()
    while pending:
        name = pending.pop()
        file = _file_of(name)
        top = name.partition(".")[0]
        if file is None or file in files:
            continue
        is_library = top != package and is_installed(file)
        if name == cls.__module__ or not (is_library or top == "paxiom"):
            files.add(file)
            parent = name if file.stem == "__init__" else name.rpartition(".")[0]
            pending += imported_names(_parse(file), parent)
    return files


def _file_of(name: str) -> Path | None:
    """Return the source file of a module, without importing it."""
    if name in sys.modules:
        file = Path(getattr(sys.modules[name], "__file__", None) or "")
    else:  # not imported yet, as when the import is inside a function
        parent, _, last = name.rpartition(".")
        package = _file_of(parent) if parent else None
        if parent and not (package and package.stem == "__init__"):
            return None
        spec = PathFinder.find_spec(last, [str(package.parent)] if package else None)
        file = Path((spec and spec.origin) or "")
    return file.resolve() if file.suffix == ".py" and file.is_file() else None


def _parse(file: Path) -> ast.Module:
    return _parsed(file.read_bytes())


@cache
def _parsed(source: bytes) -> ast.Module:
    return ast.parse(source)


def syntax_hash(tree: ast.AST) -> str:
    """Return a hash of code that ignores its comments, docstrings and layout."""
    return sha256(" ".join(_tokens(tree)).encode()).hexdigest()


def _tokens(node: Any) -> Iterable[str]:
    """Flatten a syntax tree. Empty fields are omitted, because new Python versions add them."""
    match node:
        case ast.Expr(ast.Constant(str())):  # a docstring
            pass
        case ast.AST():
            yield f"({type(node).__name__}"
            for name, value in ast.iter_fields(node):
                if value is not None and value != []:
                    yield from (name, *_tokens(value))
            yield ")"
        case list():
            for child in node:
                yield from _tokens(child)
        case _:
            yield ascii(node)
