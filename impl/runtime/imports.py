"""What a module imports, and whether it is installed: for services and for models."""

import ast
import csv
import sysconfig
from collections.abc import Iterator
from contextlib import suppress
from functools import cache
from importlib.util import resolve_name
from pathlib import Path

STANDARD_LIBRARY = Path(sysconfig.get_path("stdlib")).resolve()
SITE_DIRECTORIES = {"site-packages", "dist-packages"}


def imported_names(tree: ast.Module, package: str) -> Iterator[str]:
    """Yield the names of the modules that a module may import."""
    for node in ast.walk(tree):
        if isinstance(node, ast.Import):
            yield from (alias.name for alias in node.names)
        elif isinstance(node, ast.ImportFrom):
            with suppress(ImportError):
                base = resolve_name("." * node.level + (node.module or ""), package)
                yield from (base, *(f"{base}.{alias.name}" for alias in node.names))


@cache
def is_installed(file: str | Path) -> bool:
    """Whether a file belongs to Python or to an installed package.

    ``pip install --target`` may put a package beside the user's own files. In such a directory, the
    installer's record tells the two apart. An editable installation records none of its modules.
    """
    path = Path(file).absolute()
    if SITE_DIRECTORIES.intersection(path.parts) or path.resolve().is_relative_to(STANDARD_LIBRARY):
        return True
    for root in path.parents:
        if (size := _recorded_sizes(root).get(path.relative_to(root).as_posix())) is not None:
            # pip also records a file that it has not written, if the user has one of that name.
            return not size or (path.is_file() and size == str(path.stat().st_size))
    return False


@cache
def _recorded_sizes(directory: Path) -> dict[str, str]:
    """Return the size, or "", of each file that installers have recorded, by its relative path."""
    sizes = dict[str, str]()
    with suppress(OSError):
        for record in directory.glob("*.dist-info/RECORD"):
            lines = record.read_text(encoding="utf-8").splitlines()
            sizes.update((row[0], row[-1]) for row in csv.reader(lines) if row)
    return sizes
