"""The command ``paxiom cluster start``."""

import asyncio
import gc
import logging
import os
import signal
import sys
import time
from dataclasses import dataclass
from pathlib import Path
from typing import Annotated

from cyclopts import Parameter

from paxiom.impl.names import NodeId, node_ids
from paxiom.impl.runtime.cluster import Cluster
from paxiom.impl.runtime.deploy.local import (
    FIXED_HASH_SEED,
    Processes,
    command,
    wait_for_parent_exit,
)
from paxiom.impl.runtime.digests import DivergedError
from paxiom.impl.runtime.disk.data_dir import RefusedError, read_initial_members
from paxiom.impl.runtime.encoding.codec import UnsupportedTypeError
from paxiom.impl.runtime.network.addresses import Certificates, is_local, parse
from paxiom.impl.runtime.node import Node, NodeConfig, new_event_loop
from paxiom.impl.runtime.peers import RolledBackError
from paxiom.model_check.cli.addresses import parse_peers
from paxiom.model_check.cli.options import within
from paxiom.model_check.cli.output import notify
from paxiom.model_check.cli.replication import Replication
from paxiom.model_check.cli.services import find_service
from paxiom.model_check.model.errors import UserError
from paxiom.model_check.report.exit_codes import SUCCESS, VIOLATED
from paxiom.model_check.serving.embedding import find_initial_members

HOST = "127.0.0.1"

ServiceName = Annotated[
    str, Parameter(name="SERVICE", help="kv, lock, or a class of your own: FILE.py:NAME.")
]


@Parameter(name="*")
@dataclass(frozen=True, slots=True, kw_only=True)
class NodeOptions:
    """Options for running a single node of a cluster."""

    name: str | None = None
    """Run only the node with this name."""
    peers: str = ""
    """Addresses of the nodes: n1=HOST:PORT,n2=HOST:PORT,n3=HOST:PORT."""
    join: str = ""
    """Join the service that runs at HOST:PORT; then add this node with "paxiom cluster member"."""
    listen: str = ""
    """HOST:PORT to listen on; default: this node's address in --peers."""
    advertise: str = ""
    """HOST:PORT at which other nodes reach this one, if --peers does not list it."""
    certificates: Path | None = None
    """A directory with ca.pem, cert.pem and key.pem, for mutual TLS."""
    insecure: bool = False
    """Accept connections from other machines without TLS."""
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
        listen = self.listen or own_address
        if not own_address:
            raise UserError(f"--peers has no address for {name}; add {name}=HOST:PORT")
        self._require_secure(listen)
        certificates = Certificates(self.certificates) if self.certificates else None
        addresses = {**peers, NodeId(name): own_address}
        return NodeConfig(
            node=NodeId(name),
            peers={node: addresses[node] for node in sorted(addresses)},
            listen=listen,
            data=data,
            certificates=certificates,
            metrics=self.metrics,
        )

    def _require_secure(self, listen: str) -> None:
        """Raise UserError if other machines get unprotected access without ``--insecure``."""
        if not (_is_local_address(listen) or self.certificates or self.insecure):
            raise UserError(
                f"other machines can reach {listen}, and anybody there could read and write: pass "
                "--certificates, or --insecure"
            )
        if self.metrics and not _is_local_address(self.metrics) and not self.insecure:
            raise UserError(f"other machines can reach {self.metrics}: allow it with --insecure")


def _is_local_address(address: str) -> bool:
    host, _ = parse(address)
    return is_local(host)


