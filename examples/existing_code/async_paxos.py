"""Single-decree Paxos with coroutines, checked through ``AsyncNode``.

Source: Leslie Lamport, "Paxos Made Simple", ACM SIGACT News 32(4), 2001 (cited as PMS).
A ballot is a pair (round, proposer), and a vote a pair (ballot, value).

    paxiom check examples/existing_code/async_paxos.py
    paxiom check examples/existing_code/async_paxos.py --nodes 3    # much slower
"""

import asyncio
from contextlib import suppress
from dataclasses import replace
from typing import Any

from paxiom import AsyncNode, Bound, Decide, Faults, Model, Network, NodeId, Objects, Value
from paxiom.protocols import paxos

Ballot = tuple[int, str]
Vote = tuple[Ballot, Value]

TIMEOUT = 1  # seconds for both phases


class Paxos(AsyncNode):
    """A proposer, which learns the outcome of its own ballots, and an acceptor."""

    promised: Ballot | None
    accepted: Vote | None
    used: Ballot | None
    decided: Value | None

    def __init__(self, name: NodeId, nodes: tuple[NodeId, ...], disk: Any) -> None:
        super().__init__(name, nodes, disk)
        self.promised, self.accepted, self.used, self.decided = disk or (None, None, None, None)
        self.has_proposed = False

    # Rules.

    def next_ballot(self) -> Ballot:
        """Pick this node's lowest ballot above all that it has used or promised (PMS §2.5)."""
        number, owner = max(self.used or (1, ""), self.promised or (1, ""))
        return number + (owner >= self.name), self.name

    def may_promise(self, ballot: Ballot) -> bool:
        """Promise only a ballot above every one promised before (PMS §2.2, phase 1b)."""
        return self.promised is None or ballot > self.promised

    def value_to_propose(self, votes: set[Vote], own: Value) -> Value:
        """Propose the value of the highest vote reported, or else the node's own (PMS, P2c)."""
        return max(votes, key=lambda vote: vote[0])[1] if votes else own

    def may_vote(self, ballot: Ballot) -> bool:
        """Vote unless a higher ballot was promised (PMS §2.2, phase 2b)."""
        return self.promised is None or ballot >= self.promised

    def is_quorum(self, count: int) -> bool:
        """Any two majorities have an acceptor in common (PMS §2.2)."""
        return 2 * count > len(self.nodes)

    def save(self) -> None:
        """Persist the decision, and the promise, the vote and the last ballot used (PMS §2.5)."""
        self.persist((self.promised, self.accepted, self.used, self.decided))

    # Proposer.

    async def request(self, command: Value) -> None:
        """Try ever higher ballots, until one succeeds in time. Ignore any later request."""
        if self.has_proposed or self.decided is not None:
            return
        self.has_proposed = True
        while self.decided is None:
            with suppress(TimeoutError):
                async with asyncio.timeout(TIMEOUT):
                    self.decided = await self.propose(command)
        self.save()
        self.emit(Decide(self.decided))

    async def propose(self, value: Value) -> Value:
        """Run both phases of a new ballot, and return the value that it has chosen."""
        ballot = self.used = self.next_ballot()
        self.save()
        votes = await self.ask_quorum(type="prepare", ballot=ballot)
        value = self.value_to_propose(votes, value)
        await self.ask_quorum(type="accept", ballot=ballot, value=value)
        return value

    async def ask_quorum(self, **message: object) -> set[Vote]:
        """Call all acceptors, wait for a quorum of replies, and return the votes in them."""
        pending = {asyncio.create_task(self.call(node, message)) for node in self.nodes}
        votes: set[Vote] = set()
        try:
            while not self.is_quorum(len(self.nodes) - len(pending)):
                done, pending = await asyncio.wait(pending, return_when=asyncio.FIRST_COMPLETED)
                votes |= {task.result() for task in done if task.result()}
            return votes
        finally:
            for task in pending:
                task.cancel()

    # Acceptor.

    async def serve(self, source: NodeId, message: dict[str, Any]) -> Vote | None:
        """Promise and report the last vote, or vote, or ignore the request."""
        ballot = message["ballot"]
        if message["type"] == "prepare" and self.may_promise(ballot):
            self.promised = ballot
            self.save()
            return self.accepted
        if message["type"] == "accept" and self.may_vote(ballot):
            self.promised = ballot
            self.accepted = (ballot, message["value"])
            self.save()
            return None
        return await asyncio.Future[Vote]()  # never replies


def model(
    *, nodes: int = 2, ballots: int = 2, faults: Faults | None = None, node: type[Paxos] = Paxos
) -> Model:
    """Return the built-in model of Paxos, with ``node`` in place of its protocol."""
    built_in = paxos(nodes=nodes, ballots=ballots, faults=faults or Faults(), network=Network())
    proposers = built_in.nodes[:ballots]

    def within(server: Paxos) -> bool:
        used = server.used
        return not used or (used[0] - 1) * len(proposers) + proposers.index(used[1]) < ballots

    return replace(
        built_in,
        name="Paxos with coroutines",
        protocol=Objects(node, built_in.nodes),
        bounds=(Bound(f"ballots <= {ballots}", within),),
        timer_budgets={"time passes": 0},  # no node reads its clock
    )
