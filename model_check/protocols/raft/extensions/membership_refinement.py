"""Raft with membership changes refines its spec: what is recorded of each relation.

An entry of the spec is a term and an index, whatever the command; members are the sets of which
majorities are needed.

- ``seen``, ``left``, ``vote``, ``end``: the persisted state; also a vote or acknowledgement that is
  sent before it is persisted.
- ``stood``: a new vote for oneself is persisted, with the end of the log before that.
- ``contains``, ``last_change``, ``members``: a node persists an entry that no log has. Only the
  leader of its term can have created it, even if it crashes before it announces itself.
- ``leader``, ``term_end``, ``elected``, ``deposed``: a node leads, with the votes it has then.
- ``acked``: an acknowledgement is sent, or a leader persists its own entry.
- ``committed``, ``settled``, ``passed``, ``bound``: a node applies an entry beyond what is known to
  be committed. The leader of its term has then committed the next own entry that a quorum has
  acknowledged. Or a leader changes the members, for which it must have committed the last change.
- ``applied``: a node applies an entry.
"""

from collections.abc import Hashable, Iterable, Iterator
from dataclasses import replace
from itertools import combinations, product
from typing import Any

from paxiom.impl.names import NodeId
from paxiom.impl.protocol import Apply, Lead, Persist, Send
from paxiom.impl.raft import AppendEntriesResponse, Entry, RequestVoteResponse, Stable
from paxiom.impl.raft.membership import Configuration, Membership
from paxiom.impl.requests import ConfChange
from paxiom.model_check.model.model import Emitted, MonitorEvent
from paxiom.model_check.protocols.quorums import members as members_of_sets
from paxiom.model_check.protocols.raft.refinement import RaftMappingBase, moved
from paxiom.model_check.refinement.facts import Fact, Facts
from paxiom.model_check.refinement.refinement import Refinement
from paxiom.spec.abstract import raft_membership_protocol as spec
from paxiom.spec.abstract.raft_membership import RaftMembership
from paxiom.spec.properties.raft_members import Voters

Place = tuple[int, int]  # the term and the index of an entry
ORIGIN: Place = (0, 0)


