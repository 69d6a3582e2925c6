"""Scan a service before a cluster runs it, so that a restart changes no acknowledged result.

A node that restarts applies the operations in its log again. They must give the same results, but
the source of this service does not say what it does::

    LIMIT = int(os.environ["DEPOSIT_LIMIT"])

    class Bank:
        def apply(self, balance, amount):
            return (balance + amount, True) if amount <= LIMIT else (balance, False)

:func:`scanned` uses the scan of purity to find what a service reads. It refuses a clock, random
numbers, the environment, and a variable that the service also writes. Each other name is a
*constant*, such as ``LIMIT``. A node stores a digest of each constant, and treats another value as
another version of the service.

Read constants.py for which names count, and digests.py for which values can be compared. uses.py
finds the writes, and canonical_order.py makes the order of sets the same in all processes.
import_order.py finds the sets that were used too early for that.
"""

import os
from collections.abc import Iterator
from dataclasses import is_dataclass, replace
from enum import Enum
from inspect import signature, unwrap
from types import FunctionType

from paxiom.impl.runtime.cluster import Cluster
from paxiom.impl.runtime.disk.data_dir import RefusedError
from paxiom.model_check.base.errors import ModelError
from paxiom.model_check.semantics.purity.dependencies import (
    Dependencies,
    describe,
    impurity_message,
)
from paxiom.model_check.semantics.purity.hidden_state import for_a_service, require_single_copies
from paxiom.model_check.semantics.purity.set_order import MEMOIZED
from paxiom.model_check.semantics.purity.user_code import (
    as_user_code,
    definition,
    is_user_defined,
    nested_code,
    reads_of,
)
from paxiom.model_check.serving.canonical_order import has_hooks, install, read_sources
from paxiom.model_check.serving.constants import ExactScan, constants_of
from paxiom.model_check.serving.import_order import unsorted_constant
from paxiom.model_check.serving.running import RunningService, hidden_state_message
from paxiom.model_check.serving.uses import Uses

ENVIRONMENT = os.environ, os.environb, os.getenv, os.getenvb


def scanned(cluster: Cluster) -> Cluster:
    """Return ``cluster`` with the constants of its service, and ready to run it.

    Raises:
        RefusedError: The service could give another result when a node replays its log.
        UnsupportedTypeError: The service has values that a node cannot store.
    """
    cluster.code  # noqa: B018 - rejects a service without source, or with unsupported types
    with as_user_code(type(cluster.service).__module__):  # in production, it is often installed
        _put_sets_in_order(cluster)  # first, since the exact scan calls some functions
        scan = ExactScan(_roots(cluster), skips_caches=True)
        _require_deterministic(cluster, scan)
        install(scan.functions, is_required=True)
        service = cluster.service
        key = getattr(service, "key", None) if cluster.groups > 1 else None
        uses = Uses(scan, service, [service.apply, key])
        if place := uses.hidden_state():
            raise RefusedError(hidden_state_message(place))
        if expression := unsorted_constant(scan, service.initial):
            raise RefusedError(
                f"{expression} has the order of a set, which differs between processes: sort it"
            )
        enums = [cls for cls in _stored_classes(cluster) if issubclass(cls, Enum)]
        constants = constants_of(service, scan, enums, uses)
        running = RunningService(service, list(uses.escaped.values()), scan.attributes_read)
        return replace(cluster, constants=constants, admitted=running)


def _put_sets_in_order(cluster: Cluster) -> None:
    """Give the hooks to each function that the service may reach, and to all of its classes."""
    scan = Dependencies(_roots(cluster), skips_caches=True)
    read_sources({module.__name__.partition(".")[0] for module in scan.modules()})
    for _, value in scan.values:
        # Its results may have another order. But one without parameters may hold a singleton, and
        # its result is a constant.
        is_cache = type(value) is MEMOIZED and is_user_defined(function := unwrap(value))
        if is_cache and not has_hooks(function) and signature(value).parameters:
            value.cache_clear()
    install(scan.functions, is_required=False)
    for cls in scan.classes:
        for base in filter(is_user_defined, cls.__mro__):
            for name, member in vars(base).items():
                is_implicit = name.startswith("__") or isinstance(member, property)
                install(_functions_in(member), is_required=is_implicit)


def _functions_in(member: object) -> Iterator[FunctionType]:
    """Yield the user's functions in a member of a class, such as the getter of a property."""
    parts = member, *(getattr(member, name, None) for name in ("fget", "func", "__func__"))
    for part in parts:
        function = unwrap(part) if isinstance(part, FunctionType | MEMOIZED) else None
        if isinstance(function, FunctionType) and is_user_defined(function):
            yield function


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
    for function in dependencies.functions:
        if _calls_hash(function):
            raise RefusedError(
                f"{describe(function)} uses hash(), whose results differ between processes. Use "
                "zlib.crc32 or hashlib"
            )
    try:
        require_single_copies(dependencies)
    except ModelError as error:
        raise RefusedError(str(error)) from None


def _calls_hash(function: FunctionType) -> bool:
    """Whether a function refers to the built-in ``hash``, other than to hash its own object."""
    code = function.__code__
    if code.co_name == "__hash__" or definition(code) is None:
        return False
    own_names = {
        name for inner in nested_code(code) for name in inner.co_varnames + inner.co_cellvars
    }
    is_hidden = "hash" in {*own_names, *code.co_freevars, *function.__globals__}
    reads = reads_of(code)
    return (
        not is_hidden
        and "hash" not in reads.imports
        and any(path[0] == "hash" for path in reads.paths)
    )
