"""A subclass of a built-in protocol, with members for its server. The flaw invents a value."""

from dataclasses import dataclass

from paxiom.impl.paxos import Paxos
from paxiom.protocols import paxos


@dataclass(frozen=True, kw_only=True)
class Deployed(Paxos):
    """Paxos, with what a server needs to run and to monitor it."""

    port: int = 7000

    def stats(self, server):
        return {"decided": server.decided}

    def timeout(self, server):
        return 0.1 if server.decided is None else 1.0


class Flawed(Deployed):
    """Proposes a value that nobody has asked for."""

    def value_to_propose(self, proposer):
        return None


def model(*, flawed: bool = False):
    return paxos(protocol=Flawed if flawed else Deployed, nodes=1, ballots=1)