class MembershipMapping(RaftMappingBase):
    """Records the tuples of the spec's relations, for terms and logs up to a bound."""

    def __init__(self, protocol: Membership, terms: int, log: int) -> None:
        self.nodes, self.first = protocol.nodes, protocol.first
        self.terms, self.places = range(terms + 1), places(terms, log)

    def initial(self) -> Facts:
        """Return the initial facts: all nodes are in term 0, with empty logs."""
        begun = (Fact(name, (ORIGIN, ORIGIN)) for name in ("contains", "last_change"))
        first = Fact("members", (ORIGIN, majorities(self.first)))
        ends = (Fact("end", (node, ORIGIN)) for node in self.nodes)
        seen = (Fact("seen", (node, 0)) for node in self.nodes)
        return frozenset((*begun, first, *ends, *seen))

    def record(self, history: Hashable, event: MonitorEvent) -> Facts:
        """Add new facts; a log may also end elsewhere."""
        assert isinstance(history, frozenset)
        assert isinstance(event, Emitted)
        facts, node = history, event.node
        match event.effect:
            case Persist(Stable() as stable):
                return self.stored(facts | moved(node, stable.term), node, stable)
            case Lead(term):
                return self.led(facts, node, term)
            case Apply(index, Entry(term), now):
                facts = self.covered(facts, now, (term, index))
                return facts | {Fact("applied", (node, (term, index)))}
            case Send(to, RequestVoteResponse(term)):
                return facts | moved(node, term) | {Fact("vote", (node, term, to))}
            case Send(_, AppendEntriesResponse(term, _, index)):
                return facts | moved(node, term) | acked(facts, node, (term, index))
            case _:
                return facts

    def stored(self, facts: Facts, node: NodeId, stable: Stable) -> Facts:
        """Persist term, vote and log; an entry that is in no log yet was created by its leader."""
        end = only(facts, "end", node)
        if stable.vote is not None:
            vote = Fact("vote", (node, stable.term, stable.vote))
            if stable.vote == node and vote not in facts:
                facts |= {Fact("stood", (node, stable.term, end))}
            facts |= {vote}
        before = ORIGIN
        for index, entry in enumerate(stable.log, 1):
            place = entry.term, index
            if Fact("contains", (place, place)) not in facts:
                facts = self.created(facts, node, before, place, entry)
            before = place
        # The spec knows already what is in this log. If that is not true, this is no step of it.
        log = [(entry.term, index) for index, entry in enumerate(stable.log, 1)]
        facts |= {Fact("contains", (before, each)) for each in log}
        return facts - {Fact("end", (node, end))} | {Fact("end", (node, before))}

    def created(
        self, facts: Facts, node: NodeId, before: Place, place: Place, entry: Entry
    ) -> Facts:
        """Extend the log of a leader by an entry."""
        term, _ = place
        facts = self.led(facts, node, term)
        last = only(facts, "last_change", before)
        if isinstance(entry.command, Configuration):
            facts = self.committed(facts, term, last)
            facts |= {Fact("members", (place, majorities(entry.command)))}
            last = place
        below = (each for each in related(facts, "contains", before))
        ends = {Fact("term_end", (term, each)) for each in related(facts, "term_end", term)}
        return (facts - ends) | {
            Fact("term_end", (term, place)),
            Fact("last_change", (place, last)),
            Fact("acked", (node, place)),
            *(Fact("contains", (place, each)) for each in (*below, place)),
        }

    def led(self, facts: Facts, node: NodeId, term: int) -> Facts:
        """Elect a leader, unless it leads, with all votes that it has."""
        if Fact("leader", (node, term)) in facts:
            return facts
        end = only(facts, "stood", node, term)
        voters = frozenset(each for each in self.nodes if Fact("vote", (each, term, node)) in facts)
        return facts | {
            Fact("leader", (node, term)),
            Fact("term_end", (term, end)),
            *(Fact("elected", (each, voters)) for each in self.terms if end[0] < each <= term),
            *(Fact("deposed", (each, voters)) for each in self.terms if end[0] <= each < term),
        }

    def covered(self, facts: Facts, term: int, place: Place) -> Facts:
        """Commit an entry, unless what is committed up to ``term`` contains it."""
        known = (each for (each,) in tuples(facts, "committed") if each[0] <= term)
        if any(Fact("contains", (each, place)) in facts for each in known):
            return facts
        after = self.committed(facts, term, place)
        return after if after != facts else self.settled(facts, place)

    def committed(self, facts: Facts, term: int, place: Place) -> Facts:
        """Commit the next own entry of a leader, from ``place`` on, that a quorum has, if any."""
        end = only(facts, "term_end", term)
        needed = only(facts, "members", only(facts, "last_change", end))
        for each in self.places:
            if each[0] == term and each[1] >= place[1] and is_quorum(holders(facts, each), needed):
                return self.settled(facts, each)
        return facts

    def settled(self, facts: Facts, place: Place) -> Facts:
        """Record that an entry is committed, and by whom."""
        below = [each for each in self.places if each < place]
        later = [each for each in self.terms if each > place[0]]
        passed = [(each, term) for each in below for term in later]
        bound = ((node, *each) for node in holders(facts, place) for each in passed)
        return facts | {
            Fact("committed", (place,)),
            *(Fact("settled", (each,)) for each in related(facts, "contains", place)),
            *(Fact("passed", each) for each in passed),
            *(Fact("bound", each) for each in bound),
        }


# --- facts -------------------------------------------------------------------------------------


