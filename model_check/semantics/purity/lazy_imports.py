"""Resolves the lazy imports of Python 3.15 (PEP 810), as Python does when code first reads them.

After ``lazy import time``, the module's namespace holds only a proxy under the name ``time``. A
scan that looks into the namespace would not recognize the clock. And when Python later replaces the
proxy, the code that has read the name would seem to have changed a global variable.
"""

import sys
import types
from typing import Any

from paxiom.impl.interruptions import reraise_interruption


def is_lazy_import(value: object) -> bool:
    """Whether a value is the proxy of a lazy import."""
    return type(value) is getattr(types, "LazyImportType", None)


def resolved(value: Any) -> Any:
    """Return what a proxy stands for. Any other value, or a proxy that fails, stands for itself."""
    if is_lazy_import(value):
        try:
            return value.resolve()
        except Exception as error:  # noqa: BLE001 - it may be an optional package, which is unused
            reraise_interruption(error)
    return value


def awaits_import(namespace: dict[str, Any], name: str) -> bool:
    """Whether reading a variable of a module's namespace would run a lazy import."""
    if name in namespace or "__path__" not in namespace:
        return is_lazy_import(namespace.get(name))
    # After ``lazy import app.clock``, the package app does not even have a proxy for clock.
    prefix = f"{namespace['__name__']}.{name}."
    return any(f"{module}.".startswith(prefix) for module in getattr(sys, "lazy_modules", ()))


def run_import(namespace: dict[str, Any], name: str) -> None:
    """Run the import that a variable awaits. If that fails, the variable still awaits it."""
    if name in namespace:
        namespace[name] = resolved(namespace[name])
    else:
        try:
            getattr(sys.modules[namespace["__name__"]], name)
        except Exception as error:  # noqa: BLE001 - as above
            reraise_interruption(error)
