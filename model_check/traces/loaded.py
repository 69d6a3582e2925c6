"""The text of the code that runs, which the user may edit while a check or an explorer runs."""

import ast
import linecache
import sys
import tokenize
import warnings
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from functools import lru_cache
from io import StringIO
from pathlib import Path
from types import CodeType, ModuleType
from typing import NamedTuple

from paxiom.impl.runtime.imports import is_installed
from paxiom.model_check.base.packages import IMPORTED_AT
from paxiom.model_check.semantics.purity.user_code import nested_code


class _Loaded(NamedTuple):
    """The text of a module. Python makes a new ``spec`` whenever it loads the module again."""

    spec: object
    file: str
    text: str | None  # None for an installed module, since those are many and seldom edited


_loaded: dict[str, _Loaded] = {}  # by the name of the module


def keep_sources() -> None:
    """Keep the text of each module that has been loaded since the last call."""
    modules: dict[str, object] = dict(sys.modules)  # an entry may be None, or any other object
    for name, module in modules.items():
        # To read an attribute in the usual way would make a lazy module run.
        is_module = issubclass(type(module), ModuleType)  # some objects only claim to be one
        names = object.__getattribute__(module, "__dict__") if is_module else {}
        file = str(names.get("__file__"))
        spec = names.get("__spec__")
        if file.endswith(".py") and (name not in _loaded or _loaded[name].spec is not spec):
            _loaded[name] = _Loaded(spec, file, None if is_installed(file) else _read(file))


@contextmanager
def sources_as_loaded() -> Iterator[None]:
    """Within the block, give the kept texts to all readers of source, such as the scan of purity.

    Python reads source through ``linecache``, which never renews an entry that has no time. So no
    module may be reloaded within the block.
    """
    keep_sources()
    texts = {file: text for _, file, text in _loaded.values() if text}
    for file, text in texts.items():
        linecache.cache[file] = len(text), None, StringIO(text).readlines(), file
    try:
        yield
    finally:
        for file in texts:
            linecache.cache.pop(file, None)


def changed_files() -> list[Path]:
    """Return the files that have been edited or removed since their text was kept."""
    keep_sources()
    kept = list(_loaded.values())  # another thread may add to it
    return sorted({Path(file) for _, file, text in kept if text and text != _read(file)})


def _read(file: str) -> str:
    """Return the present text of a file; "" if it cannot be read."""
    try:
        with tokenize.open(file) as stream:
            return stream.read()
    except OSError, SyntaxError, ValueError:
        return ""


def text_of(code: CodeType) -> str | None:
    """Return the text from which a function was compiled, if that is known.

    If the file may have been edited, a version of it counts only if it compiles to ``code``. That
    test would fail without an edit too, if pytest has rewritten an ``assert`` in the function.
    Call :func:`keep_sources` first, since the module may have been reloaded.
    """
    file = code.co_filename
    kept = [module.text for module in list(_loaded.values()) if module.file == file and module.text]
    linecache.checkcache(file)
    versions = [*kept, "".join(linecache.getlines(file))]  # it also has the cells of a notebook
    is_recent = Path(file).is_file() and Path(file).stat().st_mtime >= IMPORTED_AT
    if is_recent or len({text.rstrip() for text in versions}) > 1:
        versions = [text for text in versions if code in _compiled(text)]
    return _functions(versions[0]).get((code.co_name, code.co_firstlineno)) if versions else None


@lru_cache(64)
def _compiled(text: str) -> list[CodeType]:
    """Return all code in the text of a module, without running it."""
    try:
        with warnings.catch_warnings(action="ignore"):  # the import has shown them
            return list(nested_code(compile(text, "<source>", "exec", dont_inherit=True)))
    except SyntaxError, ValueError:
        return []


@lru_cache(64)
def _functions(text: str) -> dict[tuple[str, int], str]:
    """Return the text of each function in a module, by its name and its first line."""
    lines = text.split("\n")
    functions = {}
    with suppress(SyntaxError):  # a notebook cell need not be plain Python
        for node in ast.walk(ast.parse(text)):
            if isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef):
                first = node.decorator_list[0].lineno if node.decorator_list else node.lineno
                functions[node.name, first] = "\n".join(lines[first - 1 : node.end_lineno]).rstrip()
    return functions
