"""Each combined variant breaks a guarantee under a schedule that its base class survives.

Both classes get the same schedule. A step that is not possible (a message that was never sent, a
timer that is not set) is skipped, so that each control runs to the end of its script.
"""

from collections.abc import Callable, Collection
from contextlib import suppress
from typing import Any

import pytest
from variants import combined_variants as combined

from paxiom import Delivery, Network, Run, StepError, Violated, protocols
from paxiom.impl.byzantine import hotstuff, pbft, zyzzyva
from paxiom.impl.names import values
from paxiom.impl.requests import Client, Request
from support.helpers.sample_sizes import case

LOG = ["election safety", "leader completeness", "state machine safety"]
READS = ["linearizability"]
PRE = ("RequestPreVote", "PreVote")
VOTES = (*PRE, "RequestVote", "PermittedRequestVote", "RequestVoteResponse")
A, B = values(2)
R1 = Request(Client("c1"), 1)
R2 = Request(Client("c2"), 1)
Nodes = tuple[str, ...]


class Lenient(Run):
    """A run that skips the steps that are not possible."""

    def attempt(self, step: Callable[..., object], *args: object) -> None:
        with suppress(StepError):
            step(*args)

    def send(self, source: str, to: str, message: object) -> None:
        self.attempt(self.deliver, source, to, message)


class Cluster(Lenient):
    """A run of raft-full, in which a string such as "12" stands for the nodes n1 and n2."""

    def __init__(self, protocol: type, properties: list[str], **options: Any) -> None:
        network = Network(delivery=Delivery.ONCE, lossy=True)
        model = protocols.raft_full(protocol=protocol, network=network, terms=3, **options)
        super().__init__(model, bounded=False, properties=properties)

    def flow(self, nodes: str, only: Collection[str] = (), skip: Collection[str] = ()) -> None:
        """Deliver the messages among these nodes until none is left."""
        group = {f"n{each}" for each in nodes}
        for _ in range(300):
            for each in self.in_flight:
                kind = type(each.message).__name__
                is_wanted = kind not in skip and (not only or kind in only)
                if is_wanted and {each.source, each.to} <= group:
                    before = len(self)
                    self.deliver(each.source, each.to, each.message)
                    if len(self) == before:
                        self.drop(each.source, each.to, each.message)
                    break
            else:
                return
        raise AssertionError("the messages do not end")

    def cut(self, keep: Collection[str] = ()) -> None:
        for each in self.in_flight:
            if type(each.message).__name__ not in keep:
                self.drop(each.source, each.to, each.message)

    def timer(self, node: int | str, name: str = "election") -> None:
        self.attempt(self.fire, f"n{node}", name)

    def elect(self, nodes: str) -> None:
        """The first node campaigns among these nodes."""
        self.timer(nodes[0])
        self.flow(nodes, VOTES)

    def beat(self, nodes: str) -> None:
        self.timer(nodes[0], "heartbeat")
        self.flow(nodes)

    def ask(self, node: int, text: str) -> None:
        command = next(each for each in self.model.commands if text in repr(each))
        self.attempt(self.request, f"n{node}", command)

    def change(self, node: int, **fields: str) -> None:
        wanted = {"add": "", "remove": "", "learners": ""} | fields
        command = next(
            each
            for each in self.model.commands
            if type(each).__name__ == "ConfChange"
            and all(getattr(each, k) == {f"n{x}" for x in v} for k, v in wanted.items())
        )
        self.attempt(self.request, f"n{node}", command)


def snapshot_releases_reads(cls: Any) -> None:
    run = Cluster(cls, READS, nodes=3, add=0, writers=1, readers=1)
    run.elect("12")
    run.flow("12")
    run.timer(1, "snapshot")
    run.ask(1, "Write")
    run.flow("12")  # the write completes, after the snapshot
    run.cut()
    run.timer(1, "heartbeat")
    run.flow("13", ["InstallSnapshot"])  # the offer tells n3 who leads
    run.ask(3, "Read")
    run.flow("13", skip=["ReadIndex"])
    run.flow("123")


