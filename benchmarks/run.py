"""Speed and memory of the engine, compared with Spin and Rumur.

    python benchmarks/run.py             about 13 minutes; comparisons need spin, rumur and gcc
    python benchmarks/run.py --large     and 148 million states: five minutes more, 6 GB

The main model is single-decree Paxos with three acceptors. P proposers with one ballot each and V
values give (1 + 176 * V) ** P states, in every explorer.
"""

import argparse
import time
from collections.abc import Callable
from dataclasses import replace
from math import inf
from pathlib import Path

import rumur
from rich.console import Console
from rich.table import Table
from spin import CHANNELS, FASTEST, PACKED, PLAIN, REDUCED, Build, SpinError, run

from paxiom.impl.paxos import Server
from paxiom.model_check.explore.engine import explore
from paxiom.model_check.explore.plan import Options
from paxiom.model_check.explore.reference import explorer as reference
from paxiom.model_check.explore.result import Result, Verdict
from paxiom.model_check.model.environment import Delivery, Faults, Network
from paxiom.model_check.model.model import Model
from paxiom.model_check.protocols.multi_paxos.model import multi_paxos
from paxiom.model_check.protocols.paxos.model import paxos
from paxiom.model_check.protocols.raft.model import raft
from paxiom.model_check.protocols.vr.model import vr
from paxiom.model_check.protocols.zab.model import zab
from paxiom.model_check.targets.load import import_file
from paxiom.spec.property import Subject, leads_to

CONSOLE = Console()
PEERS = {
    "Spin, channels": (CHANNELS, PLAIN),
    "Spin, channels, fastest build": (CHANNELS, FASTEST),
    "Spin, packed into bit fields, fastest build": (PACKED, FASTEST),
}


def states(proposers: int, value_count: int) -> int:
    """Return the number of states."""
    return int((1 + 176 * value_count) ** proposers)


def model(proposers: int, value_count: int) -> Model:
    """Paxos with one ballot for each proposer."""
    return paxos(ballots=proposers, value_count=value_count, faults=Faults(), network=Network())


def best(times: int, search: Callable[[], Result]) -> Result:
    """Return the fastest of several runs."""
    results = [search() for _ in range(times)]
    assert all(result.verdict is Verdict.HOLDS for result in results)
    return min(results, key=lambda result: result.seconds)


def per_second(result: Result) -> float:
    """Transitions per second."""
    return result.transitions / result.seconds


def table(title: str, *columns: str) -> Table:
    """Make an empty table; all columns but the first hold numbers."""
    result = Table(title=title, title_justify="left")
    for number, column in enumerate(columns):
        result.add_column(column, justify="right" if number else "left")
    return result


def against_the_reference() -> None:
    """Compare with the reference explorer, on a model that it finishes in a minute."""
    report = table("Against the reference explorer", "explorer", "states", "transitions/s", "ratio")
    slow = reference.explore(model(2, 2))
    fast = best(5, lambda: explore(model(2, 2), Options(symmetry=False, reduce=False, workers=1)))
    large = best(3, lambda: explore(model(3, 1), Options(symmetry=False, reduce=False, workers=1)))
    for name, result in (("reference", slow), ("engine", fast), ("engine", large)):
        ratio = per_second(result) / per_second(slow)
        speed = f"{per_second(result):,.0f}"
        report.add_row(f"{name}, 1 core", f"{result.states:,}", speed, f"{ratio:,.0f} x")
    CONSOLE.print(report)


