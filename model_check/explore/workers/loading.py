"""Sends a model to other processes, which must then run exactly the code that this one has.

The user's modules travel by value, with their source, which the checks of purity read. A worker
imports paxiom and the installed packages itself, so its copies are compared with ours.
"""

import decimal
import hashlib
import inspect
import io
import linecache
import marshal
import os
import pickle
import platform
import sys
import time
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from functools import cached_property, lru_cache, partial
from importlib import import_module
from importlib.machinery import PathFinder
from importlib.util import find_spec
from pathlib import Path
from types import BuiltinFunctionType, CodeType, FunctionType, ModuleType
from typing import Any, NamedTuple

import cloudpickle

from paxiom.impl.runtime.imports import is_installed
from paxiom.model_check.base.errors import ModelError, UserError
from paxiom.model_check.base.packages import IMPORTED_AT, run_as_module
from paxiom.model_check.semantics.purity.dependencies import Dependencies
from paxiom.model_check.semantics.purity.set_order import MEMOIZED
from paxiom.model_check.semantics.purity.user_code import (
    declare_user_modules,
    definition,
    is_user_module,
    module_of,
)

MAIN = "__main__", "__mp_main__"
# The parts of paxiom that a model consists of, and that a user's code might patch.
MODEL_CODE = "paxiom.impl.", "paxiom.spec.", "paxiom.model_check.protocols."
# A pickle has only the objects that the code names, so a lookup through these would miss others.
BY_NAME = {"eval", "exec", "globals", "modules", "__globals__", "__subclasses__"}


class NotSentError(UserError):
    """Other processes cannot do the work: they cannot be started, get the model, or finish."""


@dataclass(frozen=True)
class Parcel:
    """A pickled value, with what a worker needs to confirm that it has the sender's code.

    Attributes:
        content: The pickle.
        by_value: The names of the modules that the pickle has copied from, or None if the worker
            imports them.
        definitions: The result of ``_definitions`` for each module of the model that is installed.
        installed: The names of the installed modules that count as the user's.
    """

    content: bytes
    by_value: frozenset[str] | None
    definitions: dict[str, dict[str, object]]
    installed: frozenset[str]

    @classmethod
    def of(cls, value: object, *, importing: Callable[..., object] | None = None) -> Parcel:
        """Pack a value; ``importing`` is the function for :func:`pickled_with_import`, if any."""
        installed = frozenset(_installed_user_modules())
        prefixes = *MODEL_CODE, *(f"{name}." for name in installed_user_packages())
        names = [name for name in list(sys.modules) if f"{name}.".startswith(prefixes)]
        for name in names:
            _require_unedited(sys.modules[name])
        definitions = {name: _definitions(sys.modules[name]) for name in names}
        if importing:
            harness = Dependencies([importing]).globals_read()
            harness_modules = {namespace.get("__name__", "") for namespace, _ in harness}
            for name in harness_modules - set(MAIN):
                if name in sys.modules:
                    definitions[name] = _definitions(sys.modules[name])
            return cls(pickled_with_import(value, importing), None, definitions, installed)
        content = pickled(value)
        by_value = frozenset(module.__name__ for module in _not_installed())
        return cls(content, by_value, definitions, installed)

    @contextmanager
    def opened(self) -> Iterator[Any]:
        """Yield the value in a worker; raise ModelError if the worker would run other code."""
        declare_user_modules(self.installed)
        with self.guarding_imports():
            value = _unpickled(self.content)
            self._require_same_definitions()
            yield value

    @contextmanager
    def guarding_imports(self) -> Iterator[None]:
        """Within the block, raise ModelError if the value imports a module that a worker lacks."""
        sys.meta_path.insert(0, self)
        try:
            yield
        except ImportError as error:
            raise ModelError(f"{_this_worker()} cannot load the model: {error}") from error
        finally:
            sys.meta_path.remove(self)

    def find_spec(self, name: str, path: Sequence[str] | None, target: object = None) -> None:
        """Refuse to import a module of the user's, whose classes would not be the model's."""
        if self.by_value is None or name.partition(".")[0] == "paxiom":
            return
        spec = PathFinder.find_spec(name, path)
        is_uninstalled = spec and spec.origin and not is_installed(spec.origin)
        if name in self.by_value or is_uninstalled:
            raise ModelError(
                f"{_this_worker()} cannot import your module {name} during a search: import it "
                "at the top of the file that uses it"
            )

    def _require_same_definitions(self) -> None:
        for module in sorted(self.definitions.keys() & sys.modules.keys()):
            theirs = self.definitions[module]
            ours = _definitions(sys.modules[module])
            if changed := [name for name in theirs | ours if theirs.get(name) != ours.get(name)]:
                raise ModelError(
                    f"{_this_worker()} has another {module}.{changed[0]}, which was probably "
                    "patched here: override it in a subclass instead"
                )


