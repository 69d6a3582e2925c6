"""The command ``paxiom cluster recover``."""

import asyncio
import shlex
from pathlib import Path

from paxiom.impl.names import NodeId
from paxiom.impl.runtime.deploy.force_new_cluster import force_new_cluster
from paxiom.impl.runtime.disk.data_dir import require_identity
from paxiom.model_check.base.errors import UserError
from paxiom.model_check.base.layout import count
from paxiom.model_check.cli.commands.cluster.nodes import (
    ServiceName,
    StartOptions,
    UpgradeOptions,
    user_errors,
)
from paxiom.model_check.cli.output import notify
from paxiom.model_check.cli.replication import Replication
from paxiom.model_check.cli.services import find_service
from paxiom.model_check.report.exit_codes import SUCCESS


def recover(
    service: ServiceName,
    /,
    *,
    data: Path,
    version: UpgradeOptions = UpgradeOptions(),
    replication: Replication = Replication(),
    options: StartOptions = StartOptions(),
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
    with user_errors():
        config = options.config(options.name, data)
        options.require_secure(config.listen)
        new = replication.cluster(title, instance, (config.node,))
        founders = require_identity(data, config.node).initial_members
        old = replication.cluster(title, instance, tuple(map(NodeId, founders)))
        log_length = asyncio.run(force_new_cluster(old, new, config, notify, version.parsed()))
    address = config.peers[config.node]
    entries = count(log_length, "log entry", "log entries")
    notify(f"{config.node} is now a single-node cluster, with {entries}")
    notify(
        f"run it with --peers {shlex.quote(f'{config.node}={address}')}, "
        "and add new nodes with `paxiom cluster member`"
    )
    return SUCCESS