def obeys_old_timeout_now(cls: Any) -> None:
    run = Cluster(cls, READS, nodes=3, add=0, writers=1, readers=2, leases=True)
    late = ["TimeoutNow"]
    run.elect("12")
    run.flow("123")
    run.ask(1, "TransferLeadership")
    run.flow("12", skip=late)
    run.cut(keep=late)
    run.timer(1)  # the transfer times out, and n1 steps down
    run.elect("13")
    run.flow("123", skip=late)
    run.ask(1, "c2")
    run.flow("13")  # n1 holds a lease in term 2
    run.cut(keep=late)
    run.flow("12", late)
    run.flow("23")
    run.ask(2, "Write")
    run.flow("23")
    run.ask(1, "c3")


def keeps_pre_vote_running(cls: Any) -> None:
    run = Cluster(cls, READS, nodes=3, add=0, writers=1, readers=2, leases=True)
    run.elect("12")
    run.flow("123")
    run.timer(3)
    run.cut()
    run.timer(2)
    run.flow("23", ["RequestPreVote"])  # the pre-vote of n3 is delayed
    run.ask(1, "c2")
    run.flow("12")  # n2 grants a lease
    run.flow("23")
    run.ask(2, "Write")
    run.flow("23")
    run.ask(1, "c3")


def snapshot_lists_learners_as_voters(cls: Any) -> None:
    run = Cluster(cls, LOG, nodes=3, spare=2, add=2, learners=True, writers=1)
    run.elect("12")
    run.flow("123")
    run.change(1, learners="45")
    run.flow("123")
    run.cut()
    run.timer(1, "snapshot")
    run.beat("14")  # n4 installs the snapshot
    run.cut()
    run.ask(1, "Write")
    run.flow("12")
    run.cut()
    run.timer(3)
    run.cut()
    run.elect("435")


def skips_round_for_single_voter(cls: Any) -> None:
    run = Cluster(cls, READS, nodes=2, add=0, remove=1, writers=1, readers=1)
    run.elect("12")
    run.flow("12")
    run.change(1, remove="1")
    run.flow("12", ["AppendEntries"])
    run.cut()
    run.elect("2")
    run.ask(2, "Write")
    run.cut()
    run.ask(1, "Read")


def promotes_learners_at_once(cls: Any) -> None:
    run = Cluster(cls, LOG, nodes=3, spare=2, add=2, learners=True)
    run.elect("12")
    run.flow("123")
    run.change(1, learners="45")
    run.flow("12345")
    run.change(1, add="45")
    run.flow("145")
    run.cut()
    run.timer(3)
    run.cut()
    run.elect("23")


def commit(
    run: Lenient, view: int, request: Request, byzantine: str, correct: Nodes, at: Nodes
) -> None:
    """PBFT: all of ``correct`` prepare slot 1, and those in ``at`` commit it."""
    primary = run.model.nodes[view]
    for kind, receivers in (pbft.Prepare, correct), (pbft.Commit, at):
        for to in receivers:
            for source in (*correct, byzantine):
                if source != to and (kind is pbft.Commit or source != primary):
                    run.send(source, to, kind(view, 1, request))


def enters_view_without_checkpoint(cls: Any) -> None:
    run = Lenient(protocols.pbft(protocol=cls, interval=1, slots=2))
    run.corrupt("n4")
    run.request("n1", R1)
    run.deliver("n1", "n3", pbft.PrePrepare)
    commit(run, 0, R1, "n4", ("n1", "n3"), ("n1", "n3"))
    for source in "n3", "n4":
        run.deliver(source, "n1", pbft.Checkpoint(1, (R1,)))  # stable at n1 alone
    run.fire("n1")
    run.fire("n2")
    run.deliver("n1", "n2", pbft.ViewChange)
    run.deliver("n4", "n2", pbft.ViewChange(1, pbft.Stable(), frozenset()))
    run.deliver("n2", "n2", pbft.Propose(1, R2))
    run.deliver("n2", "n3", pbft.NewView)
    run.deliver("n2", "n3", pbft.PrePrepare)
    commit(run, 1, R2, "n4", ("n2", "n3"), ("n2",))


