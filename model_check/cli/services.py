"""Find the service named on the command line: a built-in one, or one in the user's file."""

from collections.abc import Callable
from pathlib import Path
from types import ModuleType
from typing import Any

from paxiom.impl.interruptions import reraise_interruption
from paxiom.impl.service import Service
from paxiom.impl.services.kv import KeyValueStore
from paxiom.impl.services.lock import LockService
from paxiom.model_check.base.errors import UserError, suggestion
from paxiom.model_check.targets.load import describe_value, explain, import_file, split_target

SERVICES: dict[str, Callable[[], Service]] = {"kv": KeyValueStore, "lock": LockService}


def find_service(target: str) -> tuple[str, Service]:
    """Return a title without machine-specific paths, and the service named ``target``."""
    path, name = split_target(target)
    if path is None:
        if target not in SERVICES:
            raise UserError(
                f"there is no built-in service {target!r}{suggestion(target, SERVICES)}; the "
                f"built-in services are {', '.join(SERVICES)}. "
                "To run your own, specify its file: counter.py:Counter"
            )
        return target, SERVICES[target]()
    module = import_file(path)
    chosen = _choose_name(module, path, name)
    return f"{path.name}:{chosen}", _instantiate(module, path, chosen)


def _choose_name(module: ModuleType, path: Path, name: str | None) -> str:
    """Return ``name`` if the module has it; without a name, return that of its only service."""
    services = [
        key for key, value in vars(module).items() if _is_service_in(module.__name__, value)
    ]
    if name is None and len(services) == 1:
        return services[0]
    if name is not None and hasattr(module, name):
        return name
    hint = f"its services are {', '.join(services)}" if services else "it has no class with apply()"
    raise UserError(f"specify a service in {path}, as in {path}:NAME; {hint}")


def _instantiate(module: ModuleType, path: Path, name: str) -> Service:
    """Return the service ``name``, which the module defines as a class or as an instance."""
    instance = getattr(module, name)
    if isinstance(instance, type):
        try:
            instance = instance()
        except Exception as error:  # noqa: BLE001 - the user's class may raise anything
            reraise_interruption(error)
            raise UserError(f"cannot instantiate {path}:{name}: {explain(error, path)}") from None
    if not (hasattr(instance, "initial") and callable(getattr(instance, "apply", None))):
        raise UserError(
            f"{path}:{name} is {describe_value(instance)}, not a service: a class with "
            "an attribute initial and a method apply(self, state, operation)"
        )
    service: Service = instance
    return service


def _is_service_in(module: str, value: Any) -> bool:
    is_service = isinstance(value, type) and hasattr(value, "apply")
    return is_service and value.__module__ == module
