"""Multi-Paxos: one instance of Paxos per log slot, with a leader that runs phase 1 once.

Sources: Leslie Lamport, "Paxos Made Simple", ACM SIGACT News 32(4), 2001, section 3 (cited as PMS);
Robbert van Renesse and Deniz Altinbuken, "Paxos Made Moderately Complex", ACM Computing Surveys
47(3), 2015 (PMMC), for the details that PMS leaves open.

Every node plays all roles. A *candidate* picks a ballot and runs phase 1 once for all slots:
acceptors promise to ignore lower ballots, and report their last vote in each slot. With a quorum of
promises it becomes the *leader* of its ballot: it re-proposes every command that may have been
decided, fills the gaps with *no-ops*, and from then on runs only phase 2, for several slots at a
time. A command is *decided* (in PMS, *chosen*) once a quorum has voted for it in one ballot. Slots
are decided in any order, and *applied* to the state machine in order.

Why it is safe: each slot is an instance of Paxos (see :mod:`paxiom.impl.paxos`). One promise covers
all slots, and in a slot for which a quorum reports no vote, any command may be proposed, including
a no-op. Two concurrent leaders do no harm, because their ballots differ.

Departures. PMMC's scout and commander processes are replaced by the roles ``Candidate`` and
``Leader``. The same nodes also act as PMMC's replicas: commands go directly to the leader, which
assigns each a slot. An acceptor keeps only its last vote in each slot (PMMC §4.1). It reports these
votes starting at the first slot that the candidate does not know to be decided. A preempted leader
is not notified: it steps down when its own acceptor receives a higher ballot. An idle leader may be
silent, and a node that has missed the decisions of an earlier leader stays behind. So the core is
safe, but only :mod:`paxiom.impl.multi_paxos.catch_up` terminates.

Left out: a policy for starting elections (any of ``leaders`` may campaign at any time); discarding
slots that all nodes have applied; reconfiguration; reads (:mod:`paxiom.impl.multi_paxos.lease`).
"""

from collections.abc import Hashable, Iterable
from dataclasses import dataclass, replace
from enum import Enum
from typing import assert_never

from paxiom.impl.ballots import Ballot, ballot_above
from paxiom.impl.log_protocol import LogProtocol
from paxiom.impl.names import NodeId
from paxiom.impl.protocol import Apply, Effect, Lead, Persist, Send, Step, broadcast
from paxiom.impl.quorum import QuorumSystem

NOOP = None  # a command that changes nothing


@dataclass(frozen=True, slots=True)
class Vote:
    """An acceptor's vote for ``command`` in ``slot`` and ``ballot``."""

    slot: int
    ballot: Ballot
    command: Hashable


Votes = frozenset[Vote]


# --- messages ---------------------------------------------------------------------------------


@dataclass(frozen=True, slots=True)
class Prepare:
    """1a, to acceptors: promise to ignore lower ballots, and report votes from ``first`` on."""

    ballot: Ballot
    first: int


@dataclass(frozen=True, slots=True)
class Promise:
    """1b, acceptor to candidate: a promise, with the last vote in each requested slot."""

    ballot: Ballot
    votes: Votes


@dataclass(frozen=True, slots=True)
class Accept:
    """2a, leader to acceptors: vote for this command, in this slot and ballot."""

    slot: int
    ballot: Ballot
    command: Hashable


@dataclass(frozen=True, slots=True)
class Accepted:
    """2b, acceptor to leader and learners: a vote was cast."""

    vote: Vote


@dataclass(frozen=True, slots=True)
class Decided:
    """Leader to all: a quorum has cast this vote."""

    vote: Vote


Message = Prepare | Promise | Accept | Accepted | Decided


class Timer(Enum):
    """A node's election timeout, and a leader's retransmission timeout."""

    ELECTION = "election"
    RETRANSMIT = "retransmit"


# --- state ------------------------------------------------------------------------------------


