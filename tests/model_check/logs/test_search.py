"""Which logs a model explains, and what is checked on the run that explains them."""

from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

import pytest
from frozendict import frozendict
from inline_snapshot import snapshot

from paxiom import (
    Bound,
    Faults,
    Model,
    Network,
    NodeId,
    Report,
    Send,
    Subject,
    TakenStep,
    TransitionSystem,
    UserError,
    Verdict,
    action,
    replay,
)
from paxiom.model_check.logs.effort import Effort
from paxiom.model_check.logs.graph import SystemGraph
from paxiom.model_check.logs.order import Logs
from paxiom.model_check.logs.reading import Line
from paxiom.model_check.logs.search import FullSearch
from paxiom.model_check.logs.steps import SystemSteps
from paxiom.spec.property import Kind, Property
from support.helpers.log_files import write_log
from support.models.transition_tables import Automata, temporal, to

pytestmark = pytest.mark.usefixtures("paxiom")  # for its empty directory


@dataclass(frozen=True)
class Paths(TransitionSystem[str]):
    """Follows edges such as ("start", "a b", "end"), which logs a and b. None raises."""

    edges: tuple[tuple[str, str, str | None], ...]

    def initial(self) -> Iterator[str]:
        yield "start"

    @action(edge=lambda self: self.edges)
    def follow(self, state: str, edge: tuple[str, str, str | None]) -> Iterator[str]:
        source, _, target = edge
        if source == state:
            if target is None:
                raise KeyError(state)
            yield target


@dataclass(frozen=True)
class Counter(TransitionSystem[int]):
    """Counts without end, and can show its count."""

    def initial(self) -> Iterator[int]:
        yield 0

    @action
    def add(self, count: int) -> Iterator[int]:
        yield count + 1

    @action
    def show(self, count: int) -> Iterator[int]:
        yield count


COUNTER = Model(protocol=Counter(), properties=())


def words(step: TakenStep) -> list[dict[str, str]]:
    return [{"word": word} for word in step.arguments["edge"][1].split()]


def on_paths(
    edges: list[tuple[str, str, str | None]], logs: str, *properties: Property, **options: Any
) -> Report:
    """Check logs such as "a b | c", which are two files."""
    model = Model(protocol=Paths(tuple(edges)), properties=properties)
    files = [
        write_log(f"log{number}", ({"word": word} for word in log.split()))
        for number, log in enumerate(logs.split("|"), start=1)
    ]
    return replay(model, files, logged=words, **options)


def on_counter(counts: list[int], model: Model = COUNTER, **options: Any) -> Report:
    def shown(step: TakenStep) -> dict[str, int] | None:
        return {"count": step.after} if step.action == "show" else None

    log = write_log("log", ({"count": count} for count in counts))
    return replay(model, log, logged=shown, **options)


def states(report: Report) -> list[Any]:
    assert report.trace
    return [step.after and step.after.state for step in report.trace.steps]


def never(state: str) -> Property:
    return replace(temporal(Kind.ALWAYS, state.__ne__), name=f"never {state}")


# --- the search --------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("logs", "unexplained"),
    [
        ("a b c d", None),
        ("a b", None),
        ("a c d | b", None),
        ("a b d", "log1, line 3"),
        ("b a c", "log1, line 1"),
        ("a b c d d", "log1, line 5"),
        ("a d | c", "log1, line 2 or log2, line 1"),
    ],
)
def test_a_step_logs_all_its_lines_in_order_unless_the_log_ends(
    logs: str, unexplained: str | None
) -> None:
    report = on_paths([("start", "a b c", "next"), ("next", "d", "end")], logs)

    assert report.verdict is (Verdict.VIOLATED if unexplained else Verdict.PASSED)
    assert not unexplained or report.summary == f"no run explains {unexplained}"


@pytest.mark.parametrize("last", ["left", "right"])
def test_a_wrong_guess_at_the_first_line_is_taken_back_at_the_last(last: str) -> None:
    edges: list[Any] = [
        edge
        for side in ("left", "right")
        for edge in (("start", "a", side), (side, "a", side), (side, side, "end"))
    ]
    report = on_paths(edges, "a " * 30 + last)

    assert report.verdict is Verdict.PASSED
    assert states(report) == [last] * 30 + ["end"]


