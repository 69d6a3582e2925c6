"""Imports that need care: of optional packages, and of the user's files."""

import sys
import time
from collections.abc import Sequence
from importlib import import_module
from importlib.abc import Loader
from importlib.machinery import ModuleSpec, PathFinder, SourceFileLoader
from importlib.util import module_from_spec, spec_from_file_location
from pathlib import Path
from types import ModuleType

from paxiom.impl.interruptions import reraise_interruption
from paxiom.impl.runtime.imports import is_installed
from paxiom.model_check.base.errors import UserError

DISTRIBUTIONS = {"pysat.solvers": "python-sat"}  # the name to install, if not the module's

IMPORTED_AT = time.time()


def require(module: str, purpose: str, alternative: str = "") -> None:
    """Import a package, or raise UserError with the command that installs it."""
    name = DISTRIBUTIONS.get(module, module)
    remedy = f", or {alternative}" if alternative else ""
    try:
        imported = import_module(module)
    except (ImportError, OSError) as error:  # a shared library may raise OSError
        reraise_interruption(error)
        raise UserError(
            f"{purpose} needs {name}, which cannot be imported ({error}): "
            f"run {sys.executable} -m pip install {name}{remedy}"
        ) from None
    except AttributeError as error:
        # Numba imports the package coverage if it can, and gets a folder of reports with that name.
        impostor = error.obj
        if not isinstance(impostor, ModuleType):
            raise
        location, *_ = getattr(impostor, "__path__", None) or [getattr(impostor, "__file__", None)]
        if not location or is_installed(location):
            raise
        raise UserError(
            f"{purpose} needs {name}, which mistakes {location} for the package "
            f"{impostor.__name__}: rename or move that{remedy}"
        ) from None
    if module == "numba" and imported.config.DISABLE_JIT:
        raise UserError(f"{purpose} needs Numba's compiler: unset NUMBA_DISABLE_JIT{remedy}")


class _LoadedFiles(Loader):
    """Answers an import of a file that :func:`run_as_module` has run with the same module.

    Python would run the file again, and the classes of the second copy would be other classes.
    """

    def __init__(self) -> None:
        self.modules: dict[Path, ModuleType] = {}
        self.sources: dict[Path, bytes] = {}

    def is_current(self, file: Path) -> bool:
        return file in self.modules and self.sources[file] == file.read_bytes()

    def find_spec(
        self, name: str, path: Sequence[str] | None, target: object = None
    ) -> ModuleSpec | None:
        for file, module in self.modules.items():
            if module is target:  # importlib.reload()
                self.sources[file] = file.read_bytes()
                return spec_from_file_location(name, file)
        spec = PathFinder.find_spec(name, path)
        if spec and spec.origin and self.is_current(Path(spec.origin).resolve()):
            return ModuleSpec(name, self, origin=spec.origin)
        return None

    def exec_module(self, module: ModuleType) -> None:
        assert module.__spec__
        sys.modules[module.__name__] = self.modules[Path(str(module.__spec__.origin)).resolve()]


_loaded_files = _LoadedFiles()


def imported_module(path: Path) -> ModuleType | None:
    """Return the module of a file outside any package, if other code has imported it as it is now.

    Raises UserError if other code shares an earlier version that :func:`run_as_module` has run.
    """
    file = path.resolve()
    module = sys.modules.get(file.stem)
    if Path(getattr(module, "__file__", None) or "").resolve() != file:
        return None
    if module is not _loaded_files.modules.get(file):
        return module if file.stat().st_mtime < IMPORTED_AT else None
    if not _loaded_files.is_current(file):
        raise UserError(f"{path} has changed since other code imported it: restart Python")
    return module


def run_as_module(name: str, file: str, source: bytes) -> ModuleType:
    """Run the source of a file as a new entry of ``sys.modules``, without cached bytecode."""
    module = module_from_spec(ModuleSpec(name, SourceFileLoader(name, file), origin=file))
    module.__file__ = file
    sys.modules[name] = module  # @dataclass looks up a class's module here
    if _loaded_files not in sys.meta_path:
        sys.meta_path.insert(sys.meta_path.index(PathFinder), _loaded_files)
    path = Path(file).resolve()
    _loaded_files.modules[path] = module
    _loaded_files.sources[path] = source
    try:
        exec(compile(source, file, "exec"), vars(module))  # noqa: S102 - this is an import
    except BaseException:
        del _loaded_files.modules[path]
        for alias in [alias for alias, loaded in sys.modules.items() if loaded is module]:
            del sys.modules[alias]
        raise
    return module
