"""A node's data directory, which belongs to one node of one cluster and is locked while in use.

A node never creates its directory. If it did, a wrong working directory or an unmounted volume
would give it an empty log, and it would answer as if nothing had ever been written. Only founding
or joining a cluster calls :func:`create_directory`.
"""

import fcntl
import os
import shlex
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any

from msgspec import MsgspecError, json

from paxiom.impl.names import NodeId
from paxiom.impl.runtime.disk.disk import JOURNAL_FILE, replace_file, sync_directory
from paxiom.impl.runtime.disk.errors import explain
from paxiom.impl.runtime.encoding.codec import Schema

FORMAT = 5
IDENTITY_FILE = "owner.json"
LEFTOVERS = {"owner.new", "lost+found"}  # a directory with only these files counts as empty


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
        cluster_id: The ID of the cluster.
        known: The incarnation ID of each peer. A peer with a different ID has lost its data.
        initial_members: The members with which the cluster was created.
        addresses: The last known address of each node that is, or was, a member.
        code: The fingerprint of the service that wrote the journal; empty if there is no journal.
        constants: A digest of each constant that this service has read, by its name.
        schemas: The serialized form of that service's classes, to detect incompatible upgrades.
        rolled_back: Why no node may run on this directory again, if there is a reason: it has lost
            synced data, or its replica has diverged.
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
    constants: dict[str, str] = field(default_factory=dict)
    schemas: tuple[Schema, ...] = ()
    rolled_back: str = ""
    format: int = FORMAT


class DataDirectory:
    """Locks the existing directory of ``node`` at ``path``, or raises RefusedError."""

    def __init__(self, path: Path, node: NodeId) -> None:
        self.path = path
        require_identity(path, node)  # before the directory is touched
        with ExitStack() as resources:
            with refusing_errors(path):
                resources.enter_context(_locked(path, node))
                self.identity = require_identity(path, node)
                _make_private(path)
            self.resources = resources.pop_all()

    def update(self, **changes: Any) -> None:
        """Change fields of the identity, and sync it to disk unless they had those values."""
        identity = replace(self.identity, **changes)
        if identity != self.identity:
            _write_identity(self.path, identity)
            self.identity = identity

    def is_same_incarnation(self, node: NodeId, incarnation: str) -> bool:
        """Return whether ``node`` still has the same data directory as when it first connected."""
        if node not in self.identity.known:
            self.update(known={**self.identity.known, node: incarnation})
        return self.identity.known[node] == incarnation

    def close(self) -> None:
        """Release the lock."""
        self.resources.close()


def create_directory(path: Path, identity: NodeIdentity) -> None:
    """Create a node's directory, or take an empty one, such as a new volume."""
    with refusing_errors(path):
        path.mkdir(0o700, parents=True, exist_ok=True)
        with _locked(path, identity.node):
            require_empty(path)
            _make_private(path)
            _write_identity(path, identity)
            sync_directory(path.resolve().parent)


def require_empty(path: Path) -> None:
    """Raise RefusedError unless ``path`` is an empty directory, or does not exist."""
    if identity := read_identity(path):
        raise RefusedError(
            f"{path.absolute()} already has the data of {identity.node} ({identity.cluster}). Run "
            "it with `paxiom cluster start`, or choose another directory with --data"
        )
    with refusing_errors(path), suppress(FileNotFoundError):
        if others := {child.name for child in path.iterdir()} - LEFTOVERS:
            raise RefusedError(
                f"{path.absolute()} has other files, such as {min(others)}; use an empty directory"
            )


def require_access(*paths: Path) -> None:
    """Raise RefusedError if a node could not open its files, with one remedy for all ``paths``."""
    with refusing_errors(*paths):
        for path in paths:
            with suppress(FileNotFoundError):
                (path / IDENTITY_FILE).open("rb").close()
                (path / JOURNAL_FILE).open("r+b").close()


def require_identity(path: Path, node: NodeId) -> NodeIdentity:
    """Return the identity in the directory of ``node``, or raise RefusedError if there is none."""
    identity = read_identity(path)
    if identity is None and (path / node / IDENTITY_FILE).exists():
        raise RefusedError(
            f"{path.absolute()} is the parent of the directory of {node}: give --data "
            f"{shlex.quote(str(path / node))}"
        )
    if identity is None:
        raise RefusedError(
            f"{path.absolute()} has no data of {node}. If that data exists, check --data, the "
            "working directory and the mounts. To found a new cluster, run `paxiom cluster init`, "
            "or call paxiom.init_cluster(). To add a node to a running cluster, or to replace one "
            "whose data is lost, start it under a new name, with --join"
        )
    if identity.node != node:
        raise RefusedError(f"{path} has the data of {identity.node}, not of {node}")
    return identity


def read_identity(path: Path) -> NodeIdentity | None:
    """Return the identity stored in a directory, or None if there is none."""
    file = path / IDENTITY_FILE
    try:
        content = file.read_bytes()
        version = json.decode(content, type=dict).get("format", 1)
        if version != FORMAT:
            age = "a newer" if isinstance(version, int) and version > FORMAT else "an unreleased"
            raise RefusedError(
                f"{path} has format {version}, from {age} version of paxiom, and this one reads "
                f"format {FORMAT}; run it with the version that wrote it"
            )
        identity = json.decode(content, type=NodeIdentity)
    except FileNotFoundError:
        return None
    except OSError as error:
        raise RefusedError(explain(error, path)) from None
    except (MsgspecError, UnicodeError) as error:
        raise RefusedError(f"{file} is malformed: {error}") from None
    if not identity.cluster_id:
        raise RefusedError(
            f"{path.absolute()} is left over from a node that never listened, and belongs to no "
            "cluster: remove it"
        )
    return identity


@contextmanager
def refusing_errors(*paths: Path) -> Iterator[None]:
    """Turn an OSError in one of the data directories at ``paths`` into a RefusedError."""
    try:
        yield
    except OSError as error:
        raise RefusedError(explain(error, *paths)) from None


def _write_identity(path: Path, identity: NodeIdentity) -> None:
    replace_file(path / IDENTITY_FILE, json.encode(identity, enc_hook=str))


def _make_private(path: Path) -> None:
    with suppress(PermissionError):  # owned by another user; the files are still 0600
        path.chmod(0o700)


@contextmanager
def _locked(path: Path, node: str) -> Iterator[None]:
    directory = os.open(path, os.O_RDONLY)
    try:
        fcntl.flock(directory, fcntl.LOCK_EX | fcntl.LOCK_NB)
        yield
    except BlockingIOError:
        raise RefusedError(f"{path} is in use: {node} seems to be running") from None
    finally:
        os.close(directory)
