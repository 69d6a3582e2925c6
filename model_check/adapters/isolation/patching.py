"""Replace parts of the standard library while a node runs, also where a library imported them."""

import sys
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from types import ModuleType
from typing import Any

from paxiom.model_check.adapters.running import fail_if_exhausted, now
from paxiom.model_check.semantics.purity.lazy_imports import is_lazy_import
from paxiom.model_check.semantics.purity.user_code import is_standard

IMPORTERS = "threading", "queue", "shelve"  # standard modules that import what is replaced by name


def within_nodes(real: Callable[..., Any], fake: Callable[..., Any]) -> Callable[..., Any]:
    """Return a function that is ``fake`` for a node, and ``real`` for the process's own threads."""

    def stand_in(*arguments: Any, **keywords: Any) -> Any:
        try:
            return (fake if now.node else real)(*arguments, **keywords)
        except Exception as error:
            fail_if_exhausted(error)
            raise

    return stand_in


@dataclass(frozen=True, slots=True)
class _Patch:
    """The replacement for one attribute of a module or class."""

    owner: object
    name: str
    real: object  # None if there is no such attribute
    replacement: object

    def undo(self) -> None:
        if self.real is None:
            delattr(self.owner, self.name)
        else:
            setattr(self.owner, self.name, self.real)


class Patches:
    """Replacements for attributes of modules and classes."""

    _lock = threading.RLock()  # the modules are shared, so only one real thread may run nodes

    def __init__(self) -> None:
        self._attributes: list[_Patch] = []
        self._imported: list[_Patch] = []
        # The names in sys.modules, and the unresolved lazy imports, at the last search for imports.
        self._modules: set[str] = set()
        self._lazy: set[tuple[ModuleType, str]] = set()
        self._is_applied = False

    def replace(self, owner: object, name: str, replacement: object) -> None:
        """Replace an attribute for everybody."""
        self._attributes.append(_Patch(owner, name, getattr(owner, name), replacement))

    def fake(self, owner: object, **fakes: Callable[..., Any]) -> None:
        """Replace functions for nodes only."""
        for name, fake in fakes.items():
            self.replace(owner, name, within_nodes(getattr(owner, name), fake))

    def supply(self, owner: object, name: str, replacement: object) -> None:
        """Add an attribute, on a platform that lacks it."""
        self._attributes.append(_Patch(owner, name, None, replacement))

    def _functions(self) -> list[_Patch]:
        """Return the patches of what a module may have imported by name."""
        return [patch for patch in self._attributes if patch.real and callable(patch.replacement)]

    def _find_imports(self) -> None:
        """Find the variables that statements like ``from time import sleep`` have made."""
        fakes = {id(patch.real): patch.replacement for patch in self._functions()}
        variables = list(_variables_of_importers())
        self._modules = set(sys.modules)
        self._lazy = {
            (module, name) for _, module, name, value in variables if is_lazy_import(value)
        }
        self._imported = [
            _Patch(module, name, value, fakes[id(value)])
            for _, module, name, value in variables
            if id(value) in fakes
        ]

    def _has_new_imports(self) -> bool:
        is_resolved = (not is_lazy_import(vars(module).get(name)) for module, name in self._lazy)
        return len(self._modules) != len(sys.modules) or any(is_resolved)

    def _restore_new_imports(self) -> None:
        """Undo the replacements that a node's imports have copied into their modules.

        Such a module would keep the fake clock, and hide the real one from the next model's checks.
        """
        reals = {id(patch.replacement): patch.real for patch in self._functions()}
        for key, module, name, value in list(_variables_of_importers()):
            is_new = key not in self._modules or (module, name) in self._lazy
            if is_new and id(value) in reals:
                setattr(module, name, reals[id(value)])

    @contextmanager
    def applied(self) -> Iterator[None]:
        """Apply the replacements within a block. A variable that a harness has set is kept."""
        with self._lock:
            if self._is_applied:
                yield
                return
            if self._has_new_imports():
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
                    patch.undo()
                if self._has_new_imports():
                    self._restore_new_imports()


def _variables_of_importers() -> Iterator[tuple[str, ModuleType, str, object]]:
    """Yield each global that may be an imported function: its module's key, module, name, value."""
    for key, module in list(sys.modules.items()):
        if type(module) is ModuleType and (key in IMPORTERS or not is_standard(key)):
            yield from ((key, module, name, value) for name, value in vars(module).items())
