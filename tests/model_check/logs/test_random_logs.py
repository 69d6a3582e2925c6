"""The logs of random runs are explained, and altered logs get the verdict of a brute force."""

import re
from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass, replace
from decimal import Decimal
from functools import cache
from itertools import product
from math import inf
from pathlib import Path
from random import Random
from typing import Any

import pytest
from frozendict import frozendict

from paxiom import (
    Delivery,
    Faults,
    Model,
    Network,
    Report,
    Send,
    Step,
    TakenStep,
    Verdict,
    node_ids,
    replay,
)
from paxiom.model_check.logs.effort import Effort
from paxiom.model_check.logs.graph import Graph, NodeGraph, SystemGraph
from paxiom.model_check.logs.order import Logs
from paxiom.model_check.logs.reading import Line
from paxiom.model_check.logs.refuting import Refutation, Refuter
from paxiom.model_check.logs.steps import NodeSteps, SystemSteps
from paxiom.model_check.model.derivation import with_discards
from paxiom.model_check.model.environment import UNLIMITED, Status
from paxiom.model_check.model.unbounded import LONG, unbounded
from paxiom.model_check.semantics.declarations import Fail, Recover, Reset
from paxiom.model_check.semantics.global_state import initial_states, successors
from paxiom.spec.property import Kind
from support.helpers.log_files import write_log
from support.helpers.sample_sizes import seeds_by_tier
from support.models.random.descriptions import describe
from support.models.random.renderings import render
from support.models.random.systems import Tabled, random_system
from support.models.transition_tables import Automata, to
from support.oracles.brute_force_logs import Entry, Move, Reached, reached_positions

INSTANCES = "weak 0", "weak 1", "strong", "unfair"  # in the order of Tabled.tables
MAX_STATES = 20_000
SKEW = 2


@dataclass(frozen=True)
class Logger:
    """Gives each kind of step up to two entries, some of which are too vague to identify it."""

    seed: int
    files: int

    def entries(self, actor: str, action: str, value: object) -> list[Entry]:
        rng = Random(f"{self.seed} {actor} {action} {value}")  # noqa: S311 - reproducible
        forms = [{"event": action}, {"value": value}, {"actor": actor, "value": value}]
        chosen: list[Entry] = rng.choices(forms, k=rng.choice((0, 0, 1, 1, 1, 2)))
        if self.seed % 2:
            return [{**entry, "$file": f"log{rng.randrange(self.files)}"} for entry in chosen]
        return chosen


