"""The options that say which nodes a command is about, where they run and where their data is.

Without ``--name``, ``init`` and ``start`` are about all nodes of a cluster on this machine. With
it, they are about that one node.
"""

from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Annotated

from cyclopts import Parameter

from paxiom.impl.names import NodeId, node_ids
from paxiom.impl.runtime.disk.data_dir import RefusedError
from paxiom.impl.runtime.encoding.codec import UnsupportedTypeError
from paxiom.impl.runtime.network.addresses import Certificates, is_local, parse
from paxiom.impl.runtime.node import NodeConfig
from paxiom.impl.runtime.upgrade import Upgrade
from paxiom.model_check.base.errors import UserError
from paxiom.model_check.cli.addresses import parse_peers
from paxiom.model_check.cli.options import within

HOST = "127.0.0.1"

ServiceName = Annotated[
    str, Parameter(name="SERVICE", help="kv, lock, or a class of your own: FILE.py:NAME.")
]
NodeCount = Annotated[int, within(1, 15), Parameter(help="How many nodes run on this machine.")]
FirstPort = Annotated[
    int,
    within(1, 65_000),
    Parameter(help="The port of the first node; the others use consecutive ports."),
]
Data = Annotated[Path | None, Parameter(help="The data directory; default: SERVICE-data.")]


@Parameter(name="*")
@dataclass(frozen=True, slots=True, kw_only=True)
class NodeOptions:
    """Options for a single node of a cluster."""

    name: str | None = None
    """Only the node with this name, in place of all nodes on this machine."""
    peers: str = ""
    """Addresses of the nodes: n1=HOST:PORT,n2=HOST:PORT,n3=HOST:PORT."""
    listen: str = ""
    """HOST:PORT to listen on; default: this node's address in --peers."""
    advertise: str = ""
    """HOST:PORT at which other nodes reach this one, if --peers does not list it."""
    certificates: Path | None = None
    """A directory with ca.pem, cert.pem and key.pem, for mutual TLS."""
    insecure: bool = False
    """Without TLS, admit and trust other users and other machines too."""
    metrics: str | None = None
    """Serve Prometheus metrics at http://HOST:PORT/metrics."""

    def config(self, name: str, data: Path) -> NodeConfig:
        """Return the configuration of the node called ``name``."""
        peers = parse_peers(self.peers)
        listed = peers.get(NodeId(name))
        if listed and self.advertise and listed != self.advertise:
            raise UserError(
                f"--advertise has {self.advertise} for {name}, but --peers has {listed}. Omit "
                "--advertise, and give every node the same --peers, with the addresses at which "
                "the nodes reach each other"
            )
        own_address = self.advertise or listed or self.listen
        if not own_address:
            raise UserError(f"--peers has no address for {name}; add {name}=HOST:PORT")
        for address in filter(None, (self.advertise, self.listen, self.metrics)):
            parse(address)  # rejects an invalid address
        addresses = {**peers, NodeId(name): own_address}
        return NodeConfig(
            node=NodeId(name),
            peers={node: addresses[node] for node in sorted(addresses)},
            listen=self.listen or own_address,
            data=data,
            certificates=Certificates(self.certificates) if self.certificates else None,
            insecure=self.insecure,
            metrics=self.metrics,
        )

    def require_secure(self, listen: str) -> None:
        """Raise UserError if other machines can connect without TLS or ``--insecure``."""
        if not (_is_local_address(listen) or self.certificates or self.insecure):
            raise UserError(
                f"other machines can reach {listen}, and without TLS a node cannot tell who is "
                "there: listen on 127.0.0.1, or pass --certificates, or --insecure to let anybody "
                "read and write"
            )
        if self.metrics and not _is_local_address(self.metrics) and not self.insecure:
            raise UserError(
                f"other machines can reach {self.metrics}: give --metrics an address on 127.0.0.1, "
                "or allow it with --insecure. Without --certificates, that also lets anybody read "
                "and write"
            )

    def require_name(self) -> None:
        """Raise UserError if an option that describes one node was given for all nodes."""
        if self.name is None and replace(self, insecure=False) != type(self)():
            raise UserError("options such as --listen apply to a single node: add --name")


@Parameter(name="*")
@dataclass(frozen=True, slots=True, kw_only=True)
class StartOptions(NodeOptions):
    """Options for running a single node of a cluster."""

    join: str = ""
    """Join the service that runs at HOST:PORT; then add this node with "paxiom cluster member"."""


@Parameter(name="*")
@dataclass(frozen=True, slots=True, kw_only=True)
class UpgradeOptions:
    """Options for data that another version of the service has written."""

    upgrade: bool = False
    """Accept data written by another version of SERVICE; see docs/cluster/operations.md."""
    renamed: str = ""
    """With --upgrade, the classes that were renamed: OLD=NEW,OLD=NEW."""

    @property
    def args(self) -> list[str]:
        """These options as command-line arguments."""
        return ["--upgrade", f"--renamed={self.renamed}"] if self.upgrade else []

    def parsed(self) -> Upgrade | None:
        """Return the upgrade that the user allows, if any."""
        if self.renamed and not self.upgrade:
            raise UserError("--renamed needs --upgrade")
        renamed = {}
        for entry in filter(str.strip, self.renamed.split(",")):
            old, _, new = (name.strip() for name in entry.partition("="))
            if not (old.isidentifier() and new.isidentifier()):
                raise UserError(f"invalid entry {entry!r} in --renamed; expected OLD=NEW")
            renamed[old] = new
        return Upgrade(renamed) if self.upgrade else None


def default_directory(title: str) -> Path:
    """Return the directory that has one data directory for each node of a service."""
    return Path(f"{title.rpartition(':')[2]}-data")


def local_addresses(nodes: int, port: int) -> dict[NodeId, str]:
    """Return the names and addresses of a cluster on this machine."""
    return {node: f"{HOST}:{port + number}" for number, node in enumerate(node_ids(nodes))}


@contextmanager
def user_errors() -> Iterator[None]:
    """Turn the runtime's refusals into UserError."""
    try:
        yield
    except (RefusedError, UnsupportedTypeError) as error:
        raise UserError(str(error)) from None


def _is_local_address(address: str) -> bool:
    host, _ = parse(address)
    return is_local(host)