def against_spin(value_count: int, *, peers: dict[str, tuple[Path, Build]], repeats: int) -> None:
    """Compare with Spin on the same state space; report each checker's fastest run."""
    seconds: dict[str, list[float]] = {}
    for _ in range(repeats):
        for name, (promela, build) in peers.items():
            peer = run(promela, build, proposers=3, values=value_count)
            assert peer.states == states(3, value_count)
            seconds.setdefault(name, []).append(peer.seconds)
        for workers in (1, 2):
            ours = explore(
                model(3, value_count), Options(symmetry=False, reduce=False, workers=workers)
            )
            assert ours.states == states(3, value_count)
            assert ours.transitions == peer.transitions
            seconds.setdefault(f"paxiom, {workers} core(s)", []).append(ours.seconds)
    alone = min(seconds["paxiom, 1 core(s)"])
    title = f"Against Spin: {ours.states:,} states, {ours.transitions:,} transitions"
    report = table(title, "explorer", "seconds", "transitions/s", "time, paxiom on 1 core = 1")
    for name, taken in seconds.items():
        least = min(taken)
        rate = f"{ours.transitions / least:,.0f}"
        report.add_row(name, f"{least:.2f}", rate, f"{least / alone:.2f}")
    CONSOLE.print(report)


def against_rumur(managers: int) -> None:
    """Compare with Rumur on two-phase commit: CPU time, which hardly depends on the load."""
    commit = import_file(
        Path(__file__).parents[1] / "examples" / "tla" / "transaction_commit.py"
    ).model
    states, rules, theirs = rumur.run(managers)
    began = time.process_time()
    ours = explore(commit(managers=managers), Options(symmetry=False, reduce=False, workers=1))
    seconds = time.process_time() - began
    assert (ours.states, ours.transitions) == (states, rules)
    title = f"Against Rumur: {states:,} states, {rules:,} transitions, one core"
    report = table(title, "explorer", "CPU seconds", "ratio")
    report.add_row("Rumur", f"{theirs:.1f}", f"{theirs / seconds:.1f}")
    report.add_row("paxiom", f"{seconds:.1f}", "1")
    CONSOLE.print(report)


def reduced() -> None:
    """Compare reduced and unreduced searches."""
    report = table(
        "Reduction, CPU time on one core",
        *("model", "states", "reduced to", "seconds", "reduced", "speedup"),
    )
    models = {f"Paxos, {p} ballots, {v} values": model(p, v) for p, v in ((2, 2), (3, 1), (3, 2))}
    models |= {
        "Raft": raft(max_log=2, requests=0, faults=Faults()),
        "Viewstamped Replication": vr(faults=Faults()),
        "Multi-Paxos": multi_paxos(slots=2, value_count=1, window=2, faults=Faults()),
    }
    models |= {
        "Zab": zab(elections=2, faults=Faults()),
        "VR, a lost disk": vr(faults=Faults(disk_losses=1)),
    }
    for name, each in models.items():
        report.add_row(name, *compared(each, each))
    lossy = Network(delivery=Delivery.DUPLICATING, lossy=True)
    five = raft(nodes=5, terms=1, network=lossy, max_log=2, requests=0, faults=Faults())
    bounded = replace(five, network=replace(lossy, capacity=1))
    report.add_row("Raft, 5 servers; unreduced with capacity 1", *compared(bounded, five))
    CONSOLE.print(report)


def compared(full: Model, reducible: Model) -> tuple[str, ...]:
    """Return the state counts and best times of an unreduced and a reduced search."""
    seconds, states = [inf, inf], [0, 0]
    for _ in range(2):
        for at, (each, all_states) in enumerate(((full, True), (reducible, False))):
            began = time.process_time()
            result = explore(each, Options(reduce=not all_states, shortest=True, workers=1))
            seconds[at] = min(seconds[at], time.process_time() - began)
            states[at] = result.states
            assert result.verdict is Verdict.HOLDS
    slow, fast = seconds
    return *(f"{count:,}" for count in states), f"{slow:.2f}", f"{fast:.2f}", f"{slow / fast:.1f}"


def reduced_by_spin() -> None:
    """Measure Spin's partial-order reduction on the same Paxos models."""
    report = table("Spin's reduction", "model", "states", "reduced to")
    for promela, proposers in ((CHANNELS, 2), (PACKED, 3)):
        left = run(promela, REDUCED, proposers=proposers, values=1).states
        report.add_row(promela.name, f"{states(proposers, 1):,}", f"{left:,}")
    CONSOLE.print(report)


