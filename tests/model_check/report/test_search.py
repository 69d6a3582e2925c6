"""The result of a search as text, and its warnings."""

from collections.abc import Iterator
from dataclasses import dataclass, replace
from typing import Annotated, Any

import pytest
from inline_snapshot import snapshot

from paxiom import (
    Bound,
    Requests,
    Roles,
    Subject,
    TransitionSystem,
    Vary,
    action,
    after_gst,
    always,
    check,
    eventually,
)
from paxiom.impl.names import NodeId, node_ids
from paxiom.impl.protocol import Protocol, Step
from paxiom.model_check.base.layout import count, duration, hang, rate, size
from paxiom.model_check.explore.progress import Progress
from paxiom.model_check.explore.result import Result, Verdict
from paxiom.model_check.model.environment import Delivery, Faults, Network
from paxiom.model_check.model.model import Model
from paxiom.model_check.protocols.paxos.mutants import ForgetsPromises
from paxiom.model_check.report.progress import ProgressLine, progress
from paxiom.model_check.report.report import lines as lines_of
from paxiom.model_check.report.search import search_report
from paxiom.model_check.targets.lookup import find
from paxiom.protocols import raft_full, raft_leases, raft_sessions
from support.models.fault_free import paxos
from support.models.non_raft_log import Journal, Writer, journal

EVERY_STEP = dict.fromkeys(
    ["request", "receive Prepare", "receive Promise", "receive Accept", "receive Accepted"], 5
)


def result_of(model: Model, **changes: Any) -> Result:
    """Return a result with full coverage, except for the given fields."""
    usual: dict[str, Any] = {
        "states": 20_000,
        "transitions": 40_000,
        "depth": 7,
        "examples": {"some decision": True},
        "actions": EVERY_STEP,
        "seconds": 2.0,
        "compile_seconds": 1.0,
        "memory": 640_000,
    }
    return Result(model=model.name, explorer="engine", **usual | changes)


def text_of(model: Model, result: Result, width: int = 80) -> str:
    report = search_report(model, result)
    return "\n".join(line.plain for line in lines_of(report, width, verbose=True))


def stated_about(model: Model, **change: Any) -> list[str]:
    """Return what a report says only if ``after_gst`` makes this change. It must say something."""

    def texts(phased: Model) -> list[str]:
        report = search_report(phased, result_of(phased))
        return [text for _, text in (*report.overview, *report.details)]

    usual = texts(after_gst(model))
    added = [text for text in texts(after_gst(model, **change)) if text not in usual]
    assert added
    return added


def warnings_of(model: Model, result: Result) -> tuple[str, ...]:
    return search_report(model, result).warnings


# --- text --------------------------------------------------------------------------------------


def test_the_verdict_comes_first_and_names_its_bounds() -> None:
    model = paxos(nodes=3, ballots=2)
    text = text_of(model, result_of(model, pruned={"ballots <= 2": 9}))

    assert text.startswith("HOLDS  paxos")
    assert "ballots <= 2" in text
    assert text == snapshot("""\
HOLDS  paxos: 4 properties, in every reachable state within these bounds
  properties    agreement, validity, integrity, some decision
  protocol      Paxos on n1, n2 and n3
  network       messages may be reordered or delayed forever, but not duplicated
  faults        none
  constants     phase1.size=2, phase2.size=2
  requests      each of n1 and n2: up to 1 request, with the command 'a' or 'b'
  bound         ballots <= 2 (pruned 9 transitions)
  visited       20,000 distinct states, depth 7
  vacuous       integrity has nothing to check; rerun with paxos --network
                duplicating
  time          2.00 s, after 1.00 s to load the kernel
  symmetry      not used (a and b)
  actions       request: 5; receive Prepare: 5; receive Promise: 5; receive
                Accept: 5; receive Accepted: 5
  transitions   40,000
  rate          10k states/s, 20k transitions/s
  memory        640.0 kB, 32.0 bytes per state
  explorer      engine, 1 worker
  HOLDS         agreement: No two decisions have different values.
  HOLDS         validity: Every value decided was proposed.
  HOLDS         integrity: Each node decides at most once, even if it restarts.
  HOLDS         some decision (reached): Some node decides.
  HOLDS         no handler raises: No handler raises an exception.\
""")


