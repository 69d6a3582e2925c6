"""The command ``paxiom cluster recover``."""

import asyncio
from pathlib import Path

from paxiom.impl.runtime.deploy.force_new_cluster import force_new_cluster
from paxiom.impl.runtime.disk.data_dir import RefusedError, read_initial_members
from paxiom.impl.runtime.encoding.codec import UnsupportedTypeError
from paxiom.model_check.cli.commands.cluster.start import NodeOptions, ServiceName
from paxiom.model_check.cli.output import notify
from paxiom.model_check.cli.replication import Replication
from paxiom.model_check.cli.services import find_service
from paxiom.model_check.model.errors import UserError
from paxiom.model_check.report.exit_codes import SUCCESS
from paxiom.model_check.report.layout import count


def recover(
    service: ServiceName,
    /,
    *,
    data: Path,
    replication: Replication = Replication(),
    options: NodeOptions = NodeOptions(),
) -> int:
    """Force a new single-node cluster after SERVICE has permanently lost its quorum.

    Stop the surviving node, and run this command with the options that the node was started with.
    The command is rejected while a majority is reachable. Writes that were not replicated to this
    node are lost. Recover only one node, and never restart the others.

    Exit codes: 0 done, 2 rejected.

    :param data: The node's data directory.
    """
    if options.name is None:
        raise UserError("specify the surviving node with --name")
    title, instance = find_service(service)
    try:
        config = options.config(options.name, data)
        initial_members = read_initial_members(data) or tuple(config.peers)
        old = replication.cluster(title, instance, initial_members)
        new = replication.cluster(title, instance, (config.node,))
        log_length = asyncio.run(force_new_cluster(old, new, config, notify))
    except (RefusedError, UnsupportedTypeError) as error:
        raise UserError(str(error)) from None
    address = config.peers[config.node]
    entries = count(log_length, "log entry", "log entries")
    notify(f"{config.node} is now a single-node cluster, with {entries}")
    notify(
        f"run it with --peers {config.node}={address}, "
        "and add new nodes with `paxiom cluster member`"
    )
    notify("then list all members in its --peers")
    return SUCCESS
