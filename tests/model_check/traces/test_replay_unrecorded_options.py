"""A trace never replays as PASSED merely because its options were not recorded."""

import shlex
import sys
from collections.abc import Callable, Iterator
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any

import pytest

from paxiom import Faults, Run, UserError, Verdict, Violated, check, replay
from paxiom.model_check.cli.commands import explore
from paxiom.model_check.targets.load import import_file
from paxiom.model_check.traces.files import load, save
from paxiom.protocols import paxos
from support.helpers.command import Run as Command
from support.helpers.command import refused

MINE = """
from dataclasses import dataclass
from paxiom import Faults, Model, Protocol, Step, Subject, always

@dataclass(frozen=True)
class Clock(Protocol):
    stride: int = 1
    nodes: tuple = ("a",)
    def start(self, node):
        return Step(0)
    def timers(self, state):
        return () if state else ("go",)
    def fire(self, state, timer):
        return Step(self.stride)

class Fast(Clock):
    def fire(self, state, timer):
        return Step(2)

@always(Subject.NODE)
def small(state):
    return state < 2

def model(bug=False, node="a", faults=Faults(), protocol: type[Clock] = Clock):
    return Model(protocol=protocol(1 + bug, (node,)), properties=(small,), faults=faults)

def other(bug: bool = False):
    return model(bug)

def fixed():
    return model()
"""
UNRECORDED = "The trace records no options for mine.py:model, so the defaults were used. Give the"


@pytest.fixture
def mine(paxiom: Command) -> Iterator[Any]:  # noqa: ARG001 - it changes the directory
    Path("mine.py").write_text(MINE)
    module = import_file(Path("mine.py"))
    yield module
    del sys.modules[module.__name__]


def searched(model: Any) -> None:
    trace = check(model, reference=True).trace
    assert trace is not None
    save(trace, Path("found"))


def stepped(model: Any) -> None:
    run = Run(model)
    with pytest.raises(Violated, match=r"^VIOLATED"):  # pytest's summary has only the first line
        run.fire("a")
    run.save("found")


def flat(text: object) -> str:
    return " ".join(str(text).split())


@pytest.mark.parametrize("record", [searched, stepped])
@pytest.mark.parametrize(
    "source",
    [
        lambda mine: mine.model(bug=True),
        lambda mine: partial(mine.other, bug=True),
        lambda mine: partial(mine.model, True),  # noqa: FBT003
        lambda mine: partial(mine.model, protocol=mine.Fast),
        lambda mine: partial(mine.model, bug=True, faults=Faults(nodes=("a",))),
    ],
    ids=["model", "another function", "positional", "class", "field that is no option"],
)
def test_without_any_option_the_replay_is_incomplete(
    paxiom: Command, mine: Any, record: Callable[[Any], None], source: Callable[[Any], Any]
) -> None:
    record(source(mine))

    assert replay(mine.model, "found").verdict is Verdict.INCOMPLETE
    ran = paxiom("replay", "found", "mine.py")
    assert ran.code == 3
    assert UNRECORDED in flat(ran.out)
    assert paxiom("replay", "found", "mine.py", "--bug").code == 1


def test_one_option_accepts_the_other_defaults(paxiom: Command, mine: Any) -> None:
    searched(mine.model(bug=True))

    assert "were assumed: --no-bug --crashes 0" in flat(
        replay(partial(mine.model, node="a"), "found")
    )
    ran = paxiom("replay", "found", "mine.py", "--node=a")
    assert ran.code == 0
    assert "were assumed: --no-bug --crashes 0" in flat(ran.out)


@pytest.mark.parametrize("record", [searched, stepped])
def test_a_violation_mentions_the_defaults(
    paxiom: Command, mine: Any, record: Callable[[Any], None]
) -> None:
    def faulty(node: str = "a") -> Any:
        return mine.model(bug=True, node=node)

    record(faulty())

    report = replay(faulty, "found")
    assert report.verdict is Verdict.VIOLATED
    assert "the defaults were used" in flat(report)
    assert "were assumed: --node a" in flat(paxiom("replay", "found", "mine.py", "--bug").out)


