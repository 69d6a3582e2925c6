"""The command ``paxiom cluster recover``."""

import asyncio
from dataclasses import replace
from pathlib import Path

from paxiom.impl.runtime.deploy.force_new_cluster import force_new_cluster
from paxiom.impl.runtime.disk.data_dir import RefusedError, founders_of
from paxiom.impl.runtime.encoding.codec import UnsupportedTypeError
from paxiom.model_check.cli.commands.cluster.start import OneNode, ServiceName
from paxiom.model_check.cli.exit_codes import SUCCESS
from paxiom.model_check.cli.output import say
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
    """Let one node go on alone, when most nodes of SERVICE are lost for good.

    The options are those of paxiom cluster start for this node, which must not run. This is refused while a
    majority answers. What only the lost nodes had stored is gone, and they must never come back.

    Exit codes: 0 done, 2 refused.

    :param data: The folder of the node.
    """
    if one.name is None:
        raise UserError("say which node is to go on: add --name")
    title, made = find_service(service)
    try:
        config = one.config(one.name, data)
        first = founders_of(data) or tuple(config.peers)
        old = how.cluster(title, made, first)
        new = replace(how, witness="").cluster(title, made, (config.node,))
        end = asyncio.run(force_new_cluster(old, new, config, say))
    except (RefusedError, UnsupportedTypeError) as error:
        raise UserError(str(error)) from None
    address = config.peers[config.node]
    say(f"{config.node} goes on alone, with {end} entries of the log")
    say(
        f"run it with --peers {config.node}={address}, and add new nodes with paxiom cluster member"
    )
    return SUCCESS