def test_every_property_is_listed_with_its_sentence() -> None:
    model = paxos()
    lines = [x for x in text_of(model, result_of(model), width=120).splitlines() if "HOLDS" in x]

    for prop in model.properties:
        (line,) = [line for line in lines if line.split(maxsplit=1)[-1].startswith(prop.name)]
        assert prop.description in line


def test_a_holds_names_the_properties_that_fit_in_two_lines() -> None:
    few, many = paxos(), raft_full()
    names = dict(search_report(few, result_of(few)).overview)["properties"]
    first, second, third = (
        text_of(many, result_of(many)).partition("  properties")[2].split("\n")[:3]
    )
    *shown, rest = f"{first} {second}".split(",")

    assert names == ", ".join(prop.name for prop in few.properties)
    assert rest.split()[-3:] == ["and", str(len(many.properties) - len(shown) - 1), "more"]
    assert third.split()[0] == "scope"


def test_rates_exclude_compilation() -> None:
    """20,000 states in 2 seconds, before which one was spent compiling: 10,000 a second."""
    model = paxos()
    output = text_of(model, result_of(model))

    assert "10k states/s, 20k transitions/s" in output
    assert "32.0 bytes per state" in output  # 640,000 / 20,000


def test_counts_up_to_symmetry_are_marked() -> None:
    model = paxos()
    output = text_of(model, result_of(model, symmetry=2))

    assert "a and b interchangeable: 2 perm" in " ".join(output.split())
    assert "20,000 distinct states (up to symmetry)" in output
    assert "up to symmetry" not in text_of(model, result_of(model))


def test_an_incomplete_search_claims_nothing() -> None:
    model = paxos()
    result = result_of(model, stopped="reached 10 states", examples={})
    output = text_of(model, result)

    assert output.startswith("INCOMPLETE  paxos: reached 10 states")
    assert "HOLDS" not in output
    report = search_report(model, result)
    assert {each.verdict for each in report.parts} == {Verdict.INCOMPLETE}
    assert report["agreement"].summary == snapshot("not violated so far")
    assert report["some decision"].summary == snapshot("not reached")


def test_a_network_that_may_drop_nothing_is_not_said_to_lose_messages() -> None:
    model = paxos(network=Network(delivery=Delivery.FIFO, lossy=True, drops=0))
    network = dict(search_report(model, result_of(model)).overview)["network"]

    assert "lost" not in network.partition("but not")[0]


def test_the_environment_is_described_in_words() -> None:
    network = Network(lossy=True, drops=2)
    model = paxos(network=network, faults=Faults(crashes=1, disk_losses=2))
    rows = dict(search_report(model, result_of(model)).overview)

    assert [rows["network"], rows["faults"], rows["requests"]] == snapshot(
        [
            "messages may be reordered, delayed forever or lost (up to 2), but not duplicated",
            "up to 1 crash, 2 disk losses, between steps or between two effects of a step",
            "each of n1 and n2: up to 1 request, with the command 'a' or 'b'",
        ]
    )


@pytest.mark.parametrize(
    ("network", "wording"),
    [
        (
            Network(delivery=Delivery.DUPLICATING),
            snapshot("messages may be reordered, duplicated or delayed forever"),
        ),
        (
            Network(capacity=1),
            snapshot("messages may be reordered or delayed forever, but not duplicated or lost"),
        ),
        (
            Network(delivery=Delivery.FIFO),
            snapshot(
                "messages between two nodes may be delayed forever, but not reordered, duplicated or lost"
            ),
        ),
        (
            Network(delivery=Delivery.FIFO, resets=1),
            snapshot(
                "messages between two nodes may be delayed forever, but not reordered or duplicated; they are lost only when their connection breaks, in a crash or in up to 1 reset"
            ),
        ),
    ],
)
def test_the_network_is_described_by_what_may_happen(network: Network, wording: str) -> None:
    model = paxos(network=network)

    assert dict(search_report(model, result_of(model)).overview)["network"] == wording


