"""Replace parts of the standard library while a node runs, also where a library imported them."""

import sys
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from types import ModuleType
from typing import Any

from paxiom.model_check.adapters.running import now
from paxiom.model_check.semantics.purity.user_code import is_standard

IMPORTERS = "threading", "queue", "shelve"  # standard modules that import what is replaced by name


def within_nodes(real: Callable[..., Any], fake: Callable[..., Any]) -> Callable[..., Any]:
    """Return a function that is ``fake`` for a node, and ``real`` for the process's own threads."""

    def stand_in(*arguments: Any, **keywords: Any) -> Any:
        return (fake if now.node else real)(*arguments, **keywords)

    return stand_in


@dataclass(frozen=True, slots=True)
class _Patch:
    """The replacement for one attribute of a module or class."""

    owner: object
    name: str
    real: object
    replacement: object


class Patches:
    """Replacements for attributes of modules and classes."""

    _lock = threading.RLock()  # the modules are shared, so only one real thread may run nodes

    def __init__(self) -> None:
        self._attributes: list[_Patch] = []
        self._imported: list[_Patch] = []
        self._module_count = 0  # the size of sys.modules when it was last searched for imports
        self._is_applied = False

    def replace(self, owner: object, name: str, replacement: object) -> None:
        """Replace an attribute for everybody."""
        self._attributes.append(_Patch(owner, name, getattr(owner, name), replacement))

    def fake(self, owner: object, **fakes: Callable[..., Any]) -> None:
        """Replace functions for nodes only."""
        for name, fake in fakes.items():
            self.replace(owner, name, within_nodes(getattr(owner, name), fake))

    def _find_imports(self) -> None:
        """Find the variables that statements like ``from time import sleep`` have made."""
        fakes = {
            id(patch.real): patch.replacement
            for patch in self._attributes
            if callable(patch.replacement)
        }
        self._module_count = len(sys.modules)
        self._imported = [
            _Patch(module, name, value, fakes[id(value)])
            for key, module in list(sys.modules.items())
            if type(module) is ModuleType and (key in IMPORTERS or not is_standard(key))
            for name, value in vars(module).items()
            if id(value) in fakes
        ]

    @contextmanager
    def applied(self) -> Iterator[None]:
        """Apply the replacements within a block. A variable that a harness has set is kept."""
        with self._lock:
            if self._is_applied:
                yield
                return
            if self._module_count != len(sys.modules):
                self._find_imports()
            patches = [
                patch
                for patch in (*self._attributes, *self._imported)
                if getattr(patch.owner, patch.name, None) is patch.real
            ]
            try:
                self._is_applied = True
                for patch in patches:
                    setattr(patch.owner, patch.name, patch.replacement)
                yield
            finally:
                self._is_applied = False
                for patch in patches:
                    setattr(patch.owner, patch.name, patch.real)