@dataclass(frozen=True, slots=True)
class Acceptor:
    """An acceptor's persistent state: one promise for all slots, and its last vote in each."""

    promised: Ballot | None = None
    votes: Votes = frozenset()


@dataclass(frozen=True, slots=True)
class Stable:
    """The state that survives a crash: the acceptor, and the highest ballot this node has used."""

    acceptor: Acceptor = Acceptor()
    used: Ballot | None = None


@dataclass(frozen=True, slots=True)
class Follower:
    """The role of a node that is neither a leader nor a candidate."""


@dataclass(frozen=True, slots=True)
class Candidate:
    """The role of a node that runs phase 1 in ``ballot``, for all slots from ``first`` on."""

    ballot: Ballot
    first: int
    promises: frozenset[tuple[NodeId, Votes]] = frozenset()


@dataclass(frozen=True, slots=True)
class Leader:
    """The leader of ``ballot``, with its undecided (``open``) proposals and ``next`` free slot."""

    ballot: Ballot
    next: int
    open: frozenset[Accept] = frozenset()


@dataclass(frozen=True, slots=True)
class Retired:
    """The role of a node that has lost its disk, and so its promises and votes. It is silent."""


Role = Follower | Candidate | Leader | Retired


@dataclass(frozen=True, slots=True)
class Server:
    """One node. ``received`` holds each acceptor's last known vote in every undecided slot."""

    id: NodeId
    stable: Stable = Stable()
    role: Role = Follower()
    received: frozenset[tuple[NodeId, Vote]] = frozenset()
    decided: Votes = frozenset()
    applied: int = 0

    @property
    def acceptor(self) -> Acceptor:
        """The node's state as an acceptor."""
        return self.stable.acceptor

    @property
    def first_undecided(self) -> int:
        """The first slot whose decision this node does not know."""
        known = {vote.slot for vote in self.decided}
        return next(slot for slot in range(1, len(known) + 2) if slot not in known)


# --- the protocol -----------------------------------------------------------------------------