def with_symmetry() -> None:
    """Time searches with and without symmetry reduction, for 2 to 10 interchangeable labels."""
    report = table(
        "Symmetry, CPU time on one core", "model", "states", "canonical", "without", "with", "ratio"
    )
    commit = import_file(
        Path(__file__).parents[1] / "examples" / "tla" / "transaction_commit.py"
    ).model
    models = {f"two-phase commit, {n} managers": commit(managers=n) for n in range(3, 9)}
    models |= {
        f"Paxos, {n} values": paxos(
            nodes=2, ballots=2, value_count=n, faults=Faults(), network=Network()
        )
        for n in (2, 6, 10)
    }
    models |= {
        "Raft, 3 servers": raft(max_log=2, requests=0, faults=Faults()),
        "Raft, 5 servers": raft(nodes=5, terms=1, max_log=1, requests=0, faults=Faults()),
    }
    for name, each in models.items():
        seconds, states = [], []
        for symmetry in (False, True):
            began = time.process_time()
            states.append(
                f"{explore(each, Options(symmetry=symmetry, reduce=False, workers=1)).states:,}"
            )
            seconds.append(time.process_time() - began)
        without, symmetric = seconds
        report.add_row(
            name, *states, f"{without:.2f}", f"{symmetric:.2f}", f"{symmetric / without:.2f}"
        )
    CONSOLE.print(report)


@leads_to(Subject.NODES, after=lambda phases: "working" in phases)
def some_node_is_done(phases: tuple[str, ...]) -> bool:
    """Once a node has work to do, some node decides or commits."""
    return "done" in phases


def paxos_phase(server: Server) -> str:
    """A node of Paxos has work to do only once a client has asked it to propose."""
    if server.decided is not None:
        return "done"
    return "working" if server.proposer else "idle"


def liveness() -> None:
    """Time the liveness check, relative to the search that precedes it."""
    report = table(
        "Liveness, CPU time on one core", "model", "states", "search", "liveness", "ratio"
    )
    models = {
        "Paxos, 3 ballots": replace(model(3, 1), observe=paxos_phase),
        "Raft, 2 terms, lossy": replace(
            raft(network=Network(lossy=True, capacity=2), max_log=2, requests=0, faults=Faults()),
            observe=lambda server: "done" if server.commit else "working",
        ),
    }
    for name, each in models.items():
        seconds = []
        for properties in ((), (some_node_is_done,)):
            began = time.process_time()
            checked = replace(each, properties=properties)
            result = explore(checked, Options(symmetry=False, reduce=False, workers=1))
            seconds.append(time.process_time() - began)
            assert not result.violation, "a violation ends the search early"
            assert not result.stopped
        searching, both = seconds
        row = f"{searching:.1f}", f"{both - searching:.1f}", f"{both / searching - 1:.2f}"
        report.add_row(name, f"{result.states:,}", *row)
    CONSOLE.print(report)


def scaling(*, large: bool) -> None:
    """Show speed and memory from 10^5 to 10^8 states, using all cores."""
    report = table(
        "Scaling, all cores",
        "states",
        "transitions/s",
        "bytes/state",
        "handler calls",
    )
    sizes = [(2, 2), (3, 1), (3, 2), *([(3, 3)] if large else [])]
    for proposers, value_count in sizes:
        result = explore(model(proposers, value_count), Options(symmetry=False, reduce=False))
        assert result.states == states(proposers, value_count)
        report.add_row(
            f"{result.states:,}",
            f"{per_second(result):,.0f}",
            f"{result.memory / result.states:.1f}",
            f"{result.handler_calls:,}",
        )
    CONSOLE.print(report)


def main() -> None:
    """Print all tables."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--large", action="store_true", help="also check 148 million states")
    large = parser.parse_args().large
    explore(model(1, 1))  # compile
    reduced()
    against_the_reference()
    try:
        reduced_by_spin()
        against_spin(1, peers=PEERS, repeats=3)
        against_spin(2, peers={"Spin, packed into bit fields": (PACKED, FASTEST)}, repeats=1)
        against_rumur(9 if large else 8)
    except SpinError as error:
        CONSOLE.print(f"no comparison with Spin and Rumur: {error}")
    with_symmetry()
    liveness()
    scaling(large=large)


if __name__ == "__main__":
    main()
