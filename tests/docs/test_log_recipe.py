"""The guide's properties for a log without terms accept a correct log, and catch two bugs."""

import re
from typing import Any

import pytest

from paxiom import Apply, Faults, Model, Node, NodeId, Objects, Requests, Verdict, check, node_ids
from support.helpers.checkout import SOURCE

NODES = node_ids(2)


class Replica(Node):
    """n1 leads permanently, and decides a command once the follower has it."""

    def __init__(self, name: str, nodes: Any, disk: Any) -> None:
        self.leads = name == NODES[0]
        self.ballot = 1
        self.log = list(disk or ())
        self.decided = 0

    def append(self, command: str) -> None:
        self.log.append(command)
        Node.persist(tuple(self.log))

    def request(self, command: str) -> None:
        self.append(command)
        Node.send(NODES[1], (len(self.log), command))

    def receive(self, source: NodeId, message: Any) -> None:
        if self.leads:
            self.decide(message)
        elif self.is_next(message[0]):
            self.append(message[1])
            Node.send(source, len(self.log))

    def is_next(self, index: int) -> bool:
        return index == len(self.log) + 1

    def decide(self, length: int) -> None:
        while self.decided < length:
            self.decided += 1
            Node.emit(Apply(self.decided, self.log[self.decided - 1], self.ballot))


class AppendsOutOfOrder(Replica):
    """The follower takes entries as they arrive."""

    def is_next(self, index: int) -> bool:
        return True


class WritesNothing(Replica):
    """A restart loses the log."""

    def append(self, command: str) -> None:
        self.log.append(command)


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("replica", "verdict"),
    [
        (Replica, Verdict.PASSED),
        (AppendsOutOfOrder, Verdict.VIOLATED),
        (WritesNothing, Verdict.VIOLATED),
    ],
)
def test_the_recipe_checks_a_log_without_terms(replica: type[Replica], verdict: Verdict) -> None:
    page = (SOURCE / "docs/existing-code/adapters.md").read_text()
    (block,) = re.findall(r"(# log_properties\.py.*?)```", page, re.DOTALL)
    recipe: dict[str, Any] = {}
    exec(block, recipe)  # noqa: S102 - our own page
    model = Model(
        protocol=Objects(replica, NODES),
        requests=Requests(nodes=NODES[:1], commands=("a", "b"), per_node=2),
        faults=Faults(crashes=1, nodes=NODES[1:]),
        monitor=recipe["MONITOR"],
        properties=recipe["PROPERTIES"],
        observe=recipe["observe"],
    )

    assert check(model, reference=True).verdict is verdict
