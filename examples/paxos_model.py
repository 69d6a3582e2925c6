"""A model of Paxos: the protocol, what it must guarantee, and the limits of the search.

    paxiom check examples/paxos_model.py

The parameters of ``model`` are the options of that command, as in --crashes 2.
"""

from paxiom import (
    Bound,
    ConsensusMonitor,
    Delivery,
    Faults,
    Model,
    Network,
    Requests,
    majority,
    node_ids,
    values,
)
from paxiom.impl.paxos import Paxos, Server
from paxiom.spec.properties.consensus import agreement, integrity, some_decision, validity


def model(protocol: type[Paxos] = Paxos, nodes: int = 3, crashes: int = 1) -> Model:
    """Two proposers compete, each with one ballot.

    Args:
        protocol: Paxos, or the subclass that is given with --mutant.
        nodes: Number of nodes, all of which are acceptors.
        crashes: Maximum number of crashes, after each of which the node may restart.
    """
    names = node_ids(nodes)
    commands = values(2)

    def is_in_first_round(server: Server) -> bool:
        return server.used is None or server.used.round == 1

    return Model(
        protocol=protocol(nodes=names, phase1=majority(names), phase2=majority(names)),
        properties=(agreement, validity, integrity, some_decision),
        monitor=ConsensusMonitor(),  # records the proposals and decisions that the properties read
        requests=Requests(nodes=names[:2], commands=commands),
        network=Network(delivery=Delivery.DUPLICATING),  # or else integrity has little to check
        faults=Faults(crashes=crashes),
        bounds=(Bound("rounds <= 1", is_in_first_round),),  # or else proposers retry forever
        symmetry=(commands,),
    )
