"""A user who follows each message about a design with retries gets to a verdict."""

import re
from pathlib import Path

import pytest

from support.helpers.checkout import SOURCE
from support.helpers.command import Run, refused

pytestmark = pytest.mark.thorough

# A replica retries in ever higher epochs. A voter that knows a newer configuration refuses it.
FIRST_DRAFT = """
from dataclasses import dataclass
from typing import NamedTuple

from paxiom import *

class Node(NamedTuple):
    me: str
    epoch: int = 1
    config: int = 1
    votes: frozenset = frozenset()

class Message(NamedTuple):
    kind: str
    epoch: int
    config: int

@dataclass(frozen=True)
class Failover(Protocol):
    tells: bool
    nodes: tuple = ("voter", "other", "replica")

    def start(self, node):
        return Step(Node(node))

    def timers(self, node):
        if node.me == "replica":
            return ("elect",) if len(node.votes) < 2 else ()
        return ("reconfigure",) if node.me == "voter" and node.config == 1 else ()

    def fire(self, node, timer):
        epoch = node.epoch + 1
        if timer == "reconfigure":
            return Step(node._replace(epoch=epoch, config=epoch))
        asks = broadcast(("voter", "other"), Message("ask", epoch, node.config))
        return Step(node._replace(epoch=epoch, votes=frozenset()), asks)

    def receive(self, node, source, message):
        if message.kind == "ask":
            node = node._replace(epoch=max(node.epoch, message.epoch))
            if message.config >= node.config:
                return Step(node, [Send(source, message._replace(kind="vote"))])
            news = Message("update", node.epoch, node.config)
            return Step(node, [Send(source, news)] if self.tells else [])
        if message.kind == "update":
            epoch = max(node.epoch, message.epoch)
            return Step(node._replace(epoch=epoch, config=max(node.config, message.config)))
        if message.epoch == node.epoch:
            return Step(node._replace(votes=node.votes | {source}))

@eventually(Subject.NODES)
def takes_over(nodes):
    return len(nodes["replica"].votes) == 2

def model(*, tells: bool = False):
    return Model(protocol=Failover(tells), properties=(takes_over,))
"""
LAST_LINE = "    return Model(protocol=Failover(tells), properties=(takes_over,))\n"
WITH_GST = """\
    before = Model(protocol=Failover(tells), properties=(), timer_budgets={"elect": 2})
    rounds = UnboundedRounds(current=lambda node: node.epoch)
    return after_gst(before, takes_over, election_timers=("elect",), rounds=rounds)
"""
SECOND_DRAFT = re.sub(r"(epoch|config): int", r"\1: Round", FIRST_DRAFT).replace(
    LAST_LINE, WITH_GST
)
THIRD_DRAFT = (
    SECOND_DRAFT.replace("    votes: frozenset", "    is_done: bool = False\n    votes: frozenset")
    .replace("node.config == 1", "not node.is_done")
    .replace("config=epoch)", "config=epoch, is_done=True)")
)
SECTION = '"Partial synchrony" in docs/how-to/liveness.md'


def checked(paxiom: Run, name: str, source: str, *options: str) -> str:
    Path(f"{name}.py").write_text(source)
    ran = paxiom("check", f"{name}.py", *options)
    return " ".join((ran.out + ran.err).split())


def test_retries_are_pointed_to_partial_synchrony_and_not_to_a_bound(paxiom: Run) -> None:
    said = checked(paxiom, "plain", FIRST_DRAFT, "--reference", "--max-states=2500")

    assert (
        f"epoch keeps growing: a guard must limit it; or if retries raise it, see {SECTION}" in said
    )
    assert "Bound" not in said
    assert "Count votes" not in said
    assert "\n## Partial synchrony\n" in (SOURCE / "docs/how-to/liveness.md").read_text()


BOUND = 'bounds=(Bound("epoch <= 3", lambda node: node.epoch <= 3),)'


@pytest.mark.parametrize(
    "source",
    [
        FIRST_DRAFT.replace("(takes_over,))", f"(takes_over,), {BOUND})"),
        THIRD_DRAFT.replace("rounds=rounds", BOUND),
    ],
    ids=["without GST", "after GST"],
)
def test_a_bound_that_retries_leave_is_named_with_its_step(paxiom: Run, source: str) -> None:
    said = checked(paxiom, "bounded", source, "--reference")

    step = re.search(r"Raise the bound 'epoch <= 3', which step (\d+) leaves", said)
    assert step
    assert f"Still pending, after step {step[1]}" in said
    assert SECTION in said


def test_a_timer_budget_is_pointed_to_partial_synchrony(paxiom: Run) -> None:
    source = FIRST_DRAFT.replace("(takes_over,))", '(takes_over,), timer_budgets={"elect": 1})')
    Path("budget.py").write_text(source)

    error = refused(paxiom("check", "budget.py"))

    assert SECTION in error
    assert "Bound" not in error


def test_a_comparison_with_a_constant_is_to_be_replaced_by_a_flag(paxiom: Run) -> None:
    said = checked(paxiom, "constant", SECOND_DRAFT)

    assert "In place of a comparison with a constant, keep a flag" in said
    assert "Bound" not in said


@pytest.mark.parametrize("explorer", [(), ("--reference",)])
def test_a_gap_that_is_too_small_is_named_with_its_step(
    paxiom: Run, explorer: tuple[str, ...]
) -> None:
    said = checked(paxiom, "gap", THIRD_DRAFT, "--tells", *explorer)

    assert said.startswith("INCOMPLETE")
    assert re.search(
        r"Raise the bound 'rounds at most max_gap=1 apart', which step \d+ leaves", said
    )


def test_a_larger_gap_gives_both_verdicts(paxiom: Run) -> None:
    source = THIRD_DRAFT.replace(
        "node.epoch)\n    return after", "node.epoch, max_gap=4)\n    return after"
    )

    assert checked(paxiom, "flawed", source).startswith("VIOLATED Failover: takes over")
    assert checked(paxiom, "repaired", source, "--tells").startswith("HOLDS")
