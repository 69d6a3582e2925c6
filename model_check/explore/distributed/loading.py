"""Sends the user's code to other processes, by value."""

import inspect
import os
import pickle
import sys
import sysconfig
from collections.abc import Callable, Iterable, Iterator
from functools import partial
from importlib import import_module
from pathlib import Path
from types import ModuleType
from typing import NamedTuple

import cloudpickle

from paxiom.model_check.model.errors import UserError
from paxiom.model_check.model.packages import run_as_module


def pickled(value: object) -> bytes:
    """Pickle a value together with the modules that other processes may be unable to import."""
    return _pickled(value, _not_installed())


def pickled_with_import(value: object, function: Callable[..., object]) -> bytes:
    """Pickle a value for a process on this machine, which first imports the file of ``function``.

    A harness patches its library when it is imported, and copies of its functions would not.
    """
    while isinstance(function, partial):
        function = function.func
    module = inspect.getmodule(function)
    if not module or module.__name__ == "__main__" or not getattr(module, "__file__", None):
        return pickled(value)
    return pickle.dumps(_Importing(module.__name__, str(module.__file__), _pickled(value, ())))


class _Importing(NamedTuple):
    """Unpickles as the value in ``content``, after importing a module."""

    name: str
    file: str
    content: bytes

    def __reduce__(self) -> tuple[Callable[..., object], tuple[object, ...]]:
        return _load_after_import, (*self,)


def _load_after_import(name: str, file: str, content: bytes) -> object:
    try:
        import_module(name)
    except ModuleNotFoundError:  # a model file or a test has a name that no finder knows
        run_as_module(name, file, Path(file).read_bytes())
    return pickle.loads(content)  # noqa: S301 - from our parent process


def _pickled(value: object, by_value: Iterable[ModuleType]) -> bytes:
    registered = cloudpickle.list_registry_pickle_by_value()
    modules = {each.__name__: each for each in by_value if each.__name__ not in registered}
    for module in modules.values():
        cloudpickle.register_pickle_by_value(module)
    try:
        content: bytes = cloudpickle.dumps(value)
    except (pickle.PicklingError, TypeError) as error:
        raise UserError(
            f"the model cannot be sent to other processes ({error}): use --workers 1, without --ray"
        ) from None
    finally:
        for module in modules.values():
            cloudpickle.unregister_pickle_by_value(module)
    return content


def _not_installed() -> Iterator[ModuleType]:
    """Yield the modules that were imported from outside the installed packages."""
    installed = tuple(map(os.path.realpath, sysconfig.get_paths().values()))
    for name, module in [*sys.modules.items()]:
        file = getattr(module, "__file__", None) or installed[0]
        is_ours = name.split(".")[0] in ("paxiom", "__main__", "__mp_main__")
        if is_ours or "site-packages" in str(file):  # pip --user installs outside those paths
            continue
        if not os.path.realpath(file).startswith(installed) and module.__name__ == name:
            yield module
