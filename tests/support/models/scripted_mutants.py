"""Counterexamples that are scripted, because no search gets deep enough to find them."""

from collections.abc import Callable
from itertools import permutations

from paxiom import Run


def count_an_old_ack(run: Run) -> None:
    """n1 leads views 0 and 5. It takes n2's PrepareOk for one request as one for another."""
    run.request("n1", "c1#1")
    run.deliver("n1", "n2", "Prepare")

    for _ in range(5):
        run.fire("n3")
    without_the_request = ("n3", "n4", "n5")
    for source, to in permutations(without_the_request, 2):
        run.deliver(source, to, "StartViewChange", view=5)
    for source in without_the_request:
        run.deliver(source, "n1", "DoViewChange")

    run.request("n1", "c2#1")
    run.deliver("n1", "n3", "StartView")
    run.deliver("n1", "n3", "Prepare", view=5)
    run.deliver("n3", "n1", "PrepareOk")
    run.deliver("n2", "n1", "PrepareOk", view=0)


def unlock_with_an_old_certificate(run: Run) -> None:
    """View 1 only prepares a block, view 2 decides another, and view 3 builds on the first."""
    voters = "n2", "n3"

    def certify(block: str, *phases: str) -> str:
        """n1 proposes a block, and collects the votes of some phases. Return its certificate."""
        message = f"Proposal({block})"
        for phase in phases:
            vote = f"Vote(phase={phase}, block={block})"
            for node in voters:
                run.deliver("n1", node, message)
                run.deliver(node, "n1", vote)
            message = f"Certificate({vote})"
        return message

    run.corrupt("n1")
    certify("b1(a)", "PREPARE")
    run.fire("n2")
    run.fire("n3")
    run.deliver("n1", "n2", certify("b2(a)", "PREPARE", "PRE_COMMIT", "COMMIT"))
    run.fire("n2")
    run.fire("n3")
    run.deliver("n1", "n3", certify("b1(a)<-b3(a)", "PREPARE", "PRE_COMMIT", "COMMIT"))


def obey_an_old_timeout_now(run: Run) -> None:
    """n1 leads terms 1 and 2. Its TimeoutNow of term 1 elects n2 during its lease of term 2."""

    def elect_first(term: int) -> None:
        run.fire("n1", "election")
        run.deliver("n1", "n2", "RequestPreVote", term=term - 1)
        run.deliver("n2", "n1", "PreVote", term=term - 1)
        run.deliver("n1", "n2", "RequestVote", term=term)
        run.deliver("n2", "n1", "RequestVoteResponse", term=term)

    elect_first(term=1)
    run.request("n1", "TransferLeadership")
    run.deliver("n1", "n2", "AppendEntries")
    run.deliver("n2", "n1", "AppendEntriesResponse")
    run.fire("n1", "election")  # the transfer has taken too long, so n1 steps down

    elect_first(term=2)
    run.request("n1", "reader1#1 Read()")
    run.deliver("n1", "n2", "Confirm")
    run.deliver("n2", "n1", "Confirmed")

    run.deliver("n1", "n2", "TimeoutNow")
    run.deliver("n2", "n3", "PermittedRequestVote")
    run.deliver("n3", "n2", "RequestVoteResponse")


SCRIPTED: dict[str, Callable[[Run], None]] = {
    "vr.CountsOldAcks": count_an_old_ack,
    "hotstuff.UnlocksForAnyCertificate": unlock_with_an_old_certificate,
    "raft-leases.ObeysOldTimeoutNow": obey_an_old_timeout_now,
}
