"""Resolves the lazy imports of Python 3.15 (PEP 810), as Python does when code first reads them.

After ``lazy import time``, the module's namespace holds only a proxy under the name ``time``. A
scan that looks into the namespace would not recognize the clock. And when Python later replaces the
proxy, the code that has read the name would seem to have changed a global variable.
"""

import sys
import types
from contextlib import suppress
from typing import Any


def is_lazy_import(value: object) -> bool:
    """Whether a value is the proxy of a lazy import."""
    return type(value) is getattr(types, "LazyImportType", None)


def resolved(value: Any) -> Any:
    """Return what a proxy stands for. Any other value, or a proxy that fails, stands for itself."""
    if is_lazy_import(value):
        with suppress(Exception):  # it may be an optional package, which the code never reads
            return value.resolve()
    return value


def resolve_lazy_import(namespace: dict[str, Any], name: str) -> None:
    """Run the lazy import, if any, that gives a module's namespace the variable ``name``."""
    if is_lazy_import(namespace.get(name)):
        namespace[name] = resolved(namespace[name])
    elif name not in namespace and "__path__" in namespace:
        # After ``lazy import app.clock``, the package app does not even have a proxy for clock.
        package = namespace["__name__"]
        pending = getattr(sys, "lazy_modules", ())
        if any(f"{module}.".startswith(f"{package}.{name}.") for module in pending):
            with suppress(Exception):  # as above
                getattr(sys.modules[package], name)