def test_a_mismatch_mentions_the_defaults(paxiom: Command, mine: Any) -> None:
    searched(mine.model(bug=True, node="b"))

    with pytest.raises(UserError, match="records no options"):
        replay(paxos, "found")  # it lacks the property
    assert UNRECORDED in flat(refused(paxiom("replay", "found", "mine.py")))


def test_a_model_without_options_passes_and_names_another_protocol(mine: Any) -> None:
    searched(replace(mine.model(), protocol=mine.Fast()))

    for model in (mine.model(), mine.fixed):
        report = replay(model, "found")
        assert report.verdict is Verdict.PASSED
        assert "recorded on Fast, not on Clock" in flat(report)


@pytest.mark.parametrize("record", [searched, stepped])
def test_the_options_of_a_partial_are_recorded_and_applied(
    paxiom: Command, mine: Any, record: Callable[[Any], None]
) -> None:
    record(partial(mine.model, bug=True, faults=Faults(crash_stops=1)))

    assert replay(mine.model, "found").violated == "small"
    assert replay(partial(mine.model, bug=False), "found").verdict is Verdict.PASSED
    assert Run.load("found", mine.model).violated == "small"
    assert paxiom("replay", "found", "mine.py").code == 1
    for words in ([], ["--model=mine.py"]):
        assert " --bug " in paxiom("show", "found", "--format=test", *words).out


@pytest.mark.thorough
def test_a_built_in_function_is_recorded_by_its_name(paxiom: Command) -> None:
    searched(partial(paxos, nodes=2, ballots=2, phase1=1, phase2=1, faults=Faults()))

    origin = load(Path("found")).origin
    assert origin is not None
    assert origin.target == "paxos"
    assert paxiom("replay", "found").code == 1


def test_a_model_without_options_is_named_in_a_note(paxiom: Command, mine: Any) -> None:
    searched(mine.model(bug=True))

    ran = paxiom("replay", "found", "mine.py:fixed")

    assert "records no model, so this result applies only to mine.py:fixed" in " ".join(
        ran.out.split()
    )


def test_show_refuses_the_defaults_and_explore_mentions_them(
    paxiom: Command, mine: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    searched(mine.model(bug=True))
    monkeypatch.setattr(explore, "_listen", lambda *_: sys.exit(0))

    error = refused(paxiom("show", "found", "--format=test", "--model=mine.py"))
    assert "the trace records no options for mine.py:model" in error
    assert UNRECORDED in paxiom("explore", "--trace=found", "mine.py").err


@pytest.mark.parametrize("name", ["mine.py", "mine.py:other", "'my models/copied.py'"])
def test_show_says_where_the_options_go(paxiom: Command, mine: Any, name: str) -> None:
    searched(mine.model(bug=True))
    Path("my models").mkdir()
    Path("my models/copied.py").write_text(MINE)
    show = partial(paxiom, "show", "found", "-o", "named.json")

    error = refused(show("--model", name))
    advice = error[error.index("--model") :].replace("OPTIONS", "--bug")

    assert show(*shlex.split(advice)).code == 0
    assert paxiom("replay", "named.json", *shlex.split(name)).code == 1


@pytest.mark.parametrize("form", ["test", "json"])
@pytest.mark.parametrize("model", ["mine.py --node a", "mine.py --crashes 0", "mine.py:fixed"])
def test_show_warns_if_the_model_may_lack_the_bug(
    paxiom: Command, mine: Any, model: str, form: str
) -> None:
    show = partial(paxiom, "show", "found", "--format", form, "--model")

    searched(partial(mine.model, bug=True))  # this trace records its options
    assert not show("mine.py").err

    searched(mine.model(bug=True))
    assert "fails without the fix" in flat(show(model).err)
