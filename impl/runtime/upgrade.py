"""Opening a journal (a node's write-ahead log), and upgrading the code of a service.

A log entry must only ever be applied by the code under which it was proposed. Three rules ensure
this: a node that stops cleanly replaces its log with a snapshot; new code is accepted only if the
journal has no operations outside its snapshot; and nodes with different code fingerprints do not
connect. After an upgrade, a lagging replica catches up from a snapshot, because no upgraded node
has the old entries.
"""

from collections.abc import Hashable, Sequence
from dataclasses import replace
from typing import Any

from paxiom.impl.protocol import SNAPSHOT, Persist
from paxiom.impl.requests import Request
from paxiom.impl.runtime.cluster import Cluster
from paxiom.impl.runtime.disk.data_dir import DataDirectory, RefusedError
from paxiom.impl.runtime.disk.journal import DamagedJournalError, Journal
from paxiom.impl.runtime.driver import Driver
from paxiom.impl.runtime.encoding.changes import children
from paxiom.impl.runtime.encoding.codec import MalformedError, incompatibility
from paxiom.impl.runtime.ports import Disk, Random
from paxiom.impl.service import CLOCK, Close, Open, Table, operations_in

STOP_CLEANLY = (
    "Run the old code, stop the clients, wait until `paxiom cluster status` shows that no node "
    "lags, and stop the nodes with SIGINT or SIGTERM"
)


def open_journal(
    cluster: Cluster, directory: DataDirectory, disk: Disk, random: Random, *, upgrade: bool = False
) -> Journal:
    """Read a node's journal, or raise RefusedError if ``cluster`` cannot safely run on it."""
    identity = directory.identity
    path = directory.path
    if identity.cluster != str(cluster):
        raise RefusedError(
            f"{path} has the data of another cluster: {identity.cluster}; this one is {cluster}. "
            "Give the options with which it was founded, or another directory with --data"
        )
    is_changed = identity.code not in ("", cluster.code)
    if is_changed and not upgrade:
        raise RefusedError(
            f"the code of {cluster.name} has changed since it wrote {path}, and could replay the "
            f"log differently. {STOP_CLEANLY}; then start the new code with --upgrade"
        )
    if problem := incompatibility(identity.schemas, cluster.codec_of_service.schemas()):
        raise RefusedError(f"{problem}: an upgrade may only append fields, with defaults")
    try:
        journal = Journal(disk, cluster.codec, random)
        if journal.is_new and identity.code:
            raise DamagedJournalError("it is missing")  # noqa: TRY301 - one message for all damage
    except DamagedJournalError as error:
        raise RefusedError(
            f"{path / 'journal'} is damaged: {error}. Do not repair it: {identity.node} may have "
            "acknowledged the lost records. If a majority can still run, replace the node with "
            "`paxiom cluster member`. Otherwise, run `paxiom cluster recover` on an undamaged node "
            'or a backup, or see "If every journal is damaged" in docs/how-to/members.md'
        ) from None
    except MalformedError as error:
        raise RefusedError(
            f"this version of {cluster.name} cannot decode {path} ({error}): keep the classes and "
            f"enum members that the old code has stored, and give new fields defaults. "
            f"{STOP_CLEANLY}"
        ) from None
    if is_changed and has_operations(journal.record):
        raise RefusedError(
            f"{path} has operations that are not in its snapshot, which the new code could apply "
            f"differently. {STOP_CLEANLY}; or run `paxiom cluster member` to replace this node. "
            'If the old code has diverged, see "If every replica has diverged" in '
            "docs/how-to/members.md"
        )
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
