"""In ITF, each member of a union has a tag, so that a typed reader can decode it."""

import json
from dataclasses import dataclass, make_dataclass
from enum import Enum
from pathlib import Path
from typing import Literal, NamedTuple, Optional

import itf_py
import pytest
from frozendict import frozendict

from paxiom import Model, NodeId, Persist, Run, Send, Step, TransitionSystem, action, simulate
from paxiom.model_check.traces.export.itf import to_itf
from support.helpers.recorded_counterexamples import mutant_trace
from support.helpers.trace_json import as_json, read
from support.models.from_functions import N1, N2, NODES, Scripted, model_of

NONE = {"tag": "None"}
ONE = {"#bigint": "1"}


def some(value):
    return {"tag": "Some", "value": value, "type": "Option"}


SOME_ONE = some(ONE)


@dataclass(frozen=True)
class Ping:
    """A member without fields."""


class Pong(NamedTuple):
    """A member with a union of its own."""

    count: int | None


class Role(Enum):
    """Becomes a string."""

    LEADER = 1


type Maybe[T] = T | None


@dataclass(frozen=True)
class Assign(TransitionSystem):
    """Its one step leads to ``after``."""

    after: object

    def initial(self):
        yield Ping()

    @action
    def assign(self, state):
        if state != self.after:
            yield self.after


CASES = [
    (Ping | Pong, Ping(), {"tag": "Ping", "value": {}}),
    (Ping | Pong, Pong(1), {"tag": "Pong", "value": {"count": SOME_ONE}}),
    (Ping | None, Ping(), {"tag": "Ping", "value": {}}),
    (int | None, None, NONE),
    (int | None, 1, SOME_ONE),
    (str | None, None, NONE),
    (str | None, "None", some("None")),
    (str, "None", "None"),
    ("NodeId | None", "n1", some("n1")),
    (Optional[bool], False, some(value=False)),  # noqa: UP045
    (Maybe[Role], Role.LEADER, some("LEADER")),
    (Literal["a", "b", None], "a", some("a")),  # noqa: PYI061
    (Literal["a"] | Literal["b"], "a", "a"),  # noqa: PYI030
    (NodeId | str, "a", "a"),
    (int | str | None, "1", {"tag": "Str", "value": "1", "type": "Union"}),
    (int | str | None, 1, {"tag": "Int", "value": ONE, "type": "Union"}),
    (Role | str, Role.LEADER, {"tag": "Role", "value": "LEADER", "type": "Union"}),
    (Ping | frozenset[int], frozenset(), {"tag": "Set", "value": {"#set": []}, "type": "Union"}),
    (tuple[str | None, ...], (None, "a", "b"), {"#tup": [NONE, some("a"), some("b")]}),
    (tuple[str, str | None], ("a", "b"), {"#tup": ["a", some("b")]}),
    (frozenset[int | None], frozenset({1}), {"#set": [SOME_ONE]}),
    (frozendict[str, str | None], frozendict(a="b"), {"#map": [["a", some("b")]]}),
    (tuple[int | None] | None, (1,), some({"#tup": [SOME_ONE]})),
    (object, None, NONE),
    (tuple[str, int] | tuple[str], ("a", 1), {"#tup": ["a", ONE]}),
    (tuple[str] | tuple[str, str, int | None], ("a", "b", 1), {"#tup": ["a", "b", SOME_ONE]}),
    ("Undefined", 1, ONE),
    ("Undefined | None", 1, SOME_ONE),
    ("Optional[Undefined]", 1, SOME_ONE),
    ("tuple[Undefined, ...]", (1,), {"#tup": [ONE]}),
    ("tuple[Undefined | None, ...] | None", None, NONE),
]


@pytest.mark.parametrize(("annotation", "value", "written"), CASES)
def test_a_random_run_and_a_saved_trace_tag_the_members_of_a_union(
    annotation, value, written, tmp_path
):
    kind = make_dataclass("State", [("field", annotation)], frozen=True, module=__name__)
    model = Model(protocol=Assign(kind(value)), properties=())
    run = Run(model)
    run.fire("state", "assign")
    simulate(model, itf=tmp_path, walks=1, depth=1)

    saved = to_itf(read(as_json(run.trace)))
    walked = json.loads((tmp_path / "run-001.itf.json").read_text())

    assert saved["states"][1]["field"] == walked["states"][1]["field"] == written
    assert len(itf_py.trace_from_json(walked).states) == 2


@dataclass(frozen=True)
class Register[T]:
    """Its annotations do not say all that it holds."""

    quoted: "T | None"  # noqa: UP037 - as with postponed annotations
    by_default: object = None


def test_a_type_variable_or_a_default_can_make_an_option():
    run = Run(Model(protocol=Assign(Register(1, 1)), properties=()))
    run.fire("state", "assign")

    state = to_itf(run.trace)["states"][1]

    assert state["quoted"] == state["by_default"] == SOME_ONE


def test_the_export_of_an_older_trace_says_which_tags_it_lacks(paxiom):
    content = as_json(Run(Model(protocol=Assign(1), properties=())).trace)
    Path("new.json").write_text(json.dumps(content))
    del content["unions"]
    Path("old.json").write_text(json.dumps(content))

    new, old = (paxiom("show", name, "--format=itf") for name in ("new.json", "old.json"))

    assert (new.code, old.code, new.err) == (0, 0, "")
    assert "without its unions" in old.err
    assert old.out == new.out


def test_itf_py_tells_none_from_every_string():
    values = [written for annotation, _, written in CASES if annotation in (str, str | None)]

    none, optional, plain = map(itf_py.value_from_json, values)

    assert (none.tag, optional.value, plain) == ("None", "None", "None")
    assert len({none, optional, plain}) == 3


def test_a_message_and_a_disk_are_tagged_too():
    step = Step("done", [Persist(1), Send(N2, Pong(1))])
    run = Run(model_of(Scripted(lambda *_: step, nodes=NODES)))
    run.fire(N1, "a")

    first, second = to_itf(run.trace)["states"]

    assert dict(first["nodes"]["#map"])[N1]["disk"] == NONE
    assert dict(second["nodes"]["#map"])[N1] == {
        "status": "up",
        "state": some("done"),
        "disk": SOME_ONE,
    }
    assert second["flight"]["#set"][0]["message"]["value"] == {"count": SOME_ONE}


def test_two_classes_of_one_name_keep_their_own_annotations():
    optional = make_dataclass("State", [("vote", str | None)], frozen=True)
    other = make_dataclass("State", [("vote", str), ("term", int | None)], frozen=True)
    run = Run(Model(protocol=Assign((optional("a"), other("a", 1))), properties=()))
    run.fire("state", "assign")

    one, two = to_itf(run.trace)["states"][1]["state"]["#tup"]

    assert (one["value"], two["value"]) == ({"vote": some("a")}, {"vote": "a", "term": SOME_ONE})


@pytest.mark.thorough
def test_the_vote_of_raft_is_an_option():
    states = to_itf(read(mutant_trace("raft.CountsVotesTwice")))["states"]

    nodes = [node["state"] for state in states for _, node in state["nodes"]["#map"]]
    votes = [node["value"]["stable"]["value"]["vote"] for node in nodes if node != NONE]

    assert {vote["tag"] for vote in votes} == {"None", "Some"}