def counts_votes_of_earlier_views(cls: Any) -> None:
    run = Lenient(protocols.pbft(protocol=cls))
    run.corrupt("n2")
    run.request("n1", R1)
    for node in "n3", "n4":
        run.deliver("n1", node, pbft.PrePrepare)
        run.deliver(node, "n1", pbft.Prepare)  # prepared at n1 alone
    for node in "n3", "n4":
        run.fire(node)
        run.deliver(node, "n2", pbft.ViewChange)
    empty = pbft.ViewChange(1, pbft.Stable(), frozenset())
    reports = frozenset((node, empty) for node in run.model.nodes[1:])
    for node, request in ("n1", R2), ("n3", R1), ("n4", R2):
        run.deliver("n2", node, pbft.NewView(1, reports, frozenset()))
        run.deliver("n2", node, pbft.PrePrepare(1, 1, request))
    run.send("n4", "n3", pbft.Prepare(0, 1, R1))
    run.send("n1", "n3", pbft.Commit(0, 1, R1))
    run.send("n2", "n3", pbft.Commit(1, 1, R1))
    commit(run, 1, R2, "n2", ("n1", "n4"), ("n4",))


def lock_stays_on_its_branch(cls: Any) -> None:
    run = Lenient(protocols.hotstuff(protocol=cls, views=3))
    run.corrupt("n1")

    def view(block: hotstuff.Block, *receivers: str) -> None:
        """Send the proposal and then each certificate to its group, and collect the votes."""
        for node in "n2", "n3", "n4":
            while run.nodes[node].view < block.view:
                run.fire(node)
        message: object = hotstuff.Proposal(block)
        for phase, group in zip(list(hotstuff.Phase)[1:], receivers, strict=False):
            for node in (f"n{each}" for each in group):
                run.send("n1", node, message)
                if phase is not hotstuff.Phase.DECIDE:
                    run.send(node, "n1", hotstuff.Vote(phase, block))
            message = hotstuff.Certificate(hotstuff.Vote(phase, block))

    one = hotstuff.Block(1, A, hotstuff.GENESIS)
    view(one, "23", "23", "3")
    view(hotstuff.Block(2, A, hotstuff.GENESIS), "24", "23", "23", "2")
    view(hotstuff.Block(3, A, one), "34", "34", "34", "4")


def matches_orders_by_view(cls: Any) -> None:
    run = Lenient(protocols.zyzzyva(protocol=cls, views=3))
    run.corrupt("n3")
    run.request("n1", A)
    for node in "n2", "n4":
        run.deliver("n1", node, zyzzyva.OrderRequest(0, A))  # completes on the fast path
    for node in "n1", "n2", "n4":
        run.fire(node)
    for source in "n1", "n4":
        run.deliver(source, "n2", zyzzyva.ViewChange)  # n2 alone executes it again in view 1
    for node in "n2", "n4":
        run.fire(node)
    for node, other in ("n2", "n4"), ("n4", "n2"):
        run.deliver(other, node, zyzzyva.ViewChange, view=2)
        run.deliver("n3", node, zyzzyva.ViewChange(2))
        run.send("n3", node, zyzzyva.OrderRequest(2, B))
    for node, other in ("n2", "n4"), ("n4", "n2"):
        for source in other, "n3":
            run.send(source, node, zyzzyva.SpecResponse(2, B))


SCRIPTS: dict[type, Callable[[type], None]] = {
    combined.SnapshotReleasesReads: snapshot_releases_reads,
    combined.ObeysOldTimeoutNow: obeys_old_timeout_now,
    combined.KeepsPreVoteRunning: keeps_pre_vote_running,
    combined.SnapshotListsLearnersAsVoters: snapshot_lists_learners_as_voters,
    combined.SkipsRoundForSingleVoter: skips_round_for_single_voter,
    combined.PromotesLearnersAtOnce: promotes_learners_at_once,
    combined.EntersViewWithoutCheckpoint: enters_view_without_checkpoint,
    combined.CountsVotesOfEarlierViews: counts_votes_of_earlier_views,
    combined.LockStaysOnItsBranch: lock_stays_on_its_branch,
    combined.MatchesOrdersByView: matches_orders_by_view,
}


@pytest.mark.thorough
@pytest.mark.parametrize(
    "variant", [case(x, is_slow=x is combined.LockStaysOnItsBranch) for x in combined.MODEL_OF]
)
def test_a_variant_does_harm_where_its_base_class_does_none(variant: type) -> None:
    script = SCRIPTS[variant]

    script(variant.__mro__[1])
    with pytest.raises(Violated):
        script(variant)