def start(
    service: ServiceName,
    /,
    *,
    nodes: Annotated[int, within(1, 15)] = 3,
    port: Annotated[int, within(1, 65_000)] = 7001,
    data: Path | None = None,
    upgrade: bool = False,
    replication: Replication = Replication(),
    options: NodeOptions = NodeOptions(),
) -> int:
    """Start a replicated SERVICE.

    By default, all nodes run on this machine; with --name, only the named node does. Press Ctrl-C
    to stop. Data persists across restarts.

    Exit codes: 0 clean shutdown, 1 a node failed, 2 invalid command, address or data directory.

    :param nodes: How many nodes to run on this machine.
    :param port: The port of the first node; the others use consecutive ports.
    :param data: The data directory; default: SERVICE-data.
    :param upgrade: Accept data written by another version of SERVICE; see docs/how-to/members.md.
    """
    if options.name is None and options != NodeOptions():
        raise UserError("options such as --listen apply to a single node: add --name")
    title, instance = find_service(service)
    directory = data or Path(f"{title.rpartition(':')[2]}-data")

    def build_cluster(members: tuple[NodeId, ...]) -> Cluster:
        cluster = replication.cluster(title, instance, members)
        cluster.code  # noqa: B018 - rejects an invalid service
        return cluster

    try:
        if options.name:
            given = options.config(options.name, data or directory / options.name)
            members, config = asyncio.run(find_initial_members(given, options.join))
            return _run_one(build_cluster(members), config, upgrade=upgrade)
        names = node_ids(nodes)
        _reject_other_cluster(directory, names)
        build_cluster(names)  # so that any error is reported before a process starts
    except (RefusedError, UnsupportedTypeError) as error:
        raise UserError(str(error)) from None
    addresses = {node: f"{HOST}:{port + number}" for number, node in enumerate(names)}
    args = [service, *replication.args, *(["--upgrade"] if upgrade else [])]
    return _run_all(Processes(args, addresses, directory))


def _reject_other_cluster(directory: Path, names: tuple[NodeId, ...]) -> None:
    initial_members = read_initial_members(directory / names[0])
    if initial_members and set(initial_members) != set(names):
        raise UserError(
            f"{directory} has the data of another cluster, with nodes "
            f"{', '.join(initial_members)}. Specify another directory with --data"
        )


def _run_all(processes: Processes) -> int:
    """Run all nodes and restart those that are killed, until one fails or Ctrl-C is pressed."""
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    try:
        for node, address in processes.addresses.items():
            processes.start(node)
            notify(f"{node} at {address}, process {processes.running[node].pid}")
        notify(f"data in {processes.data}; Ctrl-C stops all nodes")
        while True:
            time.sleep(0.5)
            for node, process in processes.running.items():
                code = process.poll()
                if code is not None and code > 0:
                    notify(f"{node} has failed; stopping all nodes")
                    return code
                if code is not None:
                    processes.start(node)
                    notify(f"{node} was killed; restarted as process {processes.running[node].pid}")
    except KeyboardInterrupt:
        return SUCCESS
    finally:
        processes.stop()


def _run_one(cluster: Cluster, config: NodeConfig, *, upgrade: bool) -> int:
    """Run one node until it fails, it receives a signal, or its parent process exits."""
    if not FIXED_HASH_SEED.items() <= os.environ.items():
        os.execve(sys.executable, command(*sys.argv[1:]), {**os.environ, **FIXED_HASH_SEED})  # noqa: S606 - restarts paxiom itself
    logging.basicConfig(level=logging.INFO, format="%(message)s")

    async def serve() -> None:
        node = Node(cluster, config, upgrade=upgrade)
        loop = asyncio.get_running_loop()
        loop.add_signal_handler(signal.SIGINT, node.stop)
        loop.add_signal_handler(signal.SIGTERM, node.leave)
        orphaned = loop.create_task(wait_for_parent_exit())
        orphaned.add_done_callback(lambda _: node.stop())
        gc.freeze()  # exclude long-lived start-up objects from garbage collection
        await node.run()
        orphaned.cancel()

    try:
        with asyncio.Runner(loop_factory=new_event_loop) as runner:
            runner.run(serve())
    except OSError as error:
        notify(f"error: {config.node} has to stop because its disk has failed: {error.strerror}")
        return VIOLATED
    except (DivergedError, RolledBackError) as error:
        notify(f"error: {config.node} has to stop: {error}")
        return VIOLATED
    return SUCCESS
