"""The refinement mapping from Raft with ReadIndex reads to its spec.

It extends the mapping of membership changes. Each reader makes one request, so a read is named
after its client. As for linearizability, all copies of that request are one read.

- ``begun``, ``before``: a node accepts the first copy of the request.
- ``read_index``: a leader accepts the request, or receives a follower's ReadIndex for it. The index
  is the last entry committed in the leader's term or, if there is none, the end of its log.
- ``confirmed``: a node sends Confirmed, which confirms every read that awaits approval in that
  term. A leader confirms a read when it takes the read index.
- ``approved``: a leader replies to the read, or sends a follower the ReadIndexResponse for it.
- ``served``: a node replies to the read. A read that is dropped is just never served.

The mapping trusts neither the round numbers nor the read index of the code. If a leader counts a
stale round, then in some run it approves a read that no quorum has confirmed. If its index is too
low, then in some run a node serves the read before it has applied the index of the spec.
"""

from collections.abc import Hashable

from paxiom.impl.names import NodeId
from paxiom.impl.protocol import Reply, Send
from paxiom.impl.raft.membership import Membership
from paxiom.impl.raft.reads import Confirmed, ReadId, ReadIndex, ReadIndexResponse
from paxiom.impl.requests import Client, Read, Request
from paxiom.impl.service import Response
from paxiom.model_check.model.events import Emitted, MonitorEvent, Received, Requested
from paxiom.model_check.protocols.raft.extensions.membership_refinement import (
    ORIGIN,
    MembershipMapping,
    end_of_term,
    related,
)
from paxiom.model_check.refinement.facts import Fact, Facts, rows_of, unknown


class ReadMapping(MembershipMapping):
    """Also maps the reads among the ``requests``, of which each client has one."""

    def __init__(
        self, protocol: Membership, terms: int, log: int, requests: tuple[Request, ...]
    ) -> None:
        super().__init__(protocol, terms, log)
        self.calls = frozenset((request.client, request.number) for request in requests)
        self.readers = tuple(
            request.client for request in requests if isinstance(request.operation, Read)
        )

    def watches(self, event: MonitorEvent) -> bool:
        """Also watch reads, their messages, and all responses to clients."""
        match event:
            case Requested(_, Request(operation=Read())) | Received(message=ReadIndex()):
                return True
            case Emitted(_, Reply(Response()) | Send(_, Confirmed() | ReadIndexResponse())):
                return True
            case _:
                return super().watches(event)

    def record(self, history: Hashable, event: MonitorEvent) -> Facts:
        """Add the facts that the event establishes."""
        assert isinstance(history, frozenset)
        facts: Facts = history
        match event:
            case Requested(node, Request(client)):
                facts = with_read_index(with_read(facts, client), node, client)
            case Received(node, _, ReadIndex(_, ReadId(request=Request(client)))):
                facts = with_read_index(facts, node, client)
            case Emitted(node, Send(_, Confirmed(term))):
                facts = with_confirmations(facts, node, term)
            case Emitted(_, Send(_, ReadIndexResponse(term, ReadId(request=Request(client))))):
                facts |= {Fact("approved", (client, term))}
            case Emitted(node, Reply(Response(client, number)) as reply):
                if (client, number) not in self.calls:
                    facts |= unknown(reply)
                elif client in self.readers:
                    facts = with_reply(facts, node, client, reply)
            case Emitted():
                facts = super().record(facts, event)
            case _:
                pass
        return facts


def with_read(facts: Facts, read: Client) -> Facts:
    """Record that a read begins, unless this is a retry."""
    begun = Fact("begun", (read,))
    if begun in facts:
        return facts
    return (
        facts
        | {begun}
        | {Fact("before", (read, position)) for position in related(facts, "committed")}
    )


def with_read_index(facts: Facts, node: NodeId, read: Client) -> Facts:
    """If ``node`` leads its term, record its index for the read, and its own confirmation."""
    term = current_term(facts, node)
    if Fact("leader", (node, term)) not in facts:
        return facts
    committed = [position for position in related(facts, "committed") if position[0] == term]
    index = max(committed, default=end_of_term(facts, term))
    return with_confirmations(facts | {Fact("read_index", (read, term, index))}, node, term)


def with_confirmations(facts: Facts, node: NodeId, term: int) -> Facts:
    """Record that ``node`` confirms the reads that await approval in ``term``.

    It confirms none if it has left the term. A leader that crashed before it wrote an entry has
    done so, although it still names that term when it rejects an older leader's request.
    """
    if Fact("left", (node, term)) in facts:
        return facts
    reads = [read for read, of_term, _ in rows_of(facts, "read_index") if of_term == term]
    waiting = [read for read in reads if Fact("approved", (read, term)) not in facts]
    return facts | {Fact("confirmed", (node, read, term)) for read in waiting}


def with_reply(facts: Facts, node: NodeId, read: Client, reply: Reply) -> Facts:
    """Record that ``node`` serves a read, with the lowest index that it got in the node's term.

    A read without an index is recorded too, so that the check fails.
    """
    term = current_term(facts, node)
    if Fact("leader", (node, term)) in facts:
        facts |= {Fact("approved", (read, term))}
    index = min(related(facts, "read_index", read, term), default=ORIGIN)
    if index != ORIGIN and Fact("applied", (node, index)) not in facts:
        facts |= unknown(reply)  # the spec sees only whole steps, and would accept a later Apply
    return facts | {Fact("served", (node, read, index))}


def current_term(facts: Facts, node: NodeId) -> int:
    """Return the term that a node is in."""
    terms: set[int] = related(facts, "seen", node)
    return max(terms)
