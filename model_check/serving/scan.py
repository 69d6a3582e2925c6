"""Scan a service before a cluster runs it, so that a restart changes no acknowledged result.

A node that restarts applies the operations in its log again. They must give the same results, but
the source of this service does not say what it does::

    LIMIT = int(os.environ["DEPOSIT_LIMIT"])

    class Bank:
        def apply(self, balance, amount):
            return (balance + amount, True) if amount <= LIMIT else (balance, False)

:func:`scanned` uses the scan of purity to find what a service reads. It refuses a clock, random
numbers and the environment. Each other name is a *constant*, such as ``LIMIT``. A node stores a
digest of each constant, and treats another value as another version of the service.

Read constants.py for which names count, and digests.py for which values can be compared.
"""

import os
from collections.abc import Iterator
from dataclasses import is_dataclass, replace
from enum import Enum

from paxiom.impl.runtime.cluster import Cluster
from paxiom.impl.runtime.disk.data_dir import RefusedError
from paxiom.model_check.base.errors import ModelError
from paxiom.model_check.semantics.purity.dependencies import Dependencies, impurity_message
from paxiom.model_check.semantics.purity.hidden_state import for_a_service, require_single_copies
from paxiom.model_check.semantics.purity.user_code import as_user_code, is_user_defined
from paxiom.model_check.serving.constants import ExactScan, constants_of

ENVIRONMENT = os.environ, os.environb, os.getenv, os.getenvb


def scanned(cluster: Cluster) -> Cluster:
    """Return ``cluster`` with the constants of its service.

    Raises:
        RefusedError: The service could give another result when a node replays its log.
        UnsupportedTypeError: The service has values that a node cannot store.
    """
    cluster.code  # noqa: B018 - rejects a service without source, or with unsupported types
    with as_user_code(type(cluster.service).__module__):  # in production, it is often installed
        scan = ExactScan(_roots(cluster), skips_caches=True)
        _require_deterministic(cluster, scan)
        enums = [cls for cls in _stored_classes(cluster) if issubclass(cls, Enum)]
        return replace(cluster, constants=constants_of(cluster.service, scan, enums))


def _stored_classes(cluster: Cluster) -> list[type]:
    """Return the user's classes that occur in operations, states and results."""
    return list(filter(is_user_defined, cluster.codec_of_service.packers))


def _roots(cluster: Cluster) -> Iterator[object]:
    """Yield the service, and something of each class whose methods ``apply`` may call."""
    yield cluster.service
    if cluster.groups > 1:
        yield getattr(cluster.service, "key", None)
    for cls in _stored_classes(cluster):
        if issubclass(cls, Enum):
            yield from cls
        elif is_dataclass(cls):
            yield _blank_instance(cls)
            yield getattr(cls, "__post_init__", None)


def _blank_instance(cls: type) -> object:
    """Return an instance without fields, or the class if Python allows no such instance.

    The class leads the scan to the defaults of its fields. They may well be impure, since a node
    decodes all fields, and only a client uses the defaults.
    """
    try:
        return object.__new__(cls)
    except TypeError:  # it is abstract, or derives from a built-in class such as Exception
        return cls


def _require_deterministic(cluster: Cluster, dependencies: Dependencies) -> None:
    if dependencies.sources:
        reader, impurity, cause = dependencies.sources[0]
        raise RefusedError(impurity_message(reader, for_a_service(impurity), cause))
    for name, value in dependencies.named:
        if any(value is source for source in ENVIRONMENT):
            raise RefusedError(
                f"{cluster.name} reads the environment, which may differ after a restart: {name}. "
                "Read the variable into a constant of the module, so that a node notices a change"
            )
    try:
        require_single_copies(dependencies)
    except ModelError as error:
        raise RefusedError(str(error)) from None
