"""Nodes with dataclasses and an enum: an election with one term. The flaw votes twice."""

from dataclasses import dataclass, replace
from enum import Enum, auto

from paxiom import Model, Protocol, Send, Step, Subject, always, broadcast


class Role(Enum):
    """The role of a server."""

    FOLLOWER = auto()
    CANDIDATE = auto()
    LEADER = auto()


@dataclass(frozen=True)
class Server:
    """The state of a node."""

    name: str
    role: Role = Role.FOLLOWER
    term: int = 0


@dataclass(frozen=True)
class Election(Protocol):
    """A candidate needs the vote of the other node."""

    flawed: bool
    nodes: tuple = ("a", "b")
    election_timeout_ms: int = 150  # for the real server

    def start(self, node):
        return Step(Server(node))

    def timers(self, server):
        return ("campaign",) if server.term == 0 else ()

    def fire(self, server, timer):
        requests = broadcast(self.others(server.name), "request")
        return Step(replace(server, role=Role.CANDIDATE, term=1), requests)

    def receive(self, server, source, message):
        if message == "request" and (server.term == 0 or self.flawed):
            return Step(replace(server, term=1), [Send(source, "vote")])
        if message == "vote" and server.role is Role.CANDIDATE:
            return Step(replace(server, role=Role.LEADER))
        return None


@always(Subject.PAIR)
def one_leader_per_term(a, b):
    return a.role is not Role.LEADER or b.role is not Role.LEADER or a.term != b.term


def model(*, flawed: bool = False):
    return Model(protocol=Election(flawed), properties=(one_leader_per_term,))
