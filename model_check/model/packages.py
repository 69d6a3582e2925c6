"""Packages that are optional, or that cannot be installed on every platform."""

import sys
from importlib import import_module

from paxiom.model_check.model.errors import UserError

DISTRIBUTIONS = {"pysat": "python-sat"}  # those whose module has another name


def require(module: str, purpose: str, alternative: str = "") -> None:
    """Import a package, or raise UserError with the command that installs it."""
    remedy = f", or {alternative}" if alternative else ""
    try:
        imported = import_module(module)
    except ImportError as error:
        name = DISTRIBUTIONS.get(module, module)
        raise UserError(
            f"{purpose} needs {name}, which cannot be imported ({error}): "
            f"run {sys.executable} -m pip install {name}{remedy}"
        ) from None
    if module == "numba" and imported.config.DISABLE_JIT:
        raise UserError(f"{purpose} needs Numba's compiler: unset NUMBA_DISABLE_JIT{remedy}")
