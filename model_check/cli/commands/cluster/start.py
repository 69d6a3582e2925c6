"""The command ``paxiom cluster start``."""

import asyncio
import gc
import logging
import os
import signal
import sys
import time
from functools import cache, partial
from pathlib import Path

from paxiom.impl.names import NodeId
from paxiom.impl.runtime.cluster import Cluster
from paxiom.impl.runtime.deploy.founding import find_cluster
from paxiom.impl.runtime.deploy.local import (
    FIXED_HASH_SEED,
    Processes,
    command,
    wait_for_parent_exit,
)
from paxiom.impl.runtime.digests import DivergedError
from paxiom.impl.runtime.disk.data_dir import IDENTITY_FILE, require_access, require_identity
from paxiom.impl.runtime.disk.errors import explain
from paxiom.impl.runtime.node import Node, NodeConfig, new_event_loop
from paxiom.impl.runtime.peers import RolledBackError
from paxiom.impl.runtime.upgrade import Upgrade
from paxiom.model_check.base.errors import UserError
from paxiom.model_check.cli.addresses import parse_endpoints
from paxiom.model_check.cli.commands.cluster.nodes import (
    Data,
    FirstPort,
    NodeCount,
    ServiceName,
    StartOptions,
    UpgradeOptions,
    default_directory,
    local_addresses,
    user_errors,
)
from paxiom.model_check.cli.output import notify
from paxiom.model_check.cli.replication import Replication
from paxiom.model_check.cli.services import find_service
from paxiom.model_check.report.exit_codes import SUCCESS, VIOLATED


def start(
    service: ServiceName,
    /,
    *,
    nodes: NodeCount = 3,
    port: FirstPort = 7001,
    data: Data = None,
    version: UpgradeOptions = UpgradeOptions(),
    replication: Replication = Replication(),
    options: StartOptions = StartOptions(),
) -> int:
    """Start a replicated SERVICE, which "paxiom cluster init" has founded.

    By default, all nodes run on this machine; with --name, only the named node does. Press Ctrl-C
    to stop. Data persists across restarts. A node without data starts only with --join.

    Exit codes: 0 clean shutdown, 1 a node failed, 2 invalid command, address or data directory.
    """
    options.require_name()
    upgrade = version.parsed()
    title, instance = find_service(service)
    directory = data or default_directory(title)
    cluster_of = cache(partial(replication.cluster, title, instance))  # each call scans the service
    addresses = local_addresses(nodes, port)
    with user_errors():
        cluster_of(tuple(addresses))  # so that an invalid service or option is reported first
        if options.name:
            config = options.config(options.name, data or directory / options.name)
            options.require_secure(config.listen)
            join = parse_endpoints(options.join, "--join") if options.join else []
            cluster = asyncio.run(find_cluster(cluster_of, config, join))
            return _run_one(cluster, config, upgrade)
        _require_founded(directory, tuple(addresses))
    args = [service, *replication.args, *version.args]
    if options.insecure:
        args.append("--insecure")
    return _run_all(Processes(args, addresses, directory))


def _require_founded(directory: Path, nodes: tuple[NodeId, ...]) -> None:
    """Report missing or inaccessible data, or a wrong number of nodes, before any node starts."""
    if (directory / IDENTITY_FILE).exists():
        raise UserError(
            f"{directory} is the directory of a single node: add --name to run that node, or give "
            "--data the directory that has those of all nodes"
        )
    require_access(*(directory / node for node in nodes))
    for node in nodes:
        founders = require_identity(directory / node, node).initial_members
        if set(founders) != set(nodes):
            raise UserError(
                f"{directory} has the data of another cluster, with nodes {', '.join(founders)}. "
                "Give the --nodes with which it was founded, or another directory with --data"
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


def _run_one(cluster: Cluster, config: NodeConfig, upgrade: Upgrade | None) -> int:
    """Run one node until it fails, it receives a signal, or its parent process exits."""
    if not FIXED_HASH_SEED.items() <= os.environ.items():
        os.execve(sys.executable, command(*sys.argv[1:]), {**os.environ, **FIXED_HASH_SEED})  # noqa: S606 - restarts paxiom itself
    logging.basicConfig(level=logging.INFO, format="%(message)s")

    async def serve() -> None:
        node = Node(cluster, config, upgrade)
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
        notify(f"error: {config.node} has to stop: {explain(error, config.data)}")
        return VIOLATED
    except (DivergedError, RolledBackError) as error:
        notify(f"error: {config.node} has to stop: {error}")
        return VIOLATED
    return SUCCESS