_unpickled = lru_cache(1)(pickle.loads)


def _this_worker() -> str:
    return f"a worker on {platform.node()}"


def _definitions(module: ModuleType) -> dict[str, object]:
    """Return the origin of each function in a module and in its classes, and each constant."""
    own = "paxiom", module.__name__.partition(".")[0]  # a library may patch its own functions
    members = {
        name: member
        for name, member in vars(module).items()
        if not isinstance(member, FunctionType) or module_of(member).startswith(own)
    }
    for owner, kind in vars(module).items():
        if isinstance(kind, type) and kind.__module__ == module.__name__:
            members |= {f"{owner}.{name}": attribute for name, attribute in vars(kind).items()}
    definitions: dict[str, object] = {}
    for name, member in members.items():
        if name.endswith("__"):  # Python adds some of these when they are first used
            continue
        if _is_constant(member):
            definitions[name] = member
        elif isinstance(member, FunctionType):
            definitions[name] = _origin(member)
        elif isinstance(member, property) and isinstance(member.fget, FunctionType):
            definitions[name] = _origin(member.fget)
    return definitions


def _is_constant(value: object) -> bool:
    if type(value) is tuple:
        return all(map(_is_constant, value))
    return type(value) in (bool, int, float, str)


def _origin(function: FunctionType) -> object:
    """Identify a function without its bytecode, in which pytest rewrites the assertions."""
    return module_of(function), function.__code__.co_qualname, function.__code__.co_firstlineno


def _require_unedited(module: ModuleType) -> None:
    """Raise NotSentError if a worker might import a newer file than this process has run."""
    file = Path(getattr(module, "__file__", None) or "")
    if file.is_file() and IMPORTED_AT < file.stat().st_mtime <= time.time():
        raise NotSentError(f"{file} has changed since paxiom was imported: restart Python")


def installed_user_packages() -> list[str]:
    """Return the user's loaded packages that a worker imports from its own disk."""
    return sorted(name for name in _installed_user_modules() if "." not in name)


def _installed_user_modules() -> Iterator[str]:
    for name, module in list(sys.modules.items()):
        file = getattr(module, "__file__", None)
        if file and name not in MAIN and is_installed(file) and is_user_module(name):
            yield name


def file_digests(packages: Iterable[str]) -> dict[str, str]:
    """Return a digest of each Python file that these packages have on this machine."""
    files: dict[str, Path] = {}
    for spec in filter(None, map(find_spec, packages)):
        if spec.submodule_search_locations is None:
            files[spec.name] = Path(str(spec.origin))
        for root in spec.submodule_search_locations or ():
            for directory, _, _ in os.walk(root, followlinks=True):
                for file in Path(directory).glob("*.py"):
                    files[f"{spec.name}/{file.relative_to(root).as_posix()}"] = file
    return {name: hashlib.sha256(file.read_bytes()).hexdigest() for name, file in files.items()}


# --- pickling ----------------------------------------------------------------------------------


def pickled(value: object) -> bytes:
    """Pickle a value together with the modules that other processes may be unable to import."""
    return _pickle_with_modules(value, _not_installed())


def pickled_with_import(value: object, function: Callable[..., object]) -> bytes:
    """Pickle a value for a process on this machine, which first imports the file of ``function``.

    A harness patches its library when it is imported, and copies of its functions would not.
    """
    while isinstance(function, partial):
        function = function.func
    module = inspect.getmodule(function)
    if not module or module.__name__ == "__main__" or not getattr(module, "__file__", None):
        return pickled(value)
    return pickle.dumps(
        _Importing(module.__name__, str(module.__file__), _pickle_with_modules(value, ()))
    )


class _Importing(NamedTuple):
    """Unpickles as the value in ``content``, after importing a module."""

    name: str
    file: str
    content: bytes

    def __reduce__(self) -> tuple[Callable[..., object], tuple[object, ...]]:
        return _load_after_import, tuple(self)