def test_a_wrong_guess_is_taken_back_although_silent_steps_follow_it_without_end() -> None:
    @dataclass(frozen=True)
    class Forked(TransitionSystem[int]):
        """Goes to 1, from where it counts forever, or to -1, from where it can end."""

        def initial(self) -> Iterator[int]:
            yield 0

        @action
        def move(self, count: int) -> Iterator[int]:
            yield from {0: (1, -1), -1: (-2,), -2: ()}.get(count, (count + 1,))

    def logged(step: TakenStep) -> dict[str, bool] | None:
        return {"is_first": step.before == 0} if step.before <= 0 else None

    log = write_log("log", [{"is_first": True}, {"is_first": False}])

    assert states(replay(Model(protocol=Forked(), properties=()), log, logged=logged)) == [-1, -2]


def test_the_full_search_is_not_exhausted_while_it_has_a_run_to_yield() -> None:
    """The last run ends within a step, so it has no state that is still to be expanded."""
    model = Model(protocol=Paths((("start", "a b", "end"),)), properties=())
    logs = Logs([[Line("log", 1, {"word": "a"})]])
    graph = SystemGraph(SystemSteps(model, words, frozendict()))
    search = FullSearch(graph, logs, Effort(logs, 10, lambda: None))

    points = search.search()

    assert next(points).positions == logs.end
    assert not search.is_exhausted
    assert not any(points)
    assert search.is_exhausted


def test_many_silent_steps_may_lie_between_two_lines() -> None:
    report = on_counter([2, 40, 40])

    assert report.verdict is Verdict.PASSED
    assert report.summary == "a run of 43 steps explains 3 lines"


def test_endless_silent_steps_leave_an_impossible_log_undecided() -> None:
    report = on_counter([5, 4], max_states=200)

    assert (report.verdict, report.exit_code) == (Verdict.INCOMPLETE, 3)
    assert report.summary == snapshot(
        "found no run that explains log, line 2: searched 200 states in vain"
    )


def test_a_cycle_of_silent_steps_does_not_prevent_a_verdict() -> None:
    edges: list[Any] = [("start", "", "other"), ("other", "", "start"), ("other", "a", "end")]

    assert on_paths(edges, "a a").verdict is Verdict.VIOLATED


def test_the_limit_counts_only_the_states_since_the_last_explained_line() -> None:
    assert on_counter(list(range(40)), max_states=20).verdict is Verdict.PASSED


def test_a_log_may_exceed_the_bounds_of_the_model() -> None:
    bounded = replace(COUNTER, bounds=(Bound("count < 2", lambda count: count < 2),))

    assert on_counter([1, 7], bounded).verdict is Verdict.PASSED


# --- properties --------------------------------------------------------------------------------

CHAIN: list[Any] = [("start", "a", "one"), ("one", "", "two"), ("two", "b", "three")]


@pytest.mark.parametrize(("state", "steps"), [("start", 0), ("two", 2), ("three", 3)])
def test_the_run_ends_at_the_first_state_that_violates_an_invariant(state: str, steps: int) -> None:
    report = on_paths(CHAIN, "a b", never("elsewhere"), never(state))

    assert (report.verdict, report.violated) == (Verdict.VIOLATED, f"never {state}")
    assert len(states(report)) == steps


def test_an_action_property_is_checked_on_a_silent_step() -> None:
    stays = Property("stays", "", Kind.STEP, Subject.NODE, lambda before, _: before != "one")

    assert on_paths(CHAIN, "a", stays).verdict is Verdict.PASSED
    assert on_paths(CHAIN, "a b", stays).violated == "stays"


def test_a_property_can_be_left_out() -> None:
    properties = never("one"), never("two")

    assert on_paths(CHAIN, "a b", *properties, without=["never one"]).violated == "never two"


def test_a_liveness_property_is_named_as_unchecked() -> None:
    report = on_paths(CHAIN, "a b", temporal(Kind.EVENTUALLY))

    assert report.verdict is Verdict.PASSED
    assert "eventually" not in report
    assert "eventually" in report.text()


def test_an_action_that_raises_is_reported_only_if_the_log_is_unexplained() -> None:
    edges: list[Any] = [("start", "a", "one"), ("one", "b", None), ("one", "c", "end")]
    report = on_paths(edges, "a b")

    assert on_paths(edges, "a c").verdict is Verdict.PASSED
    assert report.verdict is Verdict.VIOLATED
    assert "KeyError" in report.text()
    assert states(report) == ["one", None]


# --- nodes -------------------------------------------------------------------------------------

PING = Automata(
    (to("idle"), to("waiting")),
    {"idle": to("sent", n2="ping")},
    {("waiting", "ping"): to("pinged")},
)


def on_nodes(log: str, **environment: Any) -> Report:
    def timer_of_n1(step: TakenStep) -> dict[str, str] | None:
        is_logged = step.node == "n1" and step.action == "fire timer"
        return {"state": step.after} if is_logged else None

    protocol = Automata((to("idle"),), {"idle": to("busy"), "restarted": to("back")})
    model = Model(protocol=protocol, properties=(), **environment)
    lines = ({"state": state} for state in log.split())
    log_file = write_log("log", lines)
    return replay(model, log_file, logged=timer_of_n1, silent_faults=True, max_states=100)


