"""The imports in a module's source, for the fingerprint of a service and for loading a model."""

import ast
from collections.abc import Iterator
from contextlib import suppress
from importlib.util import resolve_name


def imported_names(tree: ast.Module, package: str) -> Iterator[str]:
    """Yield the names of the modules that a module may import."""
    for node in ast.walk(tree):
        if isinstance(node, ast.Import):
            yield from (alias.name for alias in node.names)
        elif isinstance(node, ast.ImportFrom):
            with suppress(ImportError):
                base = resolve_name("." * node.level + (node.module or ""), package)
                yield from (base, *(f"{base}.{alias.name}" for alias in node.names))