def _load_after_import(name: str, file: str, content: bytes) -> object:
    try:
        import_module(name)
    except ModuleNotFoundError:  # a model file or a test has a name that no finder knows
        run_as_module(name, file, Path(file).read_bytes())
    return pickle.loads(content)  # noqa: S301 - from our parent process


class _Pickler(cloudpickle.Pickler):  # type: ignore[misc]  # cloudpickle has no types
    """Keeps the source of code, and rebuilds the wrappers of functools."""

    def reducer_override(self, value: Any) -> Any:
        if isinstance(value, CodeType):
            if dynamic := BY_NAME.intersection(value.co_names):
                raise pickle.PicklingError(f"{value.co_qualname} uses {min(dynamic)}")
            linecache.checkcache(value.co_filename)
            lines = linecache.getlines(value.co_filename)
            return _load_code, (marshal.dumps(value), lines)
        if isinstance(value, ModuleType | type):
            _require_unconfigured(value)
        if isinstance(value, ModuleType) and not is_user_module(value.__name__):
            return _import_unpatched, (value.__name__, _aliases(value))
        if isinstance(value, cached_property):
            return cached_property, (value.func,), {"attrname": value.attrname}
        if type(value) is MEMOIZED and is_user_module(str(value.__module__)):
            return _memoized, (value.__wrapped__, value.cache_parameters())
        return super().reducer_override(value)


def _require_unconfigured(owner: ModuleType | type) -> None:
    """Refuse a library's module or class that the user has changed, which a worker would not."""
    module = module_of(owner)
    if is_user_module(module) or module.startswith("paxiom"):
        return
    for name, member in vars(owner).items():
        if (
            isinstance(member, FunctionType)
            and is_user_module(module_of(member))
            and definition(member.__code__)
        ):
            raise pickle.PicklingError(f"{owner.__name__}.{name} is patched")
    ours = decimal.getcontext()
    default = decimal.DefaultContext
    if module == "decimal" and (ours.prec, ours.rounding) != (default.prec, default.rounding):
        raise pickle.PicklingError("the context of decimal is not the default")


def _aliases(library: ModuleType) -> dict[str, str]:
    """Return the original name of each public function that a module has under another name."""
    return {
        name: member.__name__
        for name, member in vars(library).items()
        if isinstance(member, FunctionType | BuiltinFunctionType)
        if member.__name__ != name and not name.startswith("_")
    }


def _import_unpatched(name: str, aliases: dict[str, str]) -> ModuleType:
    """Import a library, unless the sender has replaced one of its functions by another."""
    library = import_module(name)
    for alias, original in aliases.items():
        if getattr(getattr(library, alias, None), "__name__", None) != original:
            raise ModelError(f"{_this_worker()} has another {name}.{alias}, which is patched here")
    return library


def _load_code(content: bytes, lines: list[str]) -> CodeType:
    code: CodeType = marshal.loads(content)  # noqa: S302 - from our parent process
    # Without a time, the entry is never replaced by a file of this machine.
    linecache.cache[code.co_filename] = 0, None, lines, code.co_filename
    return code


def _memoized(function: Callable[..., Any], parameters: dict[str, Any]) -> Any:
    return lru_cache(**parameters)(function)


def _pickle_with_modules(value: object, by_value: Iterable[ModuleType]) -> bytes:
    registered = cloudpickle.list_registry_pickle_by_value()
    modules = {module.__name__: module for module in by_value if module.__name__ not in registered}
    for module in modules.values():
        cloudpickle.register_pickle_by_value(module)
    content = io.BytesIO()
    try:
        _Pickler(content).dump(value)
    except (pickle.PicklingError, TypeError) as error:
        raise NotSentError(
            f"the model cannot be sent to other processes ({error}): use --workers 1, without --ray"
        ) from None
    finally:
        for module in modules.values():
            cloudpickle.unregister_pickle_by_value(module)
    return content.getvalue()


def _not_installed() -> Iterator[ModuleType]:
    """Yield the modules that were imported from outside the installed packages."""
    for name, module in list(sys.modules.items()):
        file = getattr(module, "__file__", None)
        is_ours = name.partition(".")[0] in ("paxiom", *MAIN)
        if file and not (is_ours or is_installed(file)) and module.__name__ == name:
            yield module
