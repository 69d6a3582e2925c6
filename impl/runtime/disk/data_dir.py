"""A node's data directory, which belongs to one node of one cluster and is locked while in use."""

import fcntl
import os
from contextlib import ExitStack, suppress
from dataclasses import dataclass, field, replace
from pathlib import Path
from secrets import token_hex
from typing import Any

from msgspec import MsgspecError, json

from paxiom.impl.names import NodeId
from paxiom.impl.runtime.disk.disk import replace_file, sync_directory
from paxiom.impl.runtime.encoding.codec import Schema

FORMAT = 5


class RefusedError(Exception):
    """A node cannot start, or an administrative command was rejected.

    The message gives the reason and a remedy.
    """


@dataclass(frozen=True, slots=True)
class NodeIdentity:
    """The content of ``owner.json``: the node and cluster that own the directory.

    Attributes:
        cluster: The description of the cluster.
        node: The name of the node.
        incarnation: A random ID, new for each directory.
        cluster_id: The ID of the cluster; empty until the node has listened once.
        known: The incarnation ID of each peer. A peer with a different ID has lost its data.
        initial_members: The members with which the cluster was created.
        addresses: The last known address of each node that is, or was, a member.
        code: The fingerprint of the service that wrote the journal; empty if there is no journal.
        schemas: The serialized form of that service's classes, to detect incompatible upgrades.
        rolled_back: The evidence that this directory has lost synced data, if any.
        has_asked_peers: Whether each peer has had one chance to say that this node lost its data.
        format: The version of the directory's layout.
    """

    cluster: str
    node: str
    incarnation: str
    cluster_id: str = ""
    known: dict[str, str] = field(default_factory=dict)
    initial_members: tuple[str, ...] = ()
    addresses: dict[str, str] = field(default_factory=dict)
    code: str = ""
    schemas: tuple[Schema, ...] = ()
    rolled_back: str = ""
    has_asked_peers: bool = False
    format: int = FORMAT


class DataDirectory:
    """Locks the directory at ``path`` for ``node``, or raises RefusedError."""

    def __init__(
        self, path: Path, cluster: str, node: NodeId, initial_members: tuple[NodeId, ...]
    ) -> None:
        self.path = path
        self.file = path / "owner.json"
        with ExitStack() as resources:
            try:
                path.mkdir(0o700, parents=True, exist_ok=True)
                self.lock = os.open(path, os.O_RDONLY)
                resources.callback(self.close)
                fcntl.flock(self.lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
                stored = read_identity(path)
                self.identity = stored or NodeIdentity(
                    cluster, node, token_hex(8), initial_members=initial_members
                )
                self.check(cluster, node)
                with suppress(PermissionError):  # owned by another user; the files are still 0600
                    path.chmod(0o700)
                if not stored:
                    self.update()
                    sync_directory(path.resolve().parent)
            except BlockingIOError:
                raise RefusedError(f"{path} is in use: {node} seems to be running") from None
            except OSError as error:
                raise RefusedError(f"{path} cannot be used: {error.strerror}") from None
            resources.pop_all()

    def check(self, cluster: str, node: NodeId) -> None:
        """Raise RefusedError if the directory belongs to another cluster or node."""
        if self.identity.cluster != cluster:
            raise RefusedError(
                f"{self.path} has the data of another cluster: {self.identity.cluster}; this "
                f"one is {cluster}. Specify another directory with --data"
            )
        if self.identity.node != node:
            raise RefusedError(f"{self.path} has the data of {self.identity.node}, not of {node}")

    def update(self, **changes: Any) -> None:
        """Change fields of the identity, and sync it to disk."""
        identity = replace(self.identity, **changes)
        replace_file(self.file, json.encode(identity, enc_hook=str))
        self.identity = identity

    def is_same_incarnation(self, node: NodeId, incarnation: str) -> bool:
        """Return whether ``node`` still has the same data directory as when it first connected."""
        if node not in self.identity.known:
            self.update(known={**self.identity.known, node: incarnation})
        return self.identity.known[node] == incarnation

    def close(self) -> None:
        """Release the lock."""
        os.close(self.lock)


def read_identity(path: Path) -> NodeIdentity | None:
    """Return the identity stored in a directory, or None if the directory is new."""
    file = path / "owner.json"
    if not file.exists():
        if others := {child.name for child in path.glob("*")} - {"owner.new", "lost+found"}:
            raise RefusedError(
                f"{path} has other files, such as {min(others)}; use an empty directory"
            )
        return None
    try:
        content = file.read_bytes()
        version = json.decode(content, type=dict).get("format", 1)
        if version != FORMAT:
            raise RefusedError(
                f"{path} has format {version}, but this paxiom reads format {FORMAT}; run it with "
                "the version that wrote it"
            )
        return json.decode(content, type=NodeIdentity)
    except (MsgspecError, UnicodeError) as error:
        raise RefusedError(f"{file} is malformed: {error}") from None


def read_initial_members(path: Path) -> tuple[NodeId, ...]:
    """Return the initial members of a directory's cluster, or () if the directory is new."""
    identity = read_identity(path)
    return tuple(map(NodeId, identity.initial_members)) if identity else ()