class SystemCase:
    """A transition system, whose steps are read from its tables."""

    silent_faults = False

    @property
    def skew(self) -> int | None:
        return SKEW if self.logger.seed % 3 else None

    def __init__(self, seed: int) -> None:
        self.logger = Logger(seed, files=1 + seed // 2 % 3)
        self.model: Model = replace(random_system(seed, Kind.ALWAYS), properties=())

    def starts(self) -> list[Any]:
        assert isinstance(self.model.protocol, Tabled)
        return list(self.model.protocol.starts)

    def steps(self, state: Any) -> list[Move]:
        assert isinstance(self.model.protocol, Tabled)
        return [
            Move(self.logger.entries(name, name.split()[0], after), after)
            for name, table in zip(INSTANCES, self.model.protocol.tables, strict=True)
            for after in table[state]
        ]

    def logged(self, step: TakenStep) -> list[Entry]:
        name = " ".join([step.action, *map(str, step.arguments.values())])
        return self.logger.entries(name, step.action, step.after)

    def recorded(self, step: Any) -> list[Entry]:
        timer = step.event["timer"]
        name = " ".join(map(str, timer.values()))
        return self.logger.entries(name, timer["$"], step.after.state)


class NodesCase(SystemCase):
    """A model with nodes, whose steps are those of the reference semantics."""

    def __init__(self, seed: int, *, silent_faults: bool) -> None:
        self.logger = Logger(seed, files=1 + seed // 2 % 3)
        self.silent_faults = silent_faults
        self.model = self.drawn(seed)
        lifted = unbounded(with_discards(self.model), LONG)  # a log may show an ignored message
        is_unlimited = lifted.faults.crashes and lifted.network.resets is None
        crashes: Any = UNLIMITED if is_unlimited else lifted.faults.crashes
        self.lifted = replace(lifted, faults=replace(lifted.faults, crashes=crashes))
        self._known_steps = cache(self._steps)

    def drawn(self, seed: int) -> Model:
        return render(replace(describe(seed), is_system=False, properties=(), gst=None))

    def entries(self, node: str, action: str, state: Any) -> list[Entry]:
        """Return what a step logs. The state is None, or that of a node, or its JSON."""
        phase = state["phase"] if isinstance(state, dict) else state and state.phase
        return self.logger.entries(node[:], action, phase)

    def starts(self) -> list[Any]:
        return list(initial_states(self.lifted))

    def steps(self, state: Any) -> list[Move]:
        return self._known_steps(state)

    def _steps(self, state: Any) -> list[Move]:
        def entries_of(step: Any) -> list[Entry]:
            local = step.outcome.local
            after = local.state if local.status is Status.UP else None
            return self.entries(step.node, step.outcome.action, after)

        def key_of(step: Any) -> Any:
            return step.node, step.event, step.outcome.alternative

        steps = list(successors(self.lifted, state))
        complete = {key_of(step): entries_of(step) for step in steps if not step.outcome.fault}
        found = []
        for step in steps:
            assert step.target
            entries, fails = entries_of(step), bool(step.outcome.fault)
            ordinary = [] if isinstance(step.event, Fail) else complete[key_of(step)]
            signs = [
                entry
                for entry in entries
                if not any(entry.items() <= line.items() for line in ordinary)
            ]
            kinds = isinstance(step.event, Recover), isinstance(step.event, Reset)
            faults = () if self.silent_faults else (step.node[:], fails, signs, *kinds)
            found.append(Move(entries, step.target, *faults))
        return found

    def logged(self, step: TakenStep) -> list[Entry]:
        return self.entries(step.node, step.action, step.after)

    def recorded(self, step: Any) -> list[Entry]:
        is_up = step.after.status is Status.UP
        return self.entries(step.node, step.action, step.after.state if is_up else None)


class FaultyCase(NodesCase):
    """Two small nodes with one kind of fault. An interrupted step often logs its ordinary lines."""

    def drawn(self, seed: int) -> Model:
        protocol = Automata(
            (to("idle"), to("waiting")),
            {"idle": to("sent", n2="ping", n1="unread"), "restarted": to("back")},
            {("waiting", "ping"): to("pinged", n1="pong"), ("sent", "pong"): to("done")},
            forgeries=("ping",),
        )
        environments: list[dict[str, Any]] = [
            {"faults": Faults(crashes=1)},
            {"faults": Faults(crash_stops=1)},
            {"faults": Faults(crashes=1, disk_losses=1)},
            {"faults": Faults(byzantine=1), "network": Network(delivery=Delivery.DUPLICATING)},
            {"faults": Faults(disk_losses=1), "network": Network(delivery=Delivery.FIFO, resets=1)},
            {"faults": Faults(crashes=1), "network": Network(delivery=Delivery.FIFO, resets=0)},
        ]
        return Model(protocol=protocol, properties=(), **environments[seed % len(environments)])

    def entries(self, node: str, action: str, state: Any) -> list[Entry]:
        ordinary, _, fault = action.partition(", ")
        lines = self.logger.entries(node[:], ordinary, len(ordinary) % 3)
        if not fault:
            return lines
        own = self.logger.entries(node[:], fault, len(fault) % 3)
        rng = Random(f"{self.logger.seed} {node[:]} {action}")  # noqa: S311 - reproducible
        return rng.choice(([], lines, own, lines + own, own + lines))


class ChattyCase(NodesCase):
    """Three nodes with silent cycles, and timers that send without end. No oracle exhausts them."""

    def drawn(self, seed: int) -> Model:
        rng = Random(seed)  # noqa: S311 - reproducible
        states, messages = ("a", "b", "c", "restarted"), ("x", "y", "z")

        def step(state: str) -> Step[str]:
            send = Send(rng.choice(node_ids(3)), rng.choice(messages))
            return Step(rng.choice((state, *states[:3])), [send] * rng.randrange(3))

        protocol = Automata(
            tuple(map(step, states[:3])),
            {state: step(state) for state in rng.sample(states, 2)},
            {pair: step(pair[0]) for pair in rng.sample(list(product(states, messages)), 8)},
        )
        networks = [
            Network(),
            Network(delivery=Delivery.DUPLICATING),
            Network(delivery=Delivery.FIFO, lossy=True),
            Network(delivery=Delivery.FIFO, resets=1),
        ]
        faults = Faults(crashes=rng.randrange(2))
        return Model(protocol=protocol, properties=(), network=rng.choice(networks), faults=faults)

    def entries(self, node: str, action: str, state: Any) -> list[Entry]:
        entries = self.logger.entries(node[:], action, state)
        is_logged = action.startswith("receive") and state != "a"
        return [entry | {"actor": node[:]} for entry in entries if is_logged]


def logs_of_run(case: SystemCase, rng: Random, steps: int) -> list[list[Entry]]:
    logs: list[list[Entry]] = [[] for _ in range(case.logger.files)]
    state = rng.choice(case.starts())
    for time in range(steps):
        if not case.steps(state):
            break
        entries, state, *_ = rng.choice(case.steps(state))
        for entry in entries:
            name = entry.get("$file", f"log{rng.randrange(len(logs))}")
            logs[int(name[-1])].append(
                {**entry, "$file": name, "time": time + rng.randint(0, SKEW)}
            )
    return logs


def altered(logs: list[list[Entry]], rng: Random) -> Iterator[list[list[Entry]]]:
    """Drop, repeat, swap and change a line, and make the rest of its log late."""
    number = rng.choice([number for number, log in enumerate(logs) if log])
    log = logs[number]
    at = rng.randrange(len(log))
    before, line, after = log[:at], log[at], log[at + 1 :]
    changed = line | {"value": rng.randrange(3), "event": rng.choice(log).get("event")}
    swapped = [other | {"time": line["time"]} for other in after[:1]] + [line, *after[1:]]
    late = [other | {"time": other["time"] + 2 * SKEW} for other in (line, *after)]
    for middle in after, [line, line, *after], swapped, [changed, *after], late:
        result = [*logs[:number], [*before, *middle], *logs[number + 1 :]]
        if any(result):
            yield result


def checked(case: SystemCase, logs: list[list[Entry]], directory: Path) -> Report:
    paths = [
        write_log(
            directory / f"log{number}.jsonl",
            ({key: line[key] for key in line if key != "$file"} for line in log),
        )
        for number, log in enumerate(logs)
    ]
    return replay(
        case.model,
        paths,
        logged=case.logged,
        silent_faults=case.silent_faults,
        time_key=None if case.skew is None else "time",
        max_skew=case.skew,
        max_states=MAX_STATES,
        accept=["indistinct lines"],
    )


def lines_logged_by(report: Report, case: SystemCase, logs: list[list[Entry]]) -> tuple[int, ...]:
    """Confirm that the run is one of the model, and count the lines that it logs in each file."""
    assert report.trace
    assert replay(case.model, report.trace).verdict is not Verdict.VIOLATED
    positions = [0] * len(logs)
    for step in report.trace.steps:
        entries, places = case.recorded(step), step.logged or []
        is_last = step is report.trace.steps[-1]
        assert len(places) == len(entries) or (is_last and len(places) < len(entries))
        for entry, place in zip(entries, places, strict=False):
            file, _, line = place.partition(".jsonl, line ")
            number = int(file[-1])
            assert entry.items() <= logs[number][positions[number]].items()
            positions[number] += 1
            assert int(line) == positions[number]
    return tuple(positions)


def assert_runs_are_explained(cases: list[SystemCase], steps: int, directory: Path) -> None:
    explained = 0
    for case in cases:
        logs = logs_of_run(case, Random(case.logger.seed), steps)  # noqa: S311 - reproducible
        if any(logs):
            report = checked(case, logs, directory)
            assert report.verdict is Verdict.PASSED, case.logger
            assert lines_logged_by(report, case, logs) == tuple(map(len, logs)), case.logger
            explained += 1
    assert explained > len(cases) // 2


def with_oracle(
    cases: list[SystemCase], steps: int, limit: int = 150
) -> Iterator[tuple[SystemCase, list[list[Entry]], Reached]]:
    """Yield the logs of a run of each case, and altered ones, with how far the oracle gets."""
    for case in cases:
        rng = Random(case.logger.seed)  # noqa: S311 - reproducible
        original = logs_of_run(case, rng, steps)
        for logs in (original, *altered(original, rng)) if any(original) else ():
            reached = reached_positions(case.starts(), case.steps, logs, case.skew, limit)
            if reached is None:
                break
            yield case, logs, reached


def assert_oracle_agrees(cases: list[SystemCase], steps: int, directory: Path) -> None:
    verdicts = Counter[Verdict]()
    for case, logs, reached in with_oracle(cases, steps):
        report = checked(case, logs, directory)
        positions = lines_logged_by(report, case, logs)
        is_explained = tuple(map(len, logs)) in reached.with_signs
        assert report.verdict is (Verdict.PASSED if is_explained else Verdict.VIOLATED), case.logger
        # The run may have a fault that only a line after the unexplained one would show.
        assert positions in (reached.with_signs if is_explained else reached.by_any), case.logger
        if not is_explained:
            assert_no_run_explains(report.summary, reached)
        verdicts[report.verdict] += 1
    assert min(verdicts[Verdict.PASSED], verdicts[Verdict.VIOLATED]) >= 5, verdicts


def assert_no_run_explains(summary: str, reached: Reached) -> None:
    """Each line that is named, with those that it is named together with, is out of reach."""
    for places in summary.removeprefix("no run explains ").split(" or "):
        lines = re.findall(r"log(\d)\.jsonl, line (\d+)", places)
        assert lines
        for positions in reached.with_signs:
            assert any(positions[int(log)] < int(line) for log, line in lines), summary


def graph_and_logs(case: SystemCase, logs: list[list[Entry]]) -> tuple[Graph, Logs]:
    lines = [[Line("log", 1, line, Decimal(line["time"])) for line in log] for log in logs]
    ordered = Logs(lines, None if case.skew is None else Decimal(case.skew))
    if not isinstance(case, NodesCase):
        return SystemGraph(SystemSteps(case.model, case.logged, frozendict())), ordered
    steps = NodeSteps(case.lifted, case.logged, frozendict(), silent_faults=case.silent_faults)
    return NodeGraph(steps), ordered


def refutations(case: SystemCase, lines: list[list[Entry]]) -> list[Refutation]:
    """The full search decides all small logs, so this asks the other searches directly."""
    graph, logs = graph_and_logs(case, lines)
    effort = Effort(logs, inf, lambda: None)
    refuter = Refuter(graph, logs, effort, graph.starts(logs)[0], delay=100)
    return list(filter(None, (effort.result(search, 5_000) for search in refuter.searches)))


def assert_refutations_are_sound(cases: list[SystemCase], steps: int) -> None:
    wrong = refuted = 0
    for case, logs, reached in with_oracle(cases, steps, limit=1_000):
        end = tuple(map(len, logs))
        found = refutations(case, logs)
        for refutation in found:
            assert not refutation.allows(end), case.logger
            assert all(map(refutation.allows, reached.with_signs)), case.logger
        wrong += end not in reached.with_signs
        refuted += bool(found)
    assert refuted > max(5, 0.7 * wrong), (refuted, wrong)


@seeds_by_tier(thorough=30, slow=100)
def test_the_logs_of_a_run_of_a_system_are_explained(seeds: range, tmp_path: Path) -> None:
    assert_runs_are_explained(list(map(SystemCase, seeds)), 12, tmp_path)


@seeds_by_tier(thorough=8, slow=60)
def test_the_logs_of_a_run_of_nodes_are_explained(seeds: range, tmp_path: Path) -> None:
    assert_runs_are_explained([NodesCase(seed, silent_faults=True) for seed in seeds], 5, tmp_path)


@seeds_by_tier(thorough=18, slow=100)
def test_altered_logs_of_a_system_end_where_the_oracle_says(seeds: range, tmp_path: Path) -> None:
    assert_oracle_agrees(list(map(SystemCase, seeds)), 8, tmp_path)


@pytest.mark.parametrize("silent", [False, True], ids=["signs", "silent faults"])
@seeds_by_tier(thorough=8, slow=60)
def test_altered_logs_of_nodes_end_where_the_oracle_says(
    seeds: range, tmp_path: Path, *, silent: bool
) -> None:
    assert_oracle_agrees([NodesCase(seed, silent_faults=silent) for seed in seeds], 5, tmp_path)


@seeds_by_tier(thorough=30, slow=300)
def test_a_fault_needs_the_sign_that_the_oracle_asks_for(seeds: range, tmp_path: Path) -> None:
    assert_oracle_agrees([FaultyCase(seed, silent_faults=False) for seed in seeds], 6, tmp_path)


@seeds_by_tier(thorough=18, slow=200)
def test_a_refutation_allows_all_that_a_system_reaches(seeds: range) -> None:
    assert_refutations_are_sound(list(map(SystemCase, seeds)), 8)


@pytest.mark.parametrize("silent", [False, True], ids=["signs", "silent faults"])
@seeds_by_tier(thorough=10, slow=100)
def test_a_refutation_allows_all_that_nodes_reach(seeds: range, *, silent: bool) -> None:
    assert_refutations_are_sound([NodesCase(seed, silent_faults=silent) for seed in seeds], 7)


@seeds_by_tier(thorough=20, slow=200)
def test_a_refutation_allows_all_that_faults_lead_to(seeds: range) -> None:
    assert_refutations_are_sound([FaultyCase(seed, silent_faults=False) for seed in seeds], 7)


@seeds_by_tier(thorough=40, slow=400)
def test_the_logs_of_a_run_with_silent_cycles_are_not_refuted(seeds: range) -> None:
    for seed in seeds:
        case = ChattyCase(seed, silent_faults=True)
        logs = logs_of_run(case, Random(seed), 25)  # noqa: S311 - reproducible

        assert not (any(logs) and refutations(case, logs)), seed


class CyclingCase(ChattyCase):
    """n1 must go around a silent cycle to send a message, and then leave it where it began."""

    def drawn(self, seed: int) -> Model:
        protocol = Automata(
            (to("a"), to("waiting")),
            {"a": to("b"), "b": to("a", n2="ping")},
            {("waiting", "ping"): to("pinged", n1="pong"), ("a", "pong"): to("done")},
        )
        return Model(protocol=protocol, properties=())

    def entries(self, node: str, action: str, state: Any) -> list[Entry]:
        return [{"state": state}] if action.startswith("receive") else []


@pytest.mark.parametrize(("states", "is_refuted"), [("pinged done", False), ("done", True)])
def test_a_node_may_return_to_an_earlier_state(states: str, *, is_refuted: bool) -> None:
    log = [{"state": state, "time": 0} for state in states.split()]

    assert bool(refutations(CyclingCase(0, silent_faults=True), [log])) == is_refuted
