"""Baselines and exported tests survive a rewording, and name each fact that changes."""

import json
import re
import shutil
from dataclasses import dataclass, field, replace
from datetime import timedelta
from fractions import Fraction
from functools import cached_property, partial
from pathlib import Path
from typing import Any, NamedTuple

import pytest

import paxiom as package
from paxiom import Model, NodeId, Protocol, Roles, Step, check, node_ids
from paxiom.impl.quorum import Threshold, Weighted
from paxiom.model_check.protocols import MODELS
from paxiom.model_check.semantics.facts import facts_of
from paxiom.model_check.targets.lookup import find
from support.helpers.command import Run, spawn, write
from support.helpers.generated_tests import execute

SEATS = """
from dataclasses import dataclass
from typing import Annotated
from paxiom import *
from paxiom.impl.quorum import Threshold

ROWS = 5
LIMITS = {"seats": 5}

@dataclass(frozen=True)
class Seats(Protocol):
    nodes = node_ids(2)
    aisles = 5
    limit: int = 5
    quorum: Threshold = Threshold(nodes, 2)

    def start(self, node):
        return Step(0)

    def recover(self, node, record):
        return Step(0)

    def timers(self, sold):
        limit = min(self.limit, self.aisles, ROWS, LIMITS["seats"], 2 * self.quorum.size)
        return ["sell"] if sold < limit else []

    def fire(self, sold, timer):
        return Step(min(sold + 1, 99))

@always(Subject.NODE)
def not_oversold(sold):
    return sold < 3

def model(resales: Annotated[int, Vary(1, 2)] = 1):
    return Model(
        protocol=Seats(),
        properties=(not_oversold,),
        bounds=(Bound("sold <= 6", lambda sold: sold <= 6),),
        faults=Faults(crashes=2),
        network=Network(capacity=7),
        timer_budgets={"sell": 3, },
        assumptions=("buyers pay", f"{resales} resales"),
    )
"""
FIXED = SEATS.replace("99", "2")
EDITS = [
    ("limit: int = 5", "limit: int = 2", "constants.limit: from 5 to 2"),
    ("aisles = 5", "aisles = 2", "constants.aisles: from 5 to 2"),
    ('"seats": 5', '"seats": 2', "constants.LIMITS: from "),
    ("ROWS = 5", "ROWS = 2", "constants.ROWS: from 5 to 2"),
    ("(nodes, 2)", "(nodes, 1)", "constants.quorum.size: from 2 to 1"),
    ("<= 6", "<= 2", 'bounds: from ["sold <= 6"'),
    ("crashes=2", "crashes=1", "faults.crashes: from 2 to 1"),
    ("crashes=2", "", "faults.crashes: from 2 to unset"),
    ("capacity=7", "capacity=1", "network.capacity: from 7 to 1"),
    ('"sell": 3', '"sell": 2', "timer_budgets.sell: from 3 to 2"),
    ("buyers pay", "buyers may pay", 'assumptions: from ["buyers pay"'),
]


@pytest.mark.thorough
@pytest.mark.parametrize(("old", "new", "difference"), EDITS)
def test_a_baseline_names_the_fact_that_changed(
    paxiom: Run, old: str, new: str, difference: str
) -> None:
    command = "check", write("seats.py", FIXED), "--baseline=counts.json"
    assert paxiom(*command, "--update-baseline").code == paxiom(*command).code == 0

    write("seats.py", FIXED.replace(old, new))
    ran = paxiom(*command)

    assert ran.code == 1
    assert difference in " ".join(ran.out.split())


@pytest.mark.parametrize(("old", "new", "difference"), EDITS)
def test_an_exported_test_names_the_fact_that_changed(
    paxiom: Run, old: str, new: str, difference: str
) -> None:
    paxiom("check", write("seats.py", SEATS), "--trace=bug.json")
    script = paxiom("show", "bug.json", "--format=test").out
    write("seats.py", FIXED)
    execute(script)

    for source in (SEATS, FIXED):
        write("seats.py", source.replace(old, new))
        with pytest.raises(AssertionError, match=re.escape(difference)):
            execute(script)


