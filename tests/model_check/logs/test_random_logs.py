"""The logs of random runs are explained, and altered logs get the verdict of a brute force."""

from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass, replace
from functools import cache
from pathlib import Path
from random import Random
from typing import Any

import pytest

from paxiom import Delivery, Faults, Model, Network, Report, TakenStep, Verdict, replay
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
from support.oracles.brute_force_logs import Entry, Move, reached_positions

INSTANCES = "weak 0", "weak 1", "strong", "unfair"  # in the order of Tabled.tables
MAX_STATES = 3_000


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
        self.logger = Logger(seed, files=1 + seed // 2 % 2)
        self.silent_faults = silent_faults
        self.model = self.drawn(seed)
        lifted = unbounded(with_discards(self.model), LONG)  # a log may show an ignored message
        crashes: Any = UNLIMITED if lifted.faults.crashes else 0
        self._lifted = replace(lifted, faults=replace(lifted.faults, crashes=crashes))
        self._known_steps = cache(self._steps)

    def drawn(self, seed: int) -> Model:
        return render(replace(describe(seed), is_system=False, properties=(), gst=None))

    def entries(self, node: str, action: str, state: Any) -> list[Entry]:
        """Return what a step logs. The state is None, or that of a node, or its JSON."""
        phase = state["phase"] if isinstance(state, dict) else state and state.phase
        return self.logger.entries(node[:], action, phase)

    def starts(self) -> list[Any]:
        return list(initial_states(self._lifted))

    def steps(self, state: Any) -> list[Move]:
        return self._known_steps(state)

    def _steps(self, state: Any) -> list[Move]:
        def entries_of(step: Any) -> list[Entry]:
            local = step.outcome.local
            after = local.state if local.status is Status.UP else None
            return self.entries(step.node, step.outcome.action, after)

        def key_of(step: Any) -> Any:
            return step.node, step.event, step.outcome.alternative

        steps = list(successors(self._lifted, state))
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


def logs_of_run(case: SystemCase, rng: Random, steps: int) -> list[list[Entry]]:
    logs: list[list[Entry]] = [[] for _ in range(case.logger.files)]
    state = rng.choice(case.starts())
    for _ in range(steps):
        if not case.steps(state):
            break
        entries, state, *_ = rng.choice(case.steps(state))
        for entry in entries:
            name = entry.get("$file", f"log{rng.randrange(len(logs))}")
            logs[int(name[-1])].append({**entry, "$file": name, "time": rng.randrange(99)})
    return logs


def altered(logs: list[list[Entry]], rng: Random) -> Iterator[list[list[Entry]]]:
    """Drop, repeat, swap and change a line."""
    number = rng.choice([number for number, log in enumerate(logs) if log])
    log = logs[number]
    at = rng.randrange(len(log))
    before, line, after = log[:at], log[at], log[at + 1 :]
    changed = line | {"value": rng.randrange(3), "event": rng.choice(log).get("event")}
    for middle in after, [line, line, *after], [*after[:1], line, *after[1:]], [changed, *after]:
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


def assert_oracle_agrees(cases: list[SystemCase], steps: int, directory: Path) -> None:
    verdicts = Counter[Verdict]()
    for case in cases:
        rng = Random(case.logger.seed)  # noqa: S311 - reproducible
        original = logs_of_run(case, rng, steps)
        for logs in (original, *altered(original, rng)) if any(original) else ():
            reached = reached_positions(case.starts(), case.steps, logs)
            if reached is None:
                break
            report = checked(case, logs, directory)
            positions = lines_logged_by(report, case, logs)
            places = [
                f"{directory}/log{number}.jsonl, line {position + 1}"
                for number, position in enumerate(positions)
                if position < len(logs[number])
            ]
            # The run may have a fault that only a line after the unexplained one would show.
            assert positions in (reached.by_any if places else reached.with_signs), case.logger
            assert sum(positions) >= max(map(sum, reached.with_signs)), case.logger
            assert report.verdict is (Verdict.VIOLATED if places else Verdict.PASSED), case.logger
            assert not places or report.summary == f"no run explains {' or '.join(places)}"
            verdicts[report.verdict] += 1
    assert min(verdicts[Verdict.PASSED], verdicts[Verdict.VIOLATED]) >= 5, verdicts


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