def acked(facts: Facts, node: NodeId, up_to: Place) -> Facts:
    """Return the facts of a node that stores what the leader of a term has created in it."""
    term, index = up_to
    own = (each for each, same in tuples(facts, "contains") if each == same and each[0] == term)
    return frozenset(Fact("acked", (node, each)) for each in own if each[1] <= index)


def holders(facts: Facts, place: Place) -> frozenset[NodeId]:
    """Return the nodes that have acknowledged an entry."""
    return frozenset(node for node, each in tuples(facts, "acked") if each == place)


def tuples(facts: Facts, relation: str) -> Iterator[tuple[Any, ...]]:
    """Return the tuples of a relation."""
    return (each.terms for each in facts if each.relation == relation)


def related(facts: Facts, relation: str, *to: Hashable) -> set[Any]:
    """Return what stands last in the tuples of a relation that begin with these terms."""
    return {each[-1] for each in tuples(facts, relation) if each[:-1] == to}


def only(facts: Facts, relation: str, *to: Hashable) -> Any:
    """Return the only term that is so related."""
    (found,) = related(facts, relation, *to)
    return found


# --- the scope of the spec ---------------------------------------------------------------------


def majorities(members: Configuration) -> Voters:
    """Return the sets of which majorities are needed."""
    return tuple(filter(None, (members.outgoing, members.voters)))


def is_quorum(nodes: frozenset[NodeId], needed: Voters) -> bool:
    """Return whether the nodes have all majorities."""
    return all(2 * len(nodes & each) > len(each) for each in needed)


def places(terms: int, log: int) -> tuple[Place, ...]:
    """Return the places of all entries, in the order of the spec."""
    return (ORIGIN, *product(range(1, terms + 1), range(1, log + 1)))


def possible_members(first: Configuration, changes: Iterable[ConfChange]) -> tuple[Voters, ...]:
    """Return all members that the changes can lead to, at once or by joint consensus."""
    found, waiting = {majorities(first): first}, [first]
    while waiting:
        now = waiting.pop()
        for then in filter(lambda each: each.voters, map(now.after, changes)):
            joint = len(now.voters ^ then.voters) > 1
            for each in (then, *([replace(then, outgoing=now.voters)] if joint else [])):
                if majorities(each) not in found:
                    found[majorities(each)] = each
                    waiting += [] if each.outgoing else [each]
    return tuple(found)


def refinement(
    protocol: Membership, changes: tuple[ConfChange, ...], terms: int, log: int
) -> Refinement:
    """Return the refinement of the spec with terms 0 to ``terms``, and indexes up to ``log``."""
    nodes, entries = protocol.nodes, places(terms, log)
    groups = tuple(
        frozenset(some) for size in range(len(nodes) + 1) for some in combinations(nodes, size)
    )
    voters = possible_members(protocol.first, changes)
    pairs = [(a, b, one, other) for (a, one), (b, other) in product(enumerate(voters), repeat=2)]
    return Refinement(
        RaftMembership().system,
        {
            spec.Node: nodes,
            spec.Term: tuple(range(terms + 1)),
            spec.Entry: entries,
            spec.Members: voters,
            spec.Quorum: groups,
        },
        rigid={
            "member": members_of_sets(nodes, groups),
            "quorum_of": frozenset(
                (at, place)
                for (at, some), (place, needed) in product(enumerate(groups), enumerate(voters))
                if is_quorum(some, needed)
            ),
            "one_apart": frozenset(
                (a, b)
                for a, b, one, other in pairs
                if len(one) == len(other) == 1 and len(one[0] ^ other[0]) <= 1
            ),
            "joint_of": frozenset((a, b) for a, b, one, other in pairs if set(other) < set(one)),
        },
        functions={
            "term": {(at,): term for at, (term, _) in enumerate(entries)},
            "term_0": {(): 0},
            "origin": {(): 0},
            "first": {(): 0},
        },
        steps=4 + 2 * log,
        passing={"end", "term_end"},  # a leader may add two entries at once
    )