def test_a_liveness_check_delays_no_message_forever() -> None:
    model = paxos(liveness=True)
    report = search_report(model, result_of(model))

    assert "forever" not in report.text()
    assert dict(report.overview)["assuming"].startswith("weak fairness for deliveries")


def test_a_property_of_messages_can_tell_a_loss_from_a_delay() -> None:
    model = replace(paxos(), properties=(always(Subject.NETWORK)(lambda _, sent: bool(sent)),))

    assert dict(search_report(model, result_of(model)).overview)["network"].endswith("or lost")


@pytest.mark.parametrize(
    ("change", "expected"),
    [
        (
            {"empty_at_gst": True},
            snapshot(
                [
                    "at GST, no message is left in flight",
                    "may occur in any state; messages in flight are lost",
                ]
            ),
        ),
        (
            {"network": Network(delivery=Delivery.FIFO), "empty_at_gst": True},
            snapshot(
                [
                    "at GST, no message is left in flight",
                    "after GST, messages between two nodes may be briefly delayed, but not reordered, duplicated or lost",
                    "may occur in any state; messages in flight are lost",
                ]
            ),
        ),
        (
            {"network": Network(lossy=True)},
            snapshot(
                [
                    "after GST, messages may be reordered, briefly delayed or lost, but not duplicated",
                    "the messages in flight arrive before any reply to them, and before any other step",
                ]
            ),
        ),
        ({"requests": ()}, snapshot(["- clients send no requests"])),
        (
            {"requests": Requests(nodes=("n2",), commands=("a",))},
            snapshot(["- clients send other requests, to n2"]),
        ),
        (
            {"protocol": paxos(protocol=ForgetsPromises).protocol},
            snapshot(["- the nodes run a variant (ForgetsPromises) that may omit steps"]),
        ),
        (
            {"assumptions": ("clients are honest",)},
            snapshot(["clients are honest (after GST)", "- clients are honest"]),
        ),
    ],
)
def test_what_changes_at_gst_is_stated(change: dict[str, Any], expected: list[str]) -> None:
    assert stated_about(paxos(), **change) == expected


def test_clocks_that_stop_at_gst_are_stated() -> None:
    assert stated_about(raft_leases(), skew=None) == snapshot(["- no clock ticks"])


@pytest.mark.thorough
def test_a_sweep_states_the_bounds_and_assumptions_that_its_ranges_do_not_show() -> None:
    def model(*, ballots: Annotated[int, Vary(1, 2)] = 1) -> Model:
        base = paxos(nodes=1, ballots=ballots, faults=Faults(crash_stops=1, nodes=("n1",)))
        bounds = *base.bounds, Bound("fixed", lambda _: True)
        before = replace(
            base, bounds=bounds, assumptions=("honest clients",), timer_budgets={"retry": ballots}
        )
        return after_gst(before, empty_at_gst=True, bounds=bounds)

    report = check(model, sweep=True, workers=1)
    rows = dict(report.overview)

    assert report
    assert rows["bounds"].endswith("fixed")
    assert "each node fires retry at most once before GST" in str(report)
    assert "each node fires retry at most 2 times before GST" in str(report)
    assert "partial synchrony with a GST" in str(report)
    assert "honest clients" in str(report)
    assert "at GST, no message is left in flight" in str(report)
    verbose = " ".join(report.text(verbose=True).split())
    faults = "only n1: up to 1 crash-stop, between steps or between two effects of a step"
    assert verbose.count(faults) == 2  # once for each configuration
    assert "may occur in any state; messages in flight are lost" in verbose


def test_the_assumptions_of_one_node_hide_neither_its_bounds_nor_its_requests() -> None:
    rows = dict(check(replace(paxos(nodes=1, ballots=1), assumptions=("honest clients",))).overview)

    assert rows["bound"].startswith("ballots <= 1")
    assert rows["requests"] == snapshot("n1: up to 1 request, with the command 'a' or 'b'")