@pytest.mark.parametrize(
    ("log", "crashes", "verdict"),
    [
        ("busy back back back", 1, Verdict.PASSED),
        ("busy back", 0, Verdict.VIOLATED),
        ("busy back busy", 1, Verdict.VIOLATED),
    ],
)
def test_with_silent_faults_a_model_with_one_crash_allows_any_number(
    log: str, crashes: int, verdict: Verdict
) -> None:
    assert on_nodes(log, faults=Faults(crashes=crashes)).verdict is verdict


def test_the_function_receives_the_node_the_arguments_the_states_and_the_effects() -> None:
    seen: list[TakenStep] = []
    model = Model(
        protocol=PING, properties=(), network=Network(lossy=True), faults=Faults(crashes=1)
    )

    assert not replay(model, write_log("log", [{"any": 1}]), logged=seen.append, max_states=100)

    ping, sent = {"source": "n1", "message": "ping"}, (Send(NodeId("n2"), "ping"),)
    assert TakenStep("fire timer", {"timer": "timer"}, "n1", "idle", "sent", sent) in seen
    assert TakenStep("receive ping", ping, "n2", "waiting", "pinged") in seen
    assert TakenStep("lose ping", ping, "n2", "waiting", "waiting") in seen
    assert TakenStep("crash", {"label": "crash"}, "n1", "idle", None) in seen
    assert TakenStep("recover", {}, "n1", None, "restarted") in seen


# --- the function ------------------------------------------------------------------------------


class Heart(TransitionSystem):
    """Beats until it stops."""

    def initial(self):
        yield 0

    @action
    def beat(self, beats):
        yield beats + 1

    @action
    def stop(self, _):
        yield -1


def with_function(logged: Callable[[TakenStep], Any], **options: Any) -> Report:
    model = Model(protocol=Paths(tuple(CHAIN)), properties=())
    lines = [{"level": "info", "word": word} for word in "xy"]
    return replay(model, write_log("log", lines), logged=logged, **options)


@pytest.mark.parametrize("nothing", [None, [], ()])
def test_a_function_that_logs_nothing_explains_no_line(nothing: object) -> None:
    report = with_function(lambda _: nothing)

    assert (report.verdict, report.summary) == (Verdict.VIOLATED, "no run explains log, line 1")
    assert ("possible", "nothing") in report.overview


@pytest.mark.parametrize("junk", [{}, [{}], [{"word": "x"}, None], "", "x", 0, False, True, {"x"}])
def test_a_result_that_is_no_entry_is_refused(junk: object) -> None:
    with pytest.raises(UserError, match=r"for the step follow\(.*return a dict with the keys"):
        with_function(lambda _: junk)


@pytest.mark.parametrize("error", [KeyError, TypeError, AssertionError])
def test_an_exception_in_the_function_is_no_verdict(error: type[Exception]) -> None:
    def broken(_: TakenStep) -> None:
        raise error("oops")

    with pytest.raises(UserError, match=rf"(?s)follow\(.*broken\(\).*{error.__name__}"):
        with_function(broken)


def test_a_function_may_yield_its_entries() -> None:
    def twice(_: TakenStep) -> Iterator[Mapping[str, str]]:
        yield {"word": "x"}
        yield {"word": "y"}

    assert with_function(twice).summary == "a run of 1 step explains 2 lines"


def test_a_log_may_have_only_one_kind_of_line() -> None:
    model = Model(protocol=Heart(), properties=())
    log = write_log("log", [{"event": "beat", "time": time} for time in (1, 2)])

    assert replay(model, log, logged=lambda step: {"event": step.action}).verdict is Verdict.PASSED


def test_a_constant_entry_is_a_finding_until_it_is_accepted() -> None:
    def constant(_: TakenStep) -> dict[str, str]:
        return {"level": "info"}

    assert with_function(constant).verdict is Verdict.VACUOUS
    assert with_function(constant, accept=["indistinct lines"]).verdict is Verdict.PASSED


@pytest.mark.parametrize(
    "options",
    [
        {"logged": words, "pdb": 1},
        {"logged": "words"},
        {"max_states": 5},
        {"without": ["p"]},
        {"silent_faults": True},
    ],
)
def test_the_options_of_logs_and_of_traces_do_not_mix(options: dict[str, Any]) -> None:
    with pytest.raises(UserError, match="--logged"):
        replay(COUNTER, Path("log"), **options)
