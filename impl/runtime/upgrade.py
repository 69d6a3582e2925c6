"""Opening a journal (a node's write-ahead log), and upgrading the code of a service.

A log entry must only ever be applied by the code under which it was proposed. Three rules ensure
this: a node that stops cleanly replaces its log with a snapshot; new code is accepted only if the
journal has no operations outside its snapshot; and nodes with different code fingerprints do not
connect. After an upgrade, a lagging replica catches up from a snapshot, because no upgraded node
has the old entries.

The *code* of a service is its source, and the values of the constants that it reads. A node that
accepts an upgrade writes its journal again, so that it has only the present names of the classes.
"""

from collections.abc import Hashable, Sequence
from dataclasses import dataclass, field, replace
from typing import Any

from paxiom.impl.protocol import SNAPSHOT, Persist
from paxiom.impl.requests import Request
from paxiom.impl.runtime.cluster import Cluster
from paxiom.impl.runtime.disk.data_dir import DataDirectory, NodeIdentity, RefusedError
from paxiom.impl.runtime.disk.disk import FileDisk
from paxiom.impl.runtime.disk.journal import DamagedJournalError, Journal
from paxiom.impl.runtime.driver import Driver
from paxiom.impl.runtime.encoding.changes import children
from paxiom.impl.runtime.encoding.codec import MalformedError
from paxiom.impl.runtime.ports import Random
from paxiom.impl.runtime.renaming import Renamed, advice_on_renaming, codec_of_stored_data
from paxiom.impl.service import CLOCK, Close, Open, Table, operations_in

GUIDE = '"Upgrade a service" in docs/cluster/operations.md'
STOP_CLEANLY = (
    "Run the old code with its old constants, stop the clients, wait until `paxiom cluster status` "
    "shows that no node lags, and stop the nodes with SIGINT or SIGTERM"
)


@dataclass(frozen=True, slots=True)
class Upgrade:
    """The user's consent to open data that another version of the service has written."""

    renamed: Renamed = field(default_factory=dict)


def open_journal(
    cluster: Cluster,
    directory: DataDirectory,
    disk: FileDisk,
    random: Random,
    upgrade: Upgrade | None = None,
) -> Journal:
    """Read a node's journal, or raise RefusedError if ``cluster`` cannot safely run on it.

    A refusal changes nothing. If the node crashes between the two writes of an upgrade, the same
    upgrade succeeds later, because it reads the new names as well as the old ones.
    """
    identity = directory.identity
    path = directory.path
    renamed = upgrade.renamed if upgrade else {}
    _require_same_service(cluster, directory, renamed)
    changed = _changed_code(cluster, identity)
    has_moved = identity.cluster != str(cluster)
    if changed and not upgrade:
        raise RefusedError(
            f"{changed} has changed since it wrote {path}, and could replay the log differently. "
            f"{STOP_CLEANLY}; then start the new code with --upgrade. See {GUIDE}"
        )
    if has_moved and not upgrade:
        raise RefusedError(
            f"{path} has the data of {identity.cluster}. If that service has moved to "
            f"{cluster.name}, add --upgrade for each node"
        )
    journal = _read_journal(cluster, directory, disk, random, renamed)
    if changed and has_operations(journal.record):
        raise RefusedError(
            f"{changed} has changed, and {path} has operations that are not in its snapshot, which "
            f"the new code could apply differently. {STOP_CLEANLY}; or run `paxiom cluster member` "
            'to replace this node. If the old code has diverged, see "If a replica has '
            'diverged" in docs/cluster/operations.md'
        )
    if (changed or has_moved or renamed) and not journal.is_new:
        disk.replace_now(journal.file_with(journal.record))
        record_service(cluster, directory)
        return Journal(disk, cluster.codec, random)
    return journal


def record_service(cluster: Cluster, directory: DataDirectory) -> None:
    """Store which version of the service writes the journal, once that journal exists."""
    directory.update(
        cluster=str(cluster),
        code=cluster.code,
        constants=dict(cluster.constants),
        schemas=cluster.codec_of_service.schemas(),
    )


def _require_same_service(cluster: Cluster, directory: DataDirectory, renamed: Renamed) -> None:
    """Refuse the data of a cluster with other options, or of a service with another name."""
    identity = directory.identity
    options = str(cluster).removeprefix(cluster.name)
    problem = (
        f"{directory.path} has the data of another cluster: {identity.cluster}; this one is "
        f"{cluster}. Give the service and the options with which it was founded, or another "
        "directory with --data"
    )
    if not identity.cluster.endswith(options):
        raise RefusedError(problem)
    # The name of a service is FILE.py:CLASS, unless it is built in. Its file may have moved.
    _, _, old = identity.cluster.removesuffix(options).rpartition(":")
    _, _, new = cluster.name.rpartition(":")
    if new not in (old, renamed.get(old)):
        raise RefusedError(problem + advice_on_renaming(cluster, identity, {**renamed, old: new}))


def _changed_code(cluster: Cluster, identity: NodeIdentity) -> str | None:
    """Return what has changed since the journal was written, if anything.

    Only the constants on both lists are compared, since another release of paxiom may find other
    constants in the same source.
    """
    if identity.code not in ("", cluster.code):
        return f"the code of {cluster.name}"
    stored = identity.constants
    names = [name for name, now in cluster.constants.items() if stored.get(name, now) != now]
    return f"the value of {', '.join(names)} in {cluster.name}" if names else None


def _read_journal(
    cluster: Cluster, directory: DataDirectory, disk: FileDisk, random: Random, renamed: Renamed
) -> Journal:
    identity = directory.identity
    try:
        journal = Journal(disk, codec_of_stored_data(cluster, identity, renamed), random)
        if journal.is_new and identity.code:
            raise DamagedJournalError("it is missing")  # noqa: TRY301 - one message for all damage
    except DamagedJournalError as error:
        raise RefusedError(
            f"{disk.path} is damaged: {error}. Do not repair it: {identity.node} may have "
            "acknowledged the lost records. If a majority can still run, replace the node with "
            "`paxiom cluster member`. Otherwise, run `paxiom cluster recover` on an undamaged node "
            'or a backup, or see "If every journal is damaged" in docs/cluster/operations.md'
        ) from None
    except MalformedError as error:
        raise RefusedError(
            f"this version of {cluster.name} cannot decode {directory.path} ({error}): keep the "
            "classes and enum members that the old code has stored, and give new fields defaults"
            + (advice_on_renaming(cluster, identity, renamed) or f". {STOP_CLEANLY}")
        ) from None
    return journal


def has_operations(record: Any) -> bool:
    """Return whether the persisted state has an operation of the service outside its snapshot."""
    match record:
        case Table():
            return False
        case Request():
            return any(
                request.client != CLOCK and not isinstance(request.operation, Open | Close)
                for request in operations_in(record)
            )
        case _:
            parts = record if isinstance(record, frozenset) else children(record).values()
            return any(map(has_operations, parts))


def final_record(drivers: Sequence[Driver[Any]]) -> Hashable:
    """Return the state to persist on exit, with all applied entries compacted into a snapshot."""
    records = []
    for driver in drivers:
        protocol: Any = driver.protocol
        protocol = replace(protocol, log=replace(protocol.log, trailing_entries=0))
        effects = protocol.fire(driver.state, SNAPSHOT).effects
        persisted = [effect.record for effect in effects if isinstance(effect, Persist)]
        records.append(persisted[-1] if persisted else driver.record)
    return tuple(records) if len(records) > 1 else records[0]
