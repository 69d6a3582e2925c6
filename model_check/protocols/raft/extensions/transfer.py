"""Raft whose leaders may be asked to hand over, in a bounded environment."""

from dataclasses import replace

from paxiom.impl.raft import Timer
from paxiom.impl.raft.transfer import TransferLeadership, TransferRaft, TransferServer
from paxiom.model_check.model.model import Bound, Faults, Model, Network, Requests, after_gst
from paxiom.model_check.protocols.raft.extensions.pre_vote import only_campaign
from paxiom.model_check.protocols.raft.model import raft, replica, with_more
from paxiom.spec.properties import raft as spec
from paxiom.spec.property import Down


def transferring(server: TransferServer) -> spec.Transferring | Down:
    """Return the part of a server that properties observe."""
    more = {"name": server.id, "leaving": server.leaving, "transferee": server.transferee}
    return with_more(replica(server), spec.Transferring, **more)


def raft_transfer(
    *,
    protocol: type[TransferRaft] = TransferRaft,
    nodes: int = 3,
    terms: int = 2,
    max_log: int = 1,
    value_count: int = 1,
    requests: int = 1,
    noop: bool = True,
    network: Network = Network(lossy=True, capacity=1),
    faults: Faults = Faults(),
    liveness: bool = False,
    refinement: bool = False,
) -> Model:
    """Raft whose leaders hand over when they are asked to.

    With ``calm``, check also that this takes no timeout once the network is calm: until then, only
    one server leads, and it is not asked. Otherwise it is like raft.
    """
    plain = raft(
        protocol=protocol,
        nodes=nodes,
        terms=terms,
        max_log=max_log,
        value_count=value_count,
        requests=requests,
        noop=noop,
        network=network,
        faults=faults,
        refinement=refinement,
    )
    commands = (*(plain.requests.commands if plain.requests else ()), TransferLeadership())
    asked = Requests(nodes=plain.nodes, commands=commands, per_node=requests)
    model = replace(plain, name="raft-transfer", requests=asked)
    if refinement:
        return model
    properties = (*model.properties, spec.transferee_has_the_log)
    model = replace(model, properties=properties, observe=transferring)
    if not liveness:
        return model
    stays = Bound("nobody is to leave at first", lambda server: not server.leaving)
    return after_gst(
        replace(model, bounds=(*model.bounds, only_campaign(model.nodes[0]), stays), symmetry=()),
        spec.transfer_completes,
        election_timers=(Timer.ELECTION,),
        bounds=model.bounds,
        empty_at_gst=True,
    )
