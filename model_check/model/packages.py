"""Imports that need care: of optional packages, and of the user's files."""

import sys
from importlib import import_module
from importlib.machinery import ModuleSpec, SourceFileLoader
from importlib.util import module_from_spec
from types import ModuleType

from paxiom.model_check.model.errors import UserError

DISTRIBUTIONS = {"pysat.solvers": "python-sat"}  # those whose module has another name


def require(module: str, purpose: str, alternative: str = "") -> None:
    """Import a package, or raise UserError with the command that installs it."""
    remedy = f", or {alternative}" if alternative else ""
    try:
        imported = import_module(module)
    except (ImportError, OSError) as error:  # the latter from a shared library
        name = DISTRIBUTIONS.get(module, module)
        raise UserError(
            f"{purpose} needs {name}, which cannot be imported ({error}): "
            f"run {sys.executable} -m pip install {name}{remedy}"
        ) from None
    if module == "numba" and imported.config.DISABLE_JIT:
        raise UserError(f"{purpose} needs Numba's compiler: unset NUMBA_DISABLE_JIT{remedy}")


def run_as_module(name: str, file: str, source: bytes) -> ModuleType:
    """Run the source of a file as a new entry of ``sys.modules``, without cached bytecode."""
    module = module_from_spec(ModuleSpec(name, SourceFileLoader(name, file), origin=file))
    module.__file__ = file
    sys.modules[name] = module  # @dataclass looks up a class's module here
    exec(compile(source, file, "exec"), vars(module))  # noqa: S102 - this is an import
    return module