def test_the_assumptions_of_a_transition_system_do_not_hide_its_bounds() -> None:
    class Counter(TransitionSystem[int]):
        def initial(self) -> Iterator[int]:
            yield 0

        @action
        def increment(self, value: int) -> Iterator[int]:
            yield value + 1

    bound = Bound("value <= 2", lambda value: value <= 2)
    model = Model(protocol=Counter(), properties=(), bounds=(bound,), assumptions=("no overflow",))

    assert dict(check(model).overview)["bound"] == "value <= 2 (pruned 1 transition)"


@pytest.mark.parametrize(
    ("name", "option", "lines"),
    [
        (
            "hotstuff-chained",
            "--views=6",
            snapshot(
                [
                    "the Byzantine replicas (1 of 4) lead every view",
                    "views <= 6",
                    "locks and votes only rise, timing gains nothing, and certificates overlap",
                    "replicas get only proposals, and an extra one only restricts later votes",
                    "honest replicas all have one name, and valid blocks are empty",
                ]
            ),
        ),
        (
            "hotstuff",
            "--values=2",
            snapshot(
                [
                    "n1 leads every view",
                    "distinct commands <= 2",
                    "no block is empty",
                    "a Byzantine leader keeps only the votes of the latest phase",
                    "a Byzantine node sends only replays, and what the protocol lists",
                ]
            ),
        ),
        (
            "hotstuff",
            "--views=3",
            snapshot(
                [
                    "n1 leads every view",
                    "distinct commands <= 1",
                    "no block is empty",
                    "a Byzantine leader keeps only the votes of the latest phase",
                    "a Byzantine node sends only replays, and what the protocol lists",
                ]
            ),
        ),
        (
            "raft-recovery",
            "--writers=0",
            snapshot(
                [
                    "a snapshot is sent in two chunks",
                    "no property reads the empty reply to a no-op or a change of members",
                    "once n1 forces a new cluster, no other server runs or joins it",
                ]
            ),
        ),
        ("paxos", "--proposers=1", snapshot(["only n1 may propose"])),
        (
            "zab",
            "--disk-losses=1",
            snapshot(
                [
                    "only n1 and n2 may lead and get requests",
                    "a node that retires after a disk loss counts as down",
                    "no node sends a ping",
                ]
            ),
        ),
        ("register", "--clients=2", snapshot(["only n1 and n2 may get calls"])),
        ("register", "--writers=1", snapshot(["only n1 may write"])),
    ],
)
def test_a_limit_that_is_not_a_bound_is_stated(name: str, option: str, lines: list[str]) -> None:
    model = find(name).model(option)
    scope = [
        text for label, text in search_report(model, result_of(model)).overview if label == "scope"
    ]

    assert scope
    assert scope == lines


def test_a_replicated_service_is_named_after_its_log() -> None:
    assert raft_full().protocol_name == "FullRaft"
    assert raft_sessions().protocol_name == "Raft"


def test_a_replicated_role_is_named_after_its_log() -> None:
    model = Model(protocol=Roles(server=raft_full().protocol), properties=())

    assert "server: FullRaft on " in text_of(model, result_of(model))


@pytest.mark.parametrize("width", [60, 80, 120])
def test_no_line_is_too_wide_or_ends_in_blanks(width: int) -> None:
    model = paxos(network=Network(lossy=True), faults=Faults(crashes=1))

    for line in text_of(model, result_of(model), width).splitlines():
        assert len(line) <= width
        assert line == line.rstrip()


def test_hostile_names_reach_no_terminal() -> None:
    model = replace(paxos(), name="\x1b]0;owned\x07[bold]")

    assert "\x1b" not in text_of(model, result_of(model))
    assert "[bold]" in text_of(model, result_of(model))


# --- warnings ----------------------------------------------------------------------------------


def test_a_result_without_gaps_has_no_warning() -> None:
    model = paxos()

    assert warnings_of(model, result_of(model)) == ()


