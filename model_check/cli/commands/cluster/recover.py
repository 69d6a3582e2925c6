"""The command ``paxiom cluster recover``."""

import asyncio
from dataclasses import replace
from pathlib import Path

from paxiom.impl.runtime.deploy.force_new_cluster import force_new_cluster
from paxiom.impl.runtime.disk.data_dir import RefusedError, founders_of
from paxiom.impl.runtime.encoding.codec import UnsupportedTypeError
from paxiom.model_check.cli.commands.cluster.start import OneNode, ServiceName
from paxiom.model_check.cli.exit_codes import SUCCESS
from paxiom.model_check.cli.output import notify
from paxiom.model_check.cli.replication import Replication
from paxiom.model_check.model.model import UserError
from paxiom.model_check.targets.services import find_service


def recover(
    service: ServiceName,
    /,
    *,
    data: Path,
    how: Replication = Replication(),
    one: OneNode = OneNode(),
) -> int:
    """Force a new single-node cluster after SERVICE has permanently lost its quorum.

    Stop the surviving node, and pass the options that it was started with. The command is rejected
    while a majority is reachable. Writes that only the lost nodes stored are lost, and those nodes
    must never be restarted.

    Exit codes: 0 done, 2 rejected.

    :param data: The node's data directory.
    """
    if one.name is None:
        raise UserError("name the surviving node with --name")
    title, made = find_service(service)
    try:
        config = one.config(one.name, data)
        first = founders_of(data) or tuple(config.peers)
        old = how.cluster(title, made, first)
        new = replace(how, witness="").cluster(title, made, (config.node,))
        end = asyncio.run(force_new_cluster(old, new, config, notify))
    except (RefusedError, UnsupportedTypeError) as error:
        raise UserError(str(error)) from None
    address = config.peers[config.node]
    notify(f"{config.node} is now a single-node cluster, with {end} log entries")
    notify(
        f"run it with --peers {config.node}={address}, and add new nodes with paxiom cluster member"
    )
    return SUCCESS
