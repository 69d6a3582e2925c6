"""The command ``paxiom cluster init``."""

import shlex
import sys

from paxiom.impl.runtime.deploy.founding import found
from paxiom.impl.runtime.disk.data_dir import read_identity, require_empty
from paxiom.model_check.cli.commands.cluster.nodes import (
    Data,
    FirstPort,
    NodeCount,
    NodeOptions,
    ServiceName,
    default_directory,
    local_addresses,
    user_errors,
)
from paxiom.model_check.cli.output import notify
from paxiom.model_check.cli.replication import Replication
from paxiom.model_check.cli.services import find_service
from paxiom.model_check.report.exit_codes import SUCCESS


def init(
    service: ServiceName,
    /,
    *,
    nodes: NodeCount = 3,
    port: FirstPort = 7001,
    data: Data = None,
    replication: Replication = Replication(),
    options: NodeOptions = NodeOptions(),
) -> int:
    """Found a cluster that replicates SERVICE, by creating its data directories.

    Run this once, with the options that you will give to "paxiom cluster start". By default, it
    creates the directories of all nodes on this machine. With --name, it creates only that node's:
    run it for each founder, with the same --peers. A node's directory must be new or empty.

    Exit codes: 0 done, 2 invalid command, service or data directory.
    """
    options.require_name()
    title, instance = find_service(service)
    directory = data or default_directory(title)
    with user_errors():
        if options.name:
            config = options.config(options.name, data or directory / options.name)
            addresses = config.peers
            directories = {config.node: config.data}
        else:
            if read_identity(directory):  # it is the directory of one node
                require_empty(directory)
            addresses = local_addresses(nodes, port)
            directories = {node: directory / node for node in addresses}
        found(replication.cluster(title, instance, tuple(addresses)), addresses, directories)
    notify(f"founders: {', '.join(f'{node} at {at}' for node, at in addresses.items())}")
    for node, path in directories.items():
        notify(f"{node} has its data in {path.absolute()}")
    notify(f"next: paxiom cluster start {shlex.join(sys.argv[3:])}")
    return SUCCESS