def test_a_property_never_reached_is_the_verdict() -> None:
    model = paxos()
    result = result_of(model, examples={"some decision": False})
    output = text_of(model, result)

    assert output.startswith("VACUOUS  paxos: some decision")
    assert output.splitlines()[0] == snapshot(
        "VACUOUS  paxos: some decision: satisfied by no state within these bounds"
    )
    assert "HOLDS" not in str(search_report(model, result))


@pytest.mark.parametrize(
    ("environment", "missing"),
    [
        ({"faults": Faults(crashes=1)}, ["crashes", "restarted"]),
        ({"faults": Faults(crash_stops=1)}, ["crash stops"]),
        ({"faults": Faults(disk_losses=1)}, ["disk losses", "restarted"]),
        ({"network": Network(lossy=True)}, ["lose"]),
    ],
)
def test_a_fault_that_is_allowed_and_never_happens_is_a_warning(
    environment: dict[str, Any], missing: list[str]
) -> None:
    model = paxos(**environment)
    found = warnings_of(model, result_of(model))

    assert len(found) == len(missing)
    for word, warning in zip(missing, found, strict=True):
        assert word in warning


def test_faults_that_happen_cause_no_warning() -> None:
    model = paxos(network=Network(lossy=True), faults=Faults(crashes=1))
    steps = EVERY_STEP | {"request, crash": 1, "recover": 1, "lose Prepare": 1}

    assert warnings_of(model, result_of(model, actions=steps)) == ()


def test_an_expected_step_that_no_node_survives_is_a_warning() -> None:
    model = replace(paxos(faults=Faults(crashes=1)), expected_actions=("fire retry",))
    steps = EVERY_STEP | {"crash": 1, "recover": 1, "fire retry, crash": 8}

    (warning,) = warnings_of(model, result_of(model, actions=steps))
    assert "fire retry" in warning


def test_an_incomplete_search_has_no_warning_about_coverage() -> None:
    model = paxos(faults=Faults(crashes=1))
    result = result_of(model, stopped="reached 1 second", actions={})

    assert warnings_of(model, result) == ()


@dataclass(frozen=True)
class Idle(Protocol[int, str]):
    """Does nothing."""

    nodes: tuple[NodeId, ...] = node_ids(1)

    def start(self, node: NodeId) -> Step[int]:
        return Step(0)

    def receive(self, state: int, source: NodeId, message: str) -> None:
        """Ignore the message."""


def test_a_model_without_properties_is_a_warning() -> None:
    model = Model(name="idle", protocol=Idle(), properties=())
    result = result_of(model, states=1, transitions=0, depth=0, actions={}, examples={})

    assert any("no property" in warning for warning in warnings_of(model, result))
    assert "1 distinct state, depth 0\n" in text_of(model, result)
    assert "  transitions   0\n" in text_of(model, result)


# --- numbers -----------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        (count(1, "state"), "1 state"),
        (count(1225, "state"), "1,225 states"),
        (count(2, "crash", "crashes"), "2 crashes"),
        (duration(0.4921), "0.49 s"),
        (duration(12.34), "12.3 s"),
        (duration(59.99), "1 min 00 s"),
        (duration(125), "2 min 05 s"),
        (duration(11_220), "3 h 07 min"),
        (size(0), "0 bytes"),
        (size(999), "999 bytes"),
        (size(4_890_000), "4.9 MB"),
        (size(312_400_000), "312.4 MB"),
        (size(6e9), "6.0 GB"),
        (rate(3_600_000, "states"), "3.6M states/s"),
        (rate(1_260, "states"), "1.3k states/s"),
    ],
)
def test_numbers_are_formatted_with_units(text: str, expected: str) -> None:
    assert text == expected


def test_further_lines_hang_below_the_first() -> None:
    lines = [line.plain for line in hang("  label  ", "one two three four five six", 30)]

    assert lines == ["  label  one two three four", "         five six"]


# --- progress ----------------------------------------------------------------------------------


class Clock:
    """A clock set by the test."""

    now = 0.0

    def __call__(self) -> float:
        return self.now


