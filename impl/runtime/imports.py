"""What a module imports, and whether it is installed: for services and for models."""

import ast
import csv
import hashlib
import json
import os
import sysconfig
from base64 import urlsafe_b64encode
from collections.abc import Iterator
from contextlib import suppress
from functools import cache
from importlib import import_module
from importlib.util import resolve_name
from pathlib import Path
from urllib.parse import unquote

STDLIB = os.path.realpath(sysconfig.get_path("stdlib")) + os.sep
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


def safe_path_options(package: str) -> list[str]:
    """Return the options that keep the working directory off the path of a new interpreter.

    There are none if ``pip install --target`` has put a package there that the interpreter needs.
    """
    file = import_module(package).__file__
    assert file
    is_needed = Path(file).resolve().parents[1] == Path.cwd().resolve()
    return [] if is_needed else ["-P"]


@cache
def is_installed(file: str | Path) -> bool:
    """Whether a file belongs to Python or to an installed package.

    ``pip install --target`` may put a package beside the user's own files. In such a directory, the
    installer's record tells the two apart. An editable installation records none of its modules.
    The record of the user's own project, as after ``pip install --target . .``, does not count.
    """
    path = Path(file).absolute()
    # A check asks this of every loaded module, so avoid the slow is_relative_to and relative_to.
    if SITE_DIRECTORIES.intersection(path.parts) or os.path.realpath(path).startswith(STDLIB):
        return True
    for root in filter(_recorded_hashes, path.parents):
        recorded = _recorded_hashes(root).get(path.relative_to(root).as_posix())
        if recorded is not None:
            # pip also records a file that it has not written, if the user has one of that name.
            return not recorded or _has_hash(path, recorded)
    return False


@cache
def _recorded_hashes(directory: Path) -> dict[str, str]:
    """Return the hash, or "", of each file of the libraries in a directory, by relative path."""
    hashes: dict[str, str] = {}
    with suppress(OSError):
        for metadata in directory.glob("*.dist-info"):
            with suppress(OSError, ValueError, LookupError, TypeError):  # it is damaged
                if not _is_in_its_own_source(metadata):
                    lines = (metadata / "RECORD").read_text(encoding="utf-8").splitlines()
                    rows = filter(None, csv.reader(lines))
                    hashes.update((file, recorded) for file, recorded, _size in rows)
    return hashes


def _is_in_its_own_source(metadata: Path) -> bool:
    """Whether a package was installed into the directory that it was built from (PEP 610)."""
    origin = metadata / "direct_url.json"
    if not origin.exists():
        return False
    source = unquote(json.loads(origin.read_bytes())["url"]).rstrip("/")
    directories = *metadata.parents, *metadata.resolve().parents
    return any(unquote(directory.as_uri()) == source for directory in directories)


def _has_hash(file: Path, recorded: str) -> bool:
    """Whether a file can be read, and has a hash that is given as in a wheel (PEP 427)."""
    algorithm, _, expected = recorded.partition("=")
    try:
        digest = hashlib.new(algorithm, file.read_bytes()).digest()
    except OSError, ValueError:
        return False
    return urlsafe_b64encode(digest).decode().rstrip("=") == expected
