"""Witnesses for Multi-Paxos: acceptors that vote but store no commands.

Source: Jehan-François Pâris, "Voting with Witnesses: A Consistency Scheme for Replicated Files",
ICDCS 1986, where a witness stores a version number instead of a file. Here, the ballot serves as
the version number.

A witness promises and votes like any acceptor, so that any majority is a quorum, but it stores only
the slot and ballot of its vote. A candidate that receives such a vote learns its ballot, but not
its command. So the candidate keeps collecting promises, even after it has a quorum, until it has
the command of the highest vote in each slot.

Why it is safe: the leader proposes the command of the highest vote in a quorum, as in Multi-Paxos.
The cost is availability: if only one data node and some witnesses voted for a command, a candidate
must wait for that data node. If every two quorums shared a data node
(:func:`paxiom.impl.quorum.with_witnesses`), the candidate would not need to wait: it could take the
highest vote that includes a command.

Departures: a leader sends whole commands to witnesses, which drop them. Left out: reads; turning a
witness into a data node when a data node is lost (Pâris does so).
"""

from collections.abc import Hashable, Iterable
from dataclasses import dataclass, replace
from enum import Enum

from paxiom.impl.multi_paxos.core import Acceptor, Candidate, MultiPaxos, Server, Vote, Votes
from paxiom.impl.names import NodeId
from paxiom.impl.protocol import Step


class Withheld(Enum):
    """A placeholder for a command that a witness did not store."""

    COMMAND = "withheld"


@dataclass(frozen=True, kw_only=True)  # slots=True would break super()
class WitnessedMultiPaxos(MultiPaxos):
    """Multi-Paxos in which the ``witnesses`` vote but store no data."""

    witnesses: tuple[NodeId, ...]

    # Rules.

    def kept_vote(self, vote: Vote) -> Votes:
        """A witness stores only the slot and ballot of its vote (Pâris 1986: version numbers)."""
        return frozenset({replace(vote, command=Withheld.COMMAND)})

    def knows_commands(self, candidate: Candidate) -> bool:
        """Wait for the command of the highest vote in each slot (Pâris 1986: a current copy)."""
        reported = {vote for _, votes in candidate.promises for vote in votes}
        known = {vote for vote in reported if has_command(vote)}
        return all(
            any(vote.slot == high.slot and vote.ballot >= high.ballot for vote in known)
            for high in reported
        )

    def command_to_propose(self, votes: Votes) -> Hashable:
        """Propose the command of the highest vote that has one."""
        return super().command_to_propose(frozenset(filter(has_command, votes)))

    def may_learn(self, server: Server) -> bool:
        """A witness stores no commands, so it ignores decisions."""
        return server.id not in self.witnesses

    # Handlers.

    def timers(self, state: Server) -> Iterable[Hashable]:
        """A witness never runs for leader: it has no data."""
        return () if state.id in self.witnesses else super().timers(state)

    def become_leader(self, server: Server, candidate: Candidate) -> Step[Server]:
        """Become leader, or wait for a promise from a node that has the missing commands."""
        if not self.knows_commands(candidate):
            return Step(replace(server, role=candidate))
        return super().become_leader(server, candidate)

    def learn(self, server: Server, vote: Vote) -> Step[Server] | None:
        """Record a decision, unless this node is a witness."""
        return super().learn(server, vote) if self.may_learn(server) else None

    def with_acceptor(self, server: Server, acceptor: Acceptor) -> Server:
        """Update the acceptor; a witness stores its votes without their commands."""
        if server.id in self.witnesses:
            votes = frozenset[Vote]().union(*map(self.kept_vote, acceptor.votes))
            acceptor = replace(acceptor, votes=votes)
        return super().with_acceptor(server, acceptor)


def has_command(vote: Vote) -> bool:
    """Return whether a vote comes with its command."""
    return vote.command is not Withheld.COMMAND