def test_each_of_two_compilations_in_a_row_is_announced(capsys: pytest.CaptureFixture[str]) -> None:
    with progress(quiet=False, clock=Clock()) as watch:
        watch(Progress("compiling", kernel_parts=("covering search", "temporal properties")))
        watch(Progress("compiling", kernel_parts=("random walks",)))

    first, second = capsys.readouterr().err.splitlines()
    assert "covering search, temporal properties" in first
    assert "random walks" in second


def test_compiling_is_announced_and_then_a_line_comes_every_ten_seconds(
    capsys: pytest.CaptureFixture[str],
) -> None:
    clock = Clock()
    with progress(quiet=False, clock=clock) as watch:
        watch(Progress("compiling", kernel_parts=("random walks",)))
        for second in range(1, 26):
            clock.now = float(second)
            watch(Progress("exploring", 1000 * second, 3, 50, memory=2_000_000))
    output = capsys.readouterr()

    lines = output.err.splitlines()
    assert output.out == ""
    assert len(lines) == 3
    assert "compiling" in lines[0]
    assert "random walks" in lines[0]
    assert lines[1].split("  ") == [
        "11.0 s", "11,000 states", "1k states/s", "depth 3", "frontier 50", "2.0 MB",
    ]  # fmt: skip
    assert "21,000 states" in lines[2]


def test_no_rate_includes_compilation() -> None:
    """A kernel may be compiled in the middle of a search."""
    clock = Clock()
    line = ProgressLine(clock)

    def shown(second: int, snapshot: Progress) -> str:
        clock.now = second
        line.update(snapshot)
        return line.text()

    assert "/s" not in shown(0, Progress("exploring", 1))
    assert "/s" not in shown(1, Progress("compiling", 8))
    assert "/s" not in shown(60, Progress("exploring", 500))
    assert "2k states/s" in shown(61, Progress("exploring", 2500))


def test_a_line_has_no_rate_and_no_memory_of_zero() -> None:
    clock = Clock()
    line = ProgressLine(clock)
    line.update(Progress("exploring", 7))
    clock.now = 1.0
    line.update(Progress("exploring", 7))

    assert line.text().split("  ") == ["1.00 s", "7 states", "depth 0", "frontier 0"]


def test_quiet_suppresses_progress(capsys: pytest.CaptureFixture[str]) -> None:
    clock = Clock()
    with progress(quiet=True, clock=clock) as watch:
        watch(Progress("compiling"))
        clock.now = 60.0
        watch(Progress("exploring"))

    assert capsys.readouterr() == ("", "")


@pytest.mark.parametrize(
    ("changes", "has_note"),
    [
        ({}, True),
        ({"faults": Faults(crash_stops=1)}, False),
        ({"network": Network(lossy=True)}, False),
        ({"protocol": Idle()}, False),
        ({"protocol": paxos().protocol}, False),
    ],
)
def test_holds_without_faults_suggests_writing_recover(
    changes: dict[str, Any], *, has_note: bool
) -> None:
    model = replace(Model(protocol=Idle(node_ids(2)), properties=()), **changes)
    rows = dict(search_report(model, result_of(model)).overview)

    assert ("recover()" in rows.get("note", "")) is has_note


def test_a_boolean_observation_is_shown_with_its_state() -> None:
    model = journal(lambda state: bool(state.log), lambda one, other: not (one and other))

    end = str(check(model, reference=True)).partition("Violation, after step 2")[2]

    assert " ".join(end.split()).startswith(
        "n1 is observed as True in state log = (7,) n2 is observed as True in state log = (7,)"
    )


@pytest.mark.usefixtures("compiled")
def test_a_result_with_only_temporal_properties_counts_no_evaluations() -> None:
    @eventually(Subject.NODE)
    def written(state: Writer) -> bool:
        return bool(state.log)

    text = check(Model(protocol=Journal(node_ids(1)), properties=(written,))).text(verbose=True)

    assert "handler call" in text
    assert "evaluation" not in text