@dataclass(frozen=True, slots=True, kw_only=True)
class MultiPaxos(LogProtocol[Server, Message]):
    """Multi-Paxos among ``nodes``, of which ``leaders`` (default: all) may lead.

    Every quorum of ``phase1`` must intersect every quorum of ``phase2``; ``majority(nodes)`` for
    both is the classical choice. A leader pipelines new commands in at most ``window`` slots at a
    time. Acceptors send their votes to the leader and to the ``learners``; without learners, the
    leader announces decisions to all nodes.
    """

    nodes: tuple[NodeId, ...]
    phase1: QuorumSystem
    phase2: QuorumSystem
    leaders: tuple[NodeId, ...] = ()
    learners: tuple[NodeId, ...] = ()
    window: int = 2

    # Rules: phase 1.

    def next_ballot(self, server: Server) -> Ballot:
        """Pick the node's lowest ballot above any that it has used or promised (PMS §2.2, §2.5)."""
        return ballot_above(server.id, (server.stable.used, server.acceptor.promised))

    def first_slot_to_prepare(self, server: Server) -> int:
        """Prepare all slots from the first one not known to be decided (PMS §3)."""
        return server.first_undecided

    def may_promise(self, server: Server, ballot: Ballot) -> bool:
        """Promise only a ballot above every one promised before, in any slot (PMS §2.2, 1b)."""
        promised = server.acceptor.promised
        return promised is None or ballot > promised

    def votes_to_report(self, acceptor: Acceptor, first: int) -> Votes:
        """Report the last vote in every slot from ``first`` on (PMS §3; PMMC §4.1)."""
        return frozenset(vote for vote in acceptor.votes if vote.slot >= first)

    def is_current_promise(self, candidate: Candidate, promise: Promise) -> bool:
        """Count only promises for the current ballot (PMS §2.2, phase 2a)."""
        return promise.ballot == candidate.ballot

    def votes_in_slot(self, candidate: Candidate, slot: int) -> Votes:
        """Choose a slot's command only from the votes reported for that slot (PMS §3)."""
        return frozenset(v for _, votes in candidate.promises for v in votes if v.slot == slot)

    def command_to_propose(self, votes: Votes) -> Hashable:
        """Propose the command of the highest-ballot vote, or else a no-op (PMS §2.2, P2c; §3)."""
        return max(votes, key=lambda vote: vote.ballot).command if votes else NOOP

    def slots_to_fill(self, server: Server, candidate: Candidate) -> set[int]:
        """Propose in all undecided slots up to the last one in use, gaps included (PMS §3).

        A slot is in use if it has votes or a decision: a decision may have arrived during phase 1,
        for a slot whose votes were not reported.
        """
        voted = {vote.slot for _, votes in candidate.promises for vote in votes}
        decided = {vote.slot for vote in server.decided}
        return set(range(candidate.first, max({0, *voted, *decided}) + 1)) - decided

    # Rules: phase 2.

    def next_slot(self, leader: Leader) -> int:
        """Never reuse a slot within a ballot (PMMC §3: one commander per slot)."""
        return leader.next + 1

    def may_propose(self, server: Server, slot: int) -> bool:
        """Propose at most ``window`` slots ahead of the first undecided (PMS §3; PMMC: WINDOW)."""
        return slot < server.first_undecided + self.window

    def may_vote(self, acceptor: Acceptor, ballot: Ballot) -> bool:
        """Vote unless a higher ballot was promised (PMS §2.2, phase 2b, P1a)."""
        return acceptor.promised is None or ballot >= acceptor.promised

    def promise_after_vote(self, acceptor: Acceptor, ballot: Ballot) -> Ballot | None:
        """A vote is also a promise, for all slots, as in :class:`paxiom.impl.paxos.Paxos`."""
        return ballot

    def votes_to_keep(self, acceptor: Acceptor, vote: Vote) -> Votes:
        """Keep the last vote in every slot (PMMC §4.1)."""
        return frozenset(old for old in acceptor.votes if old.slot != vote.slot) | {vote}

    def is_chosen(self, received: frozenset[tuple[NodeId, Vote]], vote: Vote) -> bool:
        """A command is decided once a quorum has voted for it in one slot and ballot (PMS §2.2)."""
        return self.phase2.is_quorum({node for node, cast in received if cast == vote})

    def may_apply(self, server: Server, slot: int) -> bool:
        """Apply decisions in the order of their slots (PMS §3; PMMC §2)."""
        return slot == server.applied + 1

    # Rules: roles and stable storage.

    def steps_down(self, server: Server, ballot: Ballot) -> bool:
        """Step down on a higher ballot (PMMC §3: preempted)."""
        return isinstance(server.role, Candidate | Leader) and ballot > server.role.ballot

    def persist(self, before: Stable, after: Stable) -> tuple[Persist, ...]:
        """Before sending, persist the promise, the votes and the highest ballot used (PMS §2.5)."""
        return (Persist(after),) if after != before else ()

    def after_disk_loss(self, node: NodeId) -> Server:
        """A node that has lost its promises and votes must not participate, as in Paxos."""
        return Server(node, role=Retired())

    # Events.

    def start(self, node: NodeId) -> Step[Server]:
        """Boot, and persist the empty state, so that a missing record indicates a lost disk."""
        return Step(Server(node), (Persist(Stable()),))

    def recover(self, node: NodeId, record: Hashable) -> Step[Server]:
        """Restart from the persisted state; decisions will be learned again."""
        if isinstance(record, Stable):
            return Step(Server(node, record))
        return Step(self.after_disk_loss(node))

    def timers(self, state: Server) -> Iterable[Hashable]:
        """A leader may retransmit, and any other eligible node may campaign, at any time."""
        match state.role:
            case Leader():
                return (Timer.RETRANSMIT,)
            case Follower() | Candidate():
                may_lead = not self.leaders or state.id in self.leaders
                return (Timer.ELECTION,) if may_lead else ()
            case Retired():
                return ()
        assert_never(state.role)

    def fire(self, state: Server, timer: Hashable) -> Step[Server]:
        """Start phase 1, or retransmit."""
        if timer is Timer.RETRANSMIT:
            return Step(state, self.retransmissions(state))
        return self.finish_step(state, self.prepare(state))

    def request(self, state: Server, command: Hashable) -> Step[Server] | None:
        """Leader: propose a client's command in the next slot. Other nodes ignore the command."""
        leader = state.role
        if not isinstance(leader, Leader) or not self.may_propose(state, leader.next):
            return None
        accept = Accept(leader.next, leader.ballot, command)
        next_slot = self.next_slot(leader)
        leader = replace(leader, next=next_slot, open=leader.open | {accept})
        return Step(replace(state, role=leader), broadcast(self.nodes, accept))

    def leader_hint(self, server: Server) -> NodeId | None:
        """Return the presumed leader, for redirects: the owner of the highest ballot promised."""
        promised = server.acceptor.promised
        return promised.proposer if promised else None

    def receive(self, state: Server, source: NodeId, message: Message) -> Step[Server] | None:
        """Handle a message, unless the disk was lost."""
        if isinstance(state.role, Retired):
            return None
        step = self.dispatch(state, source, message)
        return step and self.finish_step(state, step)

    def dispatch(self, server: Server, source: NodeId, message: Message) -> Step[Server] | None:
        """Call the handler of a message."""
        match message:
            case Prepare():
                return self.on_prepare(server, source, message)
            case Promise():
                return self.on_promise(server, source, message)
            case Accept():
                return self.on_accept(server, message)
            case Accepted(vote):
                return self.on_accepted(server, source, vote)
            case Decided(vote):
                return self.learn(server, vote)
        assert_never(message)

    def finish_step(self, before: Server, step: Step[Server]) -> Step[Server]:
        """Add the step's Persist effect, and apply newly decided commands."""
        after, apply = self.apply_decided(step.state)
        durable = self.persist(before.stable, after.stable)
        return Step(after, (*durable, *step.effects, *apply))

    def apply_decided(self, server: Server) -> tuple[Server, tuple[Effect, ...]]:
        """Apply decided commands to the state machine, in order."""
        effects: list[Effect] = []
        for vote in sorted(server.decided, key=lambda vote: vote.slot):
            if vote.slot > server.applied and self.may_apply(server, vote.slot):
                server = replace(server, applied=vote.slot)
                effects.append(Apply(vote.slot, vote.command, vote.ballot.round))
        return server, tuple(effects)

    # Phase 1: becoming leader.

    def prepare(self, server: Server) -> Step[Server]:
        """Phase 1a: pick a ballot, and ask every acceptor for its promise for all slots."""
        ballot = self.next_ballot(server)
        first = self.first_slot_to_prepare(server)
        stable = replace(server.stable, used=ballot)
        server = replace(server, stable=stable, role=Candidate(ballot, first))
        return Step(server, broadcast(self.nodes, Prepare(ballot, first)))

    def on_prepare(self, server: Server, source: NodeId, prepare: Prepare) -> Step[Server] | None:
        """Phase 1b: promise, and report the last votes cast."""
        if not self.may_promise(server, prepare.ballot):
            return None
        votes = self.votes_to_report(server.acceptor, prepare.first)
        server = self.with_acceptor(server, replace(server.acceptor, promised=prepare.ballot))
        return Step(server, broadcast([source], Promise(prepare.ballot, votes)))

    def on_promise(self, server: Server, source: NodeId, promise: Promise) -> Step[Server] | None:
        """Become leader with a quorum of promises."""
        candidate = server.role
        if not isinstance(candidate, Candidate) or not self.is_current_promise(candidate, promise):
            return None
        candidate = replace(candidate, promises=candidate.promises | {(source, promise.votes)})
        if not self.phase1.is_quorum({node for node, _ in candidate.promises}):
            return Step(replace(server, role=candidate))
        return self.become_leader(server, candidate)

    def become_leader(self, server: Server, candidate: Candidate) -> Step[Server]:
        """Phase 2a: re-propose commands that may have been decided, and fill the gaps (PMS §3)."""
        accepts = tuple(
            Accept(
                slot, candidate.ballot, self.command_to_propose(self.votes_in_slot(candidate, slot))
            )
            for slot in sorted(self.slots_to_fill(server, candidate))
        )
        used = {vote.slot for vote in server.decided} | {accept.slot for accept in accepts}
        last = max(used, default=server.first_undecided - 1)
        leader = Leader(candidate.ballot, last + 1, frozenset(accepts))
        sends = [send for accept in accepts for send in broadcast(self.nodes, accept)]
        return Step(replace(server, role=leader), (Lead(candidate.ballot.round), *sends))

    # Phase 2: deciding.

    def retransmissions(self, server: Server) -> tuple[Send, ...]:
        """Resend the undecided proposals, and the decisions of this ballot."""
        leader = server.role
        assert isinstance(leader, Leader), f"{server.id} does not lead"
        decisions = [vote for vote in server.decided if vote.ballot == leader.ballot]
        announced = [] if self.learners else [Decided(v) for v in sorted(decisions, key=_slot)]
        messages = [*sorted(leader.open, key=_slot), *announced]
        return tuple(send for message in messages for send in broadcast(self.nodes, message))

    def on_accept(self, server: Server, accept: Accept) -> Step[Server] | None:
        """Phase 2b: vote, and inform the leader and the learners."""
        acceptor = server.acceptor
        if not self.may_vote(acceptor, accept.ballot):
            return None
        vote = Vote(accept.slot, accept.ballot, accept.command)
        promised = self.promise_after_vote(acceptor, accept.ballot)
        server = self.with_acceptor(server, Acceptor(promised, self.votes_to_keep(acceptor, vote)))
        receivers = dict.fromkeys((accept.ballot.proposer, *self.learners))
        return Step(server, broadcast(receivers, Accepted(vote)))

    def with_acceptor(self, server: Server, acceptor: Acceptor) -> Server:
        """Update the acceptor of ``server``, and step down if it has promised a higher ballot."""
        promised = acceptor.promised
        role = Follower() if promised and self.steps_down(server, promised) else server.role
        return replace(server, stable=replace(server.stable, acceptor=acceptor), role=role)

    def on_accepted(self, server: Server, source: NodeId, vote: Vote) -> Step[Server] | None:
        """Record an acceptor's vote, and learn the decision if a quorum agrees (PMS §2.3)."""
        if any(known.slot == vote.slot for known in server.decided):
            return None
        old = {(n, cast) for n, cast in server.received if n == source and cast.slot == vote.slot}
        if any(cast.ballot >= vote.ballot for _, cast in old):
            return None
        server = replace(server, received=server.received - old | {(source, vote)})
        return self.learn(server, vote) if self.is_chosen(server.received, vote) else Step(server)

    def learn(self, server: Server, vote: Vote) -> Step[Server] | None:
        """Record a decision, and announce it if this node is the leader that proposed it."""
        if any(known.slot == vote.slot for known in server.decided):
            return None
        received = frozenset((n, cast) for n, cast in server.received if cast.slot != vote.slot)
        server = replace(server, received=received, decided=server.decided | {vote})
        leader = server.role
        if not isinstance(leader, Leader):
            return Step(server)
        still_open = frozenset(accept for accept in leader.open if accept.slot != vote.slot)
        server = replace(server, role=replace(leader, open=still_open))
        announces = leader.ballot == vote.ballot and not self.learners
        others = self.others(server.id) if announces else ()
        return Step(server, broadcast(others, Decided(vote)))


def _slot(message: Accept | Decided | Vote) -> int:
    return message.vote.slot if isinstance(message, Decided) else message.slot
