"""The tools of the checker, with nodes that wait in coroutines and in threads."""

import asyncio
import threading
from dataclasses import replace
from functools import cache
from pathlib import Path
from typing import Annotated, Any

import pytest
from hypothesis import settings

from paxiom import (
    AdapterError,
    AsyncNode,
    Faults,
    Model,
    Node,
    NodeId,
    Objects,
    Requests,
    Roles,
    Run,
    Subject,
    ThreadedNode,
    Vary,
    Verdict,
    Violated,
    always,
    check,
    node_ids,
    replay,
    simulate,
)
from paxiom.testing import ProtocolMachine
from support.models.waiting_nodes import N1, N2


class Voter:
    """Votes once, but forgets that in a crash. A request makes it ask the others for votes."""

    name: NodeId
    nodes: tuple[NodeId, ...]
    vote: NodeId | None = None
    leads = False

    def serve(self, source: NodeId, message: str) -> bool:
        self.vote = self.vote or source
        return self.vote == source

    def stand(self) -> list[NodeId]:
        return [x for x in self.nodes if x != self.name] if self.serve(self.name, "") else []


class AsyncVoter(Voter, AsyncNode):
    """Asks in tasks."""

    async def request(self, command: str) -> None:
        self.leads |= any(await asyncio.gather(*(self.call(x, "ask") for x in self.stand())))


class ThreadedVoter(Voter, ThreadedNode):
    """Asks in threads."""

    def request(self, command: str) -> None:
        for peer in self.stand():
            threading.Thread(target=self.ask, args=[peer]).start()

    def ask(self, peer: NodeId) -> None:
        self.leads |= self.call(peer, "ask")


@always(Subject.PAIR)
def one_leader(one: object, other: object) -> bool:
    return not (one and other)


def election(kind: Any, crashes: int = 0) -> Model:
    return Model(
        protocol=Objects(kind, node_ids(2)),
        properties=(one_leader,),
        requests=Requests(nodes=node_ids(2), commands=("stand",)),
        faults=Faults(crashes=crashes),
        observe=lambda node: node.leads,
    )


@cache
def hasty(kind: Any) -> Any:
    return type("Hasty", (kind,), {"serve": lambda *_: True})


pytestmark = pytest.mark.parametrize("kind", [AsyncVoter, ThreadedVoter])


def test_a_run_takes_the_steps_of_a_call(kind: type) -> None:
    run = Run(election(hasty(kind)))
    for node, peer in (N1, N2), (N2, N1):
        run.request(node)
        run.deliver(node, peer, "call")
    run.deliver(N2, N1, "reply")

    assert [each.leads for each in run.nodes.values()] == [True, False]
    assert check(run).violated == "one leader"
    with pytest.raises(Violated):
        run.deliver(N1, N2, "reply")


@pytest.mark.thorough
def test_a_saved_trace_has_the_nodes_own_names_and_is_replayed(kind: type, tmp_path: Path) -> None:
    report = check(election(hasty(kind)), reference=True)
    (path := tmp_path / "report.json").write_text(report.json())

    assert "leads" in str(report)
    assert replay(election(hasty(kind)), path).violated == "one leader"
    assert Run.load(path, election(hasty(kind))).violated == "one leader"


@pytest.mark.thorough
def test_random_walks(kind: type) -> None:
    assert simulate(election(hasty(kind)), walks=50, workers=1).violated == "one leader"
    assert simulate(election(kind), walks=50, workers=1).verdict is Verdict.PASSED


@pytest.mark.thorough
def test_a_state_machine(kind: type) -> None:
    @settings(max_examples=20)
    class Machine(ProtocolMachine):
        model, directory = election(hasty(kind)), None

    with pytest.raises(AssertionError, match="one leader"):
        Machine.TestCase().runTest()


@pytest.mark.thorough
@pytest.mark.parametrize("workers", [1, 2])
def test_a_sweep(kind: type, workers: int) -> None:
    def model(crashes: Annotated[int, Vary(0, 1)] = 0) -> Model:
        return election(hasty(kind) if crashes else kind, crashes)

    assert (
        check(model, sweep=True, workers=workers, reference=workers == 1).violated == "one leader"
    )


@pytest.mark.thorough
def test_the_engine_resumes_with_new_nodes(kind: type, tmp_path: Path) -> None:
    whole = check(election(kind, 1), reference=True)
    options: Any = {"workers": 2, "reduce": False}
    assert check(election(kind, 1), max_states=20, checkpoint=tmp_path, **options).stopped

    resumed = check(election(kind, 1), resume=tmp_path, **options)

    assert whole.counts
    assert resumed.counts
    assert (resumed.verdict, resumed.counts.states) == (Verdict.PASSED, whole.counts.states)


@pytest.mark.thorough
@pytest.mark.usefixtures("compiled")
def test_symmetry_merges_mirror_images(kind: type) -> None:
    def search(kind: type, *, symmetry: bool) -> Any:
        model = replace(election(kind), symmetry=(node_ids(2),))
        return check(model, symmetry=symmetry, reduce=False, workers=1)

    whole, merged = search(kind, symmetry=False), search(kind, symmetry=True)

    assert whole.counts.states / 2 < merged.counts.states < whole.counts.states
    assert merged.verdict is Verdict.PASSED
    assert search(hasty(kind), symmetry=True).violated == "one leader"


def test_a_role_calls_one_of_another_kind(kind: type) -> None:
    def role(kind: Any, node: NodeId) -> Objects:
        def construct(self: Any, name: NodeId, *_: object) -> None:
            self.name, self.nodes = name, (N1, N2)

        return Objects(type("Role", (hasty(kind),), {"__init__": construct}), (node,))

    roles = Roles(first=role(kind, N1), second=role(AsyncVoter, N2))

    assert check(replace(election(kind), protocol=roles), reference=True).violated == "one leader"


def test_a_call_to_a_plain_node_is_rejected(kind: type) -> None:
    class Caller(kind):
        def __init__(self, *_: object) -> None:
            self.name, self.nodes = N1, (N1, N2)

    roles = Roles(caller=Objects(Caller, (N1,)), plain=Objects(Node, (N2,)))
    requests = Requests(nodes=(N1,), commands=("stand",))

    with pytest.raises(AdapterError, match="Node gets calls: subclass AsyncNode"):
        check(Model(protocol=roles, properties=(), requests=requests), reference=True)
