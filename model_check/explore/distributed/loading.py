"""What distributed searches need from this process: the Ray extra, and the user's code by value."""

import os
import sys
import sysconfig
from collections.abc import Iterator
from importlib import import_module
from pickle import PicklingError
from types import ModuleType

import cloudpickle

from paxiom.model_check.model.model import UserError


def require_ray() -> None:
    """Raise UserError if Ray, which is an extra, is not installed."""
    try:
        import_module("ray")
    except ModuleNotFoundError as error:
        if error.name != "ray":
            raise
        raise UserError(f"--ray needs Ray: {sys.executable} -m pip install ray") from None


def pickled(value: object) -> bytes:
    """Pickle a value together with the modules that other processes may be unable to import."""
    registered = cloudpickle.list_registry_pickle_by_value()
    modules = {each.__name__: each for each in _not_installed() if each.__name__ not in registered}
    for module in modules.values():
        cloudpickle.register_pickle_by_value(module)
    try:
        content: bytes = cloudpickle.dumps(value)
    except (PicklingError, TypeError) as error:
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
        file = os.path.realpath(getattr(module, "__file__", None) or installed[0])
        is_ours = name.split(".")[0] in ("paxiom", "__main__", "__mp_main__")
        if not (is_ours or file.startswith(installed)) and module.__name__ == name:
            yield module
