"""The kernel, compiled ahead of time and cached for every environment and CPU model.

Python calls only a few functions of the kernel, its entries. They declare their argument types, so
that they can be compiled before there is anything to search, together with all that they call. This
happens in separate processes, in parallel: in the user's process, Numba keeps its settings and
compiles nothing.

The code is stored under a digest of the sources and versions that it was built from, so all
checkouts and virtual environments share it.
"""

import hashlib
import os
import pickle
import subprocess
import sys
import sysconfig
import tempfile
from collections.abc import Callable, Collection
from contextlib import suppress
from functools import cache
from importlib import import_module
from pathlib import Path
from typing import Any, get_args, get_origin, get_type_hints

import llvmlite
import numba
import numpy as np
from numba.core.caching import NullCache
from numba.core.compiler import CompileResult
from numba.core.runtime import rtsys
from numba.core.serialize import dumps
from numpy.typing import NDArray

from paxiom.model_check.explore.engine.code_cache import CodeCache

ENTRIES: dict[str, "Entry"] = {}  # of the kernel modules imported so far, by module and name
MOST_PROCESSES = 4  # more do not help: one entry takes a third of the time
LARGE_GROUPS, WHOLE_RUNS = "symmetry with many permutations", "properties of whole runs"
ANY_CPU = {"NUMBA_CPU_NAME": "generic", "NUMBA_CPU_FEATURES": ""}

_OPTIONS = {"_nrt": False, "no_cfunc_wrapper": True}
inner = numba.njit(**_OPTIONS, no_cpython_wrapper=True)  # for functions that only entries call
inlined = numba.njit(**_OPTIONS, no_cpython_wrapper=True, forceinline=True)


def entry(
    *arguments: Any,
    only_for: str = "",
    **options: Any,
) -> Callable[[Callable[..., Any]], Any]:
    """Declare a function that Python calls, with the types of its arguments.

    One that is ``only_for`` models with something special is compiled when such a model comes.
    """

    def register(function: Callable[..., Any]) -> Any:
        compiled = numba.njit(**_OPTIONS | options)(function)
        name = f"{function.__module__.rpartition('.')[2]}.{function.__name__}"
        compiled._cache = ENTRIES[name] = Entry(name, compiled, arguments, only_for)
        return compiled

    return register


def direct(function: Any) -> Callable[..., Any]:
    """Return an entry that takes its arguments as they are.

    To look up the types of all tables takes Numba longer than a short search does.
    """
    return function.compile(function._cache.arguments)  # type: ignore[no-any-return]


class Entry(NullCache):  # type: ignore[misc]  # Numba is not typed
    """Provides Numba with the code of one function when that is first called."""

    def __init__(self, name: str, function: Any, arguments: tuple[Any, ...], only_for: str) -> None:
        self.name, self.function, self.only_for, self.code = name, function, only_for, b""
        self.arguments = tuple(map(_numba_type, arguments))

    def load_overload(self, arguments: tuple[Any, ...], target: Any) -> Any:
        """Load the function from its code."""
        for declared, given in zip(self.arguments, arguments, strict=True):
            if declared != given:
                raise TypeError(f"{self.name} takes {declared}, not {given}")
        if not self.code:
            prepare(special=(self.only_for,))
        rtsys.initialize(target)
        return CompileResult._rebuild(target, *pickle.loads(self.code))  # noqa: S301, SLF001

    def compile(self) -> bytes:
        """Compile the function."""
        self.function.compile(self.arguments)
        result = self.function.overloads[self.arguments]._replace(type_annotation="")
        code: bytes = dumps(result._reduce())  # noqa: SLF001
        return code


def _numba_type(hint: Any) -> Any:
    """Return Numba's type for a number, an array or a named tuple of these."""
    if get_origin(hint) is NDArray:  # since NumPy 2.5 an alias that has a name
        return numba.types.Array(_numba_type(*get_args(hint)), 1, "C")
    if get_origin(hint) is np.ndarray:
        shape, dtype = get_args(hint)
        dimensions = get_args(shape).count(int) or 1
        return numba.types.Array(_numba_type(*get_args(dtype)), dimensions, "C")
    if issubclass(hint, tuple):
        fields = get_type_hints(hint).values()
        return numba.types.BaseTuple.from_types([*map(_numba_type, fields)], hint)
    return numba.typeof(hint(0))


def prepare(announce: Callable[[], None] = lambda: None, *, special: Collection[str] = ()) -> None:
    """Load or compile the entries for all models, and those for ``special`` ones.

    ``announce`` precedes compiling.
    """
    if not _missing(special):
        return
    kept = CodeCache(f"kernel-{_digest()}")
    _take(kept.read(_missing(special)))
    if _missing(special):
        announce()
        with kept.locked():
            _take(kept.read(_missing(special)))
            if missing := _missing(special):
                codes = compiled(missing)
                _take(codes)
                kept.write(codes)


def _missing(special: Collection[str]) -> list[str]:
    wanted = {"", *special}
    return [name for name, each in ENTRIES.items() if not each.code and each.only_for in wanted]


def _take(codes: dict[str, bytes]) -> None:
    for name, code in codes.items():
        ENTRIES[name].code = code


@cache
def _digest() -> str:
    """Identify the sources and versions that the code is built from."""
    versions = numba.__version__, llvmlite.__version__, np.__version__
    digest = hashlib.sha256(f"{versions} {sysconfig.get_config_var('SOABI')}".encode())
    folder = Path(__file__).parent
    own = folder / "code_cache.py", folder / "compiling.py"
    for source in (*own, *sorted(folder.glob("kernel/*.py"))):
        digest.update(source.read_bytes())
    return digest.hexdigest()[:16]


def compiled(names: list[str]) -> dict[str, bytes]:
    """Compile these entries in a few processes, the largest first."""
    names = sorted(names, key=lambda name: _size(ENTRIES[name].function), reverse=True)
    code = f"import sys; from {__name__} import work; work(*sys.argv[1:])"
    path = os.pathsep.join(each or str(Path.cwd()) for each in sys.path)
    others = {name: value for name, value in os.environ.items() if not name.startswith("NUMBA_")}
    with tempfile.TemporaryDirectory(prefix="paxiom-") as place:
        processes = [
            subprocess.Popen(  # noqa: S603 - ourselves
                [sys.executable, "-P", "-c", code, place, *names],
                env=others | ANY_CPU | {"PYTHONPATH": path},
                stderr=subprocess.PIPE,
            )
            for _ in range(min(os.cpu_count() or 1, MOST_PROCESSES, len(names)))
        ]
        try:
            errors = [process.communicate()[1].decode() for process in processes]
        finally:
            for process in processes:
                process.kill()
                process.wait()
        if any(process.returncode for process in processes):
            raise RuntimeError("the kernel does not compile:\n" + "".join(errors))
        return {name: Path(place, name).read_bytes() for name in names}


def _size(function: Any) -> int:
    """Estimate the effort of compiling a function and all that it calls."""
    code, known = function.py_func.__code__, function.py_func.__globals__
    called = (known.get(name) for name in code.co_names)
    return len(code.co_code) + sum(_size(each) for each in called if hasattr(each, "py_func"))


def work(place: str, *names: str) -> None:
    """Compile, in a process of its own, those entries that no other process has started on."""
    for name in names:
        import_module(f"{__package__}.kernel.{name.partition('.')[0]}")
    for each in ENTRIES.values():
        each.function._cache = NullCache()
    for name in names:
        with suppress(FileExistsError), Path(place, name).open("xb") as file:
            file.write(ENTRIES[name].compile())