@pytest.mark.slow
def test_a_baseline_and_an_exported_test_survive_a_rewording(paxiom: Run, tmp_path: Path) -> None:
    """In a copy of paxiom, some common words of the bounds and assumptions are in upper case."""
    options = (
        "--liveness",
        "--nodes=2",
        "--ballots=1",
        "--slots=1",
        "--values=1",
        "--capacity=9",
        "--crashes=0",
        "--reference",
    )
    command = "check", "multi-paxos", *options, "--verbose", "--baseline=counts.json"
    assert paxiom(*command, "--update-baseline").code == 0
    paxiom("check", write("seats.py", SEATS), "--trace=bug.json")
    export = "show", "bug.json", "--format=test"
    copy = shutil.copytree(Path(package.__file__).parent, tmp_path / "reworded/paxiom")
    for name in (
        "semantics/assumptions",
        "report/bounds",
        "model/environment",
        "protocols/multi_paxos/model",
    ):
        file = copy / f"model_check/{name}.py"
        file.write_text(
            re.sub(" (a|at|may|the) (?=[a-z])", lambda x: x[0].upper(), file.read_text())
        )
    path = str(copy.parent)

    ran = spawn(*command, cwd=tmp_path, PYTHONPATH=path)
    original = paxiom(*export).out
    spawn("check", "seats.py", "--trace=bug.json", cwd=tmp_path, PYTHONPATH=path)

    assert ran.code == 0
    assert len(re.findall(" (A|AT|MAY|THE) ", ran.out)) >= 5
    assert paxiom(*export).out == original


@pytest.mark.parametrize("name", MODELS)
def test_no_fact_of_a_built_in_model_is_a_sentence(name: str) -> None:
    kinds = {"--liveness", "--refinement"} & {*map(str, find(name).options())}

    for model in (find(name).model(), *map(find(name).model, kinds)):
        assert not re.findall(r"\w+ \w+ \w+", json.dumps([*facts_of(model).values()]))


class Idle(Protocol[int, str]):
    """Has the attributes that it is given."""

    nodes = node_ids(2)

    def __init__(self, **attributes: object) -> None:
        vars(self).update(attributes)

    def start(self, node: NodeId) -> Step[int]:
        return Step(0 if hasattr(self, "x") or hasattr(self, "limit") else 1)

    @cached_property
    def derived(self) -> int:
        return 7


class Limits(NamedTuple):
    """A named tuple of parameters."""

    retries: int


@dataclass(frozen=True)
class Cached:
    """A parameter beside a cache."""

    size: int
    cache: dict[int, int] = field(default_factory=dict, compare=False)


def idle(**attributes: object) -> Model:
    return Model(protocol=Idle(**attributes), properties=())


@pytest.mark.parametrize(
    ("value", "printed"),
    [
        (0.5, "x=0.5"),
        (frozenset("ba"), "x=(a, b)"),
        ([1, 2], "x=(1, 2)"),
        (tuple(range(500)), "len(x)=500"),
        (Limits(3), "x.retries=3"),
        (Cached(3, {1: 1}), "x.size=3"),
        (Threshold(node_ids(2), 1), "x.size=1"),
        (Threshold(node_ids(1), 1), "x.members=(n1,), x.size=1"),
        (Weighted(((NodeId("n1"), 3),), 2), "x.weights=((n1, 3),), x.threshold=2"),
    ],
)
def test_a_report_prints_the_constants(value: object, printed: str) -> None:
    assert dict(check(idle(x=value)).overview)["constants"] == printed


@pytest.mark.parametrize(
    ("old", "new"),
    [
        (None, 3),
        (timedelta(seconds=3), timedelta(seconds=2)),
        (Fraction(2, 3), Fraction(1, 2)),
        (partial(min, 3), partial(min, 2)),
        (type("Config", (), {"limit": 3}), type("Config", (), {"limit": 2})),
        (range(3), range(2)),
        ({"terms": 3}, {"terms": 2}),
        ((Cached(3),), (Cached(2),)),
        ((*range(500), 3), (*range(500), 2)),
    ],
)
def test_a_change_deep_in_a_constant_changes_the_facts(old: object, new: object) -> None:
    assert facts_of(idle(x=old)) == facts_of(idle(x=old)) != facts_of(idle(x=new))


def test_caches_and_unread_attributes_are_no_constants() -> None:
    model = idle(_cache={}, created=1.5)
    protocol: Any = model.protocol
    vars(protocol)["_cache"][1] = protocol.derived

    assert facts_of(model) == facts_of(idle())


def test_objects_that_refer_to_each_other_are_opened_once() -> None:
    def mesh(limit: int) -> Model:
        peers = list[Idle]()
        peers += (Idle(x=peers, limit=limit) for _ in range(12))
        return idle(x=peers)

    assert facts_of(mesh(3)) == facts_of(mesh(3)) != facts_of(mesh(2))


def test_a_constant_is_named_after_its_role() -> None:
    roles = Roles(server=Idle(limit=1), client=Idle(nodes=(NodeId("c"),), limit=2))
    rows = dict(check(replace(idle(), protocol=roles)).overview)

    assert rows["constants"] == "server.limit=1, client.limit=2"
