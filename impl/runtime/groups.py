"""Sharding of a service's keys over several groups in the same processes (Multi-Raft)."""

import zlib
from typing import Any

from paxiom.impl.interruptions import reraise_stop_request
from paxiom.impl.service import Failure, Service


def group_of(service: Service | None, operation: Any, groups: int) -> int | Failure:
    """Return the group that executes ``operation``, or a Failure if it has no valid key."""
    if groups == 1 or service is None:
        return 0
    try:
        # ``paxiom cluster start`` has checked that a sharded service defines ``key``.
        key = service.key(operation)  # type: ignore[attr-defined]
    except Exception as error:  # noqa: BLE001 - the user's code may raise anything
        reraise_stop_request(error)
        return Failure.of(error)
    match key:
        case str():
            content = key.encode()
        case int():
            content = b"%d" % key
        case bytes():
            content = key
        case _:
            return Failure(
                "TypeError",
                f"{operation} has the key {key!r}, which is not a str, bytes or an int, so it "
                f"cannot be routed to one of the {groups} groups; each group stores only its keys",
            )
    return zlib.crc32(content) % groups
