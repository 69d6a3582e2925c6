"""The parts of a Byzantine protocol's messages that stand for the signatures of other nodes.

This is all that limits the fuzzer, so no rule of a receiver belongs here.
"""

from collections.abc import Callable, Hashable

from paxiom.impl.byzantine import hotstuff, zyzzyva
from paxiom.impl.byzantine.pbft import Pbft
from paxiom.impl.byzantine.pbft import core as pbft
from paxiom.impl.names import NodeId
from paxiom.impl.requests import Request

Signers = Callable[[Hashable], set[NodeId]]  # the nodes whose signature on a message exists


def is_genuine(protocol: object, part: Hashable, signers: Signers) -> bool:
    """Whether the signatures exist that ``part`` stands for, not counting the parts inside it."""
    match protocol:
        case Pbft():
            return _in_pbft(protocol, part, signers)
        case hotstuff.HotStuff():
            return _in_hotstuff(protocol, part, signers)
        case zyzzyva.Zyzzyva():
            return _in_zyzzyva(protocol, part, signers)
    return True


def _in_pbft(protocol: Pbft, part: Hashable, signers: Signers) -> bool:
    match part:
        case Request():
            return part in protocol.initial_requests
        case (node, pbft.ViewChange() as report):
            return node in signers(report)
        case pbft.Prepared(view, slot, request, complete=True):
            # A correct backup prepares only what the primary has signed.
            backups = signers(pbft.Prepare(view, slot, request))
            return protocol.quorum.is_quorum(backups | {protocol.primary(view)})
        case pbft.Committed(view, slot, request, complete=True):
            return protocol.quorum.is_quorum(signers(pbft.Commit(view, slot, request)))
        case pbft.Stable(slot, state, complete=True) if slot:
            return protocol.quorum.is_quorum(signers(pbft.Checkpoint(slot, state)))
    return True


def _in_hotstuff(protocol: hotstuff.HotStuff, part: Hashable, signers: Signers) -> bool:
    match part:
        case hotstuff.Block(parent=hotstuff.Block() as block) | hotstuff.NewView(prepared=block):
            voters = signers(hotstuff.Vote(hotstuff.Phase.PREPARE, block))
            return block == hotstuff.GENESIS or protocol.quorum.is_quorum(voters)
        case hotstuff.Certificate(vote):
            return protocol.quorum.is_quorum(signers(vote))
    return True


def _in_zyzzyva(protocol: zyzzyva.Zyzzyva, part: Hashable, signers: Signers) -> bool:
    match part:
        case zyzzyva.Certificate(view, request):
            return protocol.quorum.is_quorum(signers(zyzzyva.SpecResponse(view, request)))
        case zyzzyva.ViewChange(order=zyzzyva.OrderRequest() as order):
            return protocol.primary(order.view) in signers(order)
    return True
