"""Scripted views of HotStuff among four replicas, of which n4 is Byzantine."""

from collections.abc import Callable, Iterable
from typing import cast

from paxiom.impl.byzantine.hotstuff import Block, HotStuff, Message, Timer
from paxiom.impl.names import NodeId, node_ids, values
from paxiom.impl.protocol import Apply
from paxiom.impl.quorum import byzantine
from support.cluster.scripted_cluster import Cluster, Packet

N1, N2, N3, N4 = NODES = node_ids(4)
A, B = COMMANDS = values(2)


def applied_blocks(
    kind: type[HotStuff],
    attack: Callable[[int], Iterable[Message]] = lambda _: (),
    leaders: tuple[NodeId, ...] = (N1, N2, N3),
) -> list[Block]:
    """Return the blocks that n1 applies in views 2 to 13, in which no message is lost or late.

    Each view starts with the messages ``attack(view)``, which n4 sends to all.
    """
    quorum = byzantine(NODES).first
    # n4 leads view 1 and is silent, so that the cluster waits for the script.
    protocol = kind(nodes=NODES, quorum=quorum, leaders=(N4, *leaders * 13), commands=COMMANDS)
    cluster = Cluster(protocol, byzantine=(N4,))
    view = 1
    with cluster.delaying(lambda packet: cluster.nodes[packet.source].view > view) as early:
        while view < 13:
            for node, replica in cluster.nodes.items():
                if replica.view == view:
                    cluster.fire(node, Timer.NEXT_VIEW)
            view += 1
            packets = [Packet(N4, to, each) for each in attack(view) for to in NODES] + early
            early.clear()
            cluster.deliver(*packets)
    effects = (effect for node, effect in cluster.effects if node == N1)
    return [cast("Block", each.entry) for each in effects if isinstance(each, Apply)]
