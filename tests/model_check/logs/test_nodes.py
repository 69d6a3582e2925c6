"""The logs of clusters, whose silent steps are too many for a search of all runs."""

from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

import pytest
from inline_snapshot import snapshot

from paxiom import (
    Delivery,
    Lead,
    Model,
    Network,
    NodeId,
    Protocol,
    Report,
    Requests,
    Send,
    Step,
    TakenStep,
    UserError,
    Verdict,
    node_ids,
    replay,
)
from paxiom.model_check.explore.progress import Progress
from paxiom.model_check.logs import check
from paxiom.model_check.report.progress import ProgressLine
from paxiom.protocols import raft
from support.helpers.log_files import write_log

pytestmark = pytest.mark.usefixtures("paxiom")  # for its empty directory

CONNECTIONS = Network(delivery=Delivery.FIFO, resets=1)


@pytest.fixture(autouse=True)
def fewer_min_states(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(check, "MIN_STATES", 4_800)


def terms(step: TakenStep) -> Iterator[str]:
    """The votes are silent."""
    if step.action == "recover":
        yield "restart"
    if step.before and step.after and step.after.term > step.before.term:
        yield str(step.after.term)
    if any(isinstance(effect, Lead) for effect in step.effects):
        yield "lead"


def votes(step: TakenStep) -> Iterator[str]:
    if step.before and step.after:
        before, after = step.before.stable, step.after.stable
        if (before.term, before.vote) != (after.term, after.vote):
            yield f"{after.term}:{after.vote or ''}"
    yield from (word for word in terms(step) if not word.isdigit())


def checked(model: Model, words: Any, logs: str, **options: Any) -> Report:
    """Check logs such as "1 lead | 1", which are those of n1 and n2."""

    def logged(step: TakenStep) -> list[dict[str, str]]:
        return [{"$file": step.node, "word": word} for word in words(step)]

    files = [
        write_log(f"n{number}", ({"word": word} for word in log.split()))
        for number, log in enumerate(logs.split("|"), start=1)
    ]
    return replay(model, files, logged=logged, **options)


@pytest.mark.thorough
@pytest.mark.parametrize("network", [None, Network(), CONNECTIONS])
@pytest.mark.parametrize(
    "logs",
    [
        "1 2 3 lead | 1 lead 2 3 | 1 2 lead 3",
        "1 lead restart 2 | 1 restart 2 | restart 1 2 lead",
    ],
)
def test_terms_are_explained_although_votes_heartbeats_and_requests_are_silent(
    logs: str, network: Network | None
) -> None:
    model = raft(network=network)

    report = checked(model, terms, logs)

    assert report.verdict is Verdict.PASSED
    assert report.trace
    assert replay(model, report.trace)


@pytest.mark.thorough
@pytest.mark.parametrize("network", [None, CONNECTIONS])
def test_a_second_leader_is_rejected_although_requests_are_silent(network: Network | None) -> None:
    report = checked(raft(network=network), votes, "1:n1 lead | 1:n2 lead | 1:n1")

    assert report.verdict is Verdict.VIOLATED
    assert report.summary == "no run explains n2, line 2"
    assert '"request"' in dict(report.overview)["assumed"]


@pytest.mark.thorough
@pytest.mark.parametrize("voters", ["1", "1 2 3", "1 | 1 | 1"])
def test_two_leaders_of_a_term_are_rejected_although_either_may_have_had_the_votes(
    voters: str,
) -> None:
    logs = f"1 lead | 1 lead | {voters}"

    report = checked(raft(nodes=logs.count("|") + 1, requests=0, noop=False), terms, logs)

    assert report.summary in {
        "no run explains n1, line 2 together with n2, line 2",
        "no run explains n2, line 2 together with n1, line 2",
    }
    assert dict(report.overview)["assumed"] == "no limit on the silent steps"


@pytest.mark.thorough
def test_a_step_counts_at_the_time_of_its_first_line() -> None:
    """n2 takes long to log its vote. Only the last line of n3 is wrong."""

    def logged(step: TakenStep) -> list[dict[str, str]]:
        return [{"$file": step.node, "word": word} for word in (*terms(step), *votes(step))]

    logs = {
        "n1": {1: "1", 2: "1:n1", 5: "lead", 6: "lead"},
        "n2": {3: "1", 9: "1:n1"},
        "n3": {20: "lead"},
    }
    files = [
        write_log(name, ({"time": time, "word": word} for time, word in lines.items()))
        for name, lines in logs.items()
    ]

    report = replay(raft(), files, logged=logged, time_key="time", max_skew=0)

    assert report.summary == "no run explains n3, line 1"


@pytest.mark.thorough
def test_a_node_crashes_early_enough_to_get_a_message_on_its_new_connection() -> None:
    lines = "n1 1:n1, n2 1:n1, n1 lead, n3 restart, n3 1:n1, n2 2:n2, n3 2:n2, n1 restart, n1 2:n2"
    log = write_log("log", ({"line": line} for line in lines.split(", ")))

    def logged(step: TakenStep) -> list[dict[str, str]]:
        return [{"line": f"{step.node} {word}"} for word in votes(step)]

    assert replay(raft(network=CONNECTIONS), log, logged=logged, max_states=5_000)


def elections(count: int) -> list[list[str]]:
    """Return the logs of some terms, whose leaders take turns."""
    logs: list[list[str]] = [[], [], []]
    for term in range(1, count + 1):
        for log in logs:
            log.append(f"{term}:n{term % 3 + 1}")
        logs[term % 3].append("lead")
    return logs


def joined(logs: list[list[str]]) -> str:
    return " | ".join(map(" ".join, logs))


@pytest.mark.thorough
def test_the_work_for_a_line_does_not_grow_with_the_log() -> None:
    def calls(count: int) -> int:
        steps = []
        logs = joined(elections(count))
        assert checked(raft(), lambda step: steps.append(1) or votes(step), logs)
        return len(steps)

    assert calls(120) < 4.4 * calls(30)


@pytest.mark.thorough
def test_a_long_run_is_saved_without_its_stale_messages_and_replays() -> None:
    report = checked(raft(), votes, joined(elections(50)))

    assert report.trace
    assert max(len(step.flight) for step in report.trace.steps) < 20
    replayed = replay(raft(), report.trace)
    assert (replayed.verdict, replayed.overview) == (Verdict.PASSED, ())


@pytest.mark.thorough
def test_a_long_log_is_rejected_with_a_limit_on_delays() -> None:
    logs = elections(20)
    logs[1].insert(-1, "lead")

    report = checked(raft(), votes, joined(logs), max_silent={"request": 0})

    assert report.summary == f"no run explains n2, line {len(logs[1]) - 1}"
    assert dict(report.overview)["assumed"] == snapshot(
        'at most 0 silent steps "request" at each node; up to the end of this run, no message is more than 10 of its lines late; to assume less, raise --max-states'
    )


# --- silent steps without end ------------------------------------------------------------------


@dataclass(frozen=True)
class Batcher(Protocol[int, int]):
    """n1 counts requests, and tells n2 the count once it is a multiple of ``size``."""

    size: int
    nodes: tuple[NodeId, ...] = node_ids(2)

    def start(self, node: NodeId) -> Step[int]:
        return Step(0)

    def request(self, state: int, command: object) -> Step[int]:
        return Step(state + 1, [] if (state + 1) % self.size else [Send(self.nodes[1], state + 1)])

    def receive(self, state: int, source: NodeId, message: int) -> Step[int] | None:
        return Step(message) if message > state else None


def batches(size: int, logs: str, **options: Any) -> Report:
    def counts(step: TakenStep) -> list[str]:
        return [str(step.after)] if step.action.startswith("receive") else []

    requests = Requests(nodes=("n1",), commands=("add",))
    model = Model(protocol=Batcher(size), properties=(), requests=requests)
    return checked(model, counts, logs, **options)


@pytest.mark.parametrize(("size", "logs"), [(1, "| 3 40"), (30, "| 30 90"), (300, "| 300")])
def test_a_line_that_needs_many_silent_requests_is_explained(size: int, logs: str) -> None:
    assert batches(size, logs).verdict is Verdict.PASSED


@pytest.mark.thorough
def test_a_log_is_not_rejected_while_more_silent_steps_let_the_model_log_more() -> None:
    report = batches(1, "| 3 2", max_states=8_000)

    assert report.verdict is Verdict.INCOMPLETE
    assert dict(report.overview)["silent steps"] == snapshot(
        'most states came from "request". Log those, or limit them, as in --max-silent request=3 (max_silent=)'
    )


@pytest.mark.parametrize(
    ("logs", "limit", "verdict"),
    [("| 3 2", 5, Verdict.VIOLATED), ("| 2 3", 3, Verdict.PASSED), ("| 2 3", 2, Verdict.VIOLATED)],
)
def test_a_limit_on_a_silent_action_decides_and_is_stated(
    logs: str, limit: int, verdict: Verdict
) -> None:
    report = batches(1, logs, max_silent={"request": limit})

    assert report.verdict is verdict
    assumed = f'at most {limit} silent steps "request" at each node'
    assert dict(report.overview).get("assumed") == (None if report else assumed)


@pytest.mark.parametrize("limits", [{"request": -1}, {"request": 1.5}, {1: 1}, ["request"], 3])
def test_a_limit_that_is_no_count_is_refused(limits: Any) -> None:
    with pytest.raises(UserError, match="max_silent must be like"):
        batches(1, "| 1", max_silent=limits)


@dataclass(frozen=True)
class GroupCommit(Protocol[tuple[str, ...], int]):
    """n1 collects ``size`` commands, and tells n2 how many of them are "a"."""

    size: int
    nodes: tuple[NodeId, ...] = node_ids(2)

    def start(self, node: NodeId) -> Step[tuple[str, ...]]:
        return Step(())

    def request(self, state: tuple[str, ...], command: Any) -> Step[tuple[str, ...]]:
        batch = (*state, command)
        is_full = len(batch) == self.size
        return Step((), [Send(self.nodes[1], batch.count("a"))]) if is_full else Step(batch)

    def receive(self, state: tuple[str, ...], source: NodeId, message: int) -> Step[Any]:
        return Step(state)


def group_commit(size: int, word: Any, logs: str) -> Report:
    def received(step: TakenStep) -> list[str]:
        return [word(step.arguments["message"])] if step.action.startswith("receive") else []

    requests = Requests(nodes=("n1",), commands=("a", "b"))
    model = Model(protocol=GroupCommit(size), properties=(), requests=requests)
    return checked(model, received, logs, max_states=12_000, accept=["indistinct lines"])


@pytest.mark.parametrize("size", [14, 60])
def test_a_batch_is_explained_although_its_requests_have_too_many_orders(size: int) -> None:
    assert group_commit(size, lambda _: "batch", "| batch batch").verdict is Verdict.PASSED


@pytest.mark.thorough
def test_a_log_is_not_rejected_if_a_long_repetition_logs_something_new() -> None:
    """The log is correct, but no search happens to choose "b" thirty times."""
    assert group_commit(30, str, "| 0").verdict is Verdict.INCOMPLETE


@dataclass(frozen=True)
class LockServer(Protocol[Any, str]):
    """n1 has a queue of the clients that want the lock. The holder pings it, and gets pongs."""

    nodes: tuple[NodeId, ...] = node_ids(3)

    def start(self, node: NodeId) -> Step[Any]:
        return Step(() if node == self.nodes[0] else "idle")

    def timers(self, state: Any) -> tuple[str, ...]:
        return {"idle": ("want",), "holding": ("ping", "release")}.get(state, ())

    def fire(self, state: Any, timer: Any) -> Step[Any]:
        after = {"want": "waiting", "ping": "holding", "release": "idle"}[timer]
        return Step(after, [Send(self.nodes[0], timer)])

    def receive(self, state: Any, source: NodeId, message: str) -> Step[Any]:
        if message in ("ping", "pong"):
            return Step(state, [Send(source, "pong")] if message == "ping" else [])
        if message == "grant":
            return Step("holding")
        queue = (*state, source) if message == "want" else state[1:]
        is_granted = queue and queue[:1] != state[:1]
        return Step(queue, [Send(queue[0], "grant")] if is_granted else [])


@pytest.mark.thorough
@pytest.mark.parametrize("delivery", [Delivery.ONCE, Delivery.FIFO])
@pytest.mark.parametrize(
    ("logs", "summary"),
    [
        ("n2 n3 | holding idle | holding", "explains 5 lines"),
        ("n2 n3 | holding | holding", "no run explains n1, line 2"),
        ("n2 n3 | holding idle | bogus", "no run explains n3, line 1"),
    ],
)
def test_a_queue_of_requests_and_silent_pings_do_not_prevent_a_verdict(
    delivery: Delivery, logs: str, summary: str
) -> None:
    def words(step: TakenStep) -> list[str]:
        if step.node == "n1":
            return [send.to for send in step.effects if send.message == "grant"]
        return [step.after] if (step.before == "holding") != (step.after == "holding") else []

    model = Model(protocol=LockServer(), properties=(), network=Network(delivery=delivery))

    assert summary in checked(model, words, logs).summary


def test_a_limit_on_an_action_that_is_never_silent_gets_a_warning() -> None:
    report = batches(1, "| 1", max_silent={"request": 1, "requst": 1})

    assert [warning.name for warning in report.warnings] == ["unused limit"]
    assert '"requst"' in report.warnings[0]


def test_the_progress_counts_the_lines_that_are_explained() -> None:
    reports: list[Progress] = []
    batches(1, "| 1 2 3", on_progress=reports.append)
    line = ProgressLine(lambda: 0)

    line.update(Progress("explaining", states=70, explained=1_200, lines=5_000))

    assert {report.lines for report in reports if report.phase == "explaining"} == {3}
    assert "1,200 of 5,000 lines explained" in line.text()
