"""What each heuristic of the runs in phases is worth, and what the sampled rows find.

phases.py heuristics --seconds 20   switch each heuristic off in a random part of the runs
phases.py tuning --seeds 5          the sampled rows, on the flaws that they were tuned on
phases.py held-out                  the same on variants/deep_variants.py
phases.py safe                      the same on the variants that we believe to be safe
phases.py protocols --factor 10     the same on the protocols, with ten times the walks
"""

import argparse
import time
from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from concurrent.futures import ProcessPoolExecutor
from functools import partial
from itertools import product
from pathlib import Path
from random import Random
from typing import Any

from paxiom import simulate
from paxiom.model_check.explore.limits import infrequent_gc
from paxiom.model_check.explore.result import MissedGoal
from paxiom.model_check.explore.walks.phases import HEURISTICS, MAX_STEPS, Phases
from paxiom.model_check.explore.walks.series import MAX_CACHED
from paxiom.model_check.parameters.rows import SuiteRow, suite_of
from paxiom.model_check.protocols import MODELS
from paxiom.model_check.protocols.mutant import all_mutants
from paxiom.model_check.semantics.purity.calls import CallLog, Sample, with_log
from paxiom.model_check.suites.instances import draws_of
from paxiom.model_check.targets.load import import_file
from paxiom.model_check.targets.lookup import find
from paxiom.model_check.targets.target import Target

VARIANTS = Path(__file__).with_name("variants")
OWN = f"{VARIANTS}/tuning_variants.py"
OFF = 2  # the heuristics that are switched off in a run, on average

Variant = tuple[str, str]  # a model, and the value of its --mutant
# For each heuristic: the violations without it and with it, and then the work without and with it.
Ablation = dict[str, tuple[int, int, int, int]]

# For each flaw, a part of the text of the sampled row that suits it best.
TUNING = {
    ("raft", f"{OWN}:KeepsMatchAcrossTerms"): "--nodes 5",
    ("raft-membership", f"{OWN}:KeepsTruncatedConfiguration"): "--nodes 4 --spare 0",
    ("vr", f"{OWN}:SplicesLastRequest"): "--nodes 3",
    ("multi-paxos", f"{OWN}:KeepsBallotOfSameCommand"): "--nodes 3 --leaders 3",
    ("raft-reads", f"{OWN}:OnePeerConfirms"): "--nodes 5",
    ("zab", f"{VARIANTS}/zab_variants.py:DiffsFromCacheWithHole"): "--nodes 4",
    ("vr", "CountsOldAcks"): "--nodes 5",
    ("vr", "ComparesLastLogWithOwn"): "--nodes 5",
}
# These need heartbeats, faults, clocks, snapshots, old messages or a Byzantine node.
FURTHER = {
    ("raft", f"{OWN}:ReplicatesWithHeartbeats"): "--nodes 5",
    ("raft", "ForgetsTerm"): "--nodes 3",
    ("raft", "AcknowledgesBeforePersisting"): "--nodes 3",
    ("raft", "CountsOldVotes"): "--nodes 3",
    ("raft-leases", "LeaseLastsUntilItStepsDown"): "--nodes 5",
    ("raft-leases", "NoMargin"): "--nodes 5",
    ("raft-snapshots", "KeepsEntriesAfterConflict"): "--nodes 3",
    ("raft-reads", "CountsConfirmationsAcrossTerms"): "--nodes 3",
    ("pbft", "AcceptsTwoProposals"): "--nodes 5 --views 2",
    ("pbft", "CountsAnyPrepare"): "--nodes 5 --views 2",
    ("pbft", "PreparedTooEarly"): "--nodes 5 --views 2",
    ("pbft", "CountsAnyCommit"): "--nodes 5 --views 2",
    ("pbft", "IgnoresCertificates"): "--nodes 5 --views 8",
    ("hotstuff", "IgnoresLock"): "--views 5 --byzantine-node 1",
    ("hotstuff", "CountsDuplicateSignatures"): "--views 5 --byzantine-node 1",
    ("hotstuff", "NeverLocks"): "--views 5 --byzantine-node 1",
}
# These have roles, and no clients. Options take the place of a mutant.
EXAMPLES = [
    ("examples/consensus/kafka.py", "--truncate kip101"),
    (
        "examples/consensus/safekeepers.py",
        "--counts-old-entries --proposers 1 --terms 10 --entries 4",
    ),
]


def sampled_rows(variant: Variant, text: str = "") -> Iterator[tuple[Target, int]]:
    """Yield a variant in each sampled row or draw of its model, with the number of walks."""
    model, mutant = variant
    given = find(model).given(["--mutant", mutant])
    for row in rows_with(model, text):
        for draw in draws_of(row, given):
            target = find(model).given(["--mutant", mutant, *draw.args])
            yield target.without_mutant_bounds(), draw.walks


def rows_with(model: str, text: str) -> list[SuiteRow]:
    """Return the sampled rows of a model that contain some text, and take runs in phases."""
    rows = [row for row in suite_of(find(model).source) if "--liveness" not in row.args]
    return [row for row in rows if row.walks and not row.mutant and text in row.text]


def variants(group: str) -> list[Variant]:
    """Return the members of a group."""
    if group == "tuning":
        return [*TUNING]
    if group == "protocols":
        return [(model, "none") for model in MODELS]
    if group == "held-out":
        file = VARIANTS / "deep_variants.py"
        known = import_file(file).MODEL_OF
        return [(model, f"{file}:{kind.__name__}") for kind, model in known.items()]
    safe = [
        (each.model_name, each.protocol.__name__) for each in all_mutants() if not each.violates
    ]
    for model in ("multi-paxos", "raft", "vr", "zab"):
        file = VARIANTS / f"{model.replace('-', '_')}_variants.py"
        safe += [(model, f"{file}:{kind.__name__}") for kind in import_file(file).CORRECT]
    return safe


def outcome(variant: Variant, seed: int, factor: int) -> str:
    """Describe what the sampled rows find. Like a suite, they go on without a broken rule."""
    findings = []
    for target, walks in sampled_rows(variant):
        rules = {prop.name for prop in target.model().properties if prop.is_implementation_rule}
        run = partial(simulate, target, walks=walks * factor, seed=seed, workers=1)
        broken = list[str]()
        while (report := run(without=broken)).violated in rules:
            broken.append(str(report.violated))
        findings += [f"broke the rule {name}" for name in broken]
        if not (report or isinstance(report.stopped, MissedGoal)):  # another draw may reach it
            return f"{report.verdict.name} {report.summary}"
    return ", ".join(dict.fromkeys(["PASSED", *findings]))


def sample(variant: Variant, seeds: range, factor: int) -> str:
    """Return a line for each seed."""
    lines = []
    for seed in seeds:
        start = time.process_time()
        text = outcome(variant, seed, factor)
        lines.append(
            f"{name_of(variant)}, seed {seed}: {text}; {time.process_time() - start:.0f} s"
        )
    return "\n".join(lines)


def name_of(variant: Variant) -> str:
    """Return MODEL.CLASS, or the file of an example."""
    model, mutant = variant
    if variant in EXAMPLES:
        return Path(model).name
    return f"{model}.{mutant.rpartition(':')[2]}".removesuffix(".none")


class Watched(Phases):
    """A run that notes which heuristics have applied to it."""

    def __init__(self, *args: Any) -> None:
        super().__init__(*args)
        self.applied = set[str]()

    def _chance(self, heuristic: str) -> bool:
        self.applied.add(heuristic)
        return super()._chance(heuristic)


def ablate(task: tuple[Variant, int], seconds: float, names: list[str]) -> Ablation:
    """Run a flaw with one seed, and switch each of some heuristics off in a part of the runs."""
    variant, seed = task
    if variant in EXAMPLES:
        target = find(variant[0]).given(variant[1].split())
    else:
        target, _ = next(sampled_rows(variant, (TUNING | FURTHER)[variant]))
    model = target.model()
    rng = Random(seed)  # noqa: S311 - no secrets
    share_off = min(0.5, OFF / len(names))
    hits = Counter[tuple[str, bool]]()
    work = Counter[tuple[str, bool]]()
    applied = set[str]()
    deadline = time.process_time() + seconds
    model = with_log(model, CallLog(sample=Sample()))
    with infrequent_gc():
        while time.process_time() < deadline:
            if model.cached_entries > MAX_CACHED:
                model = model.without_caches()
            run = Watched.draw(model, rng, MAX_STEPS)
            assert isinstance(run, Watched)
            off = [name for name in names if rng.random() < share_off]
            run.chances |= dict.fromkeys(off, 0)
            run.finish()
            applied |= run.applied
            for name in names:
                is_on = run.chances[name] > 0
                hits[name, is_on] += bool(run.violation)
                work[name, is_on] += run.work
    return {
        name: (hits[name, False], hits[name, True], work[name, False], work[name, True])
        for name in applied.intersection(names)
    }


def loss(counts: Sequence[int]) -> float:
    """Return by how many standard deviations the hits without a heuristic fall short."""
    hits_off, hits_on, work_off, work_on = counts
    hits = hits_off + hits_on
    share = work_off / (work_off + work_on)
    return (hits * share - hits_off) / (hits * share * (1 - share)) ** 0.5 if hits else 0


def print_ablation(results: list[tuple[Variant, Ablation]], names: list[str]) -> None:
    """Print the flaw that needs each heuristic most, and its hits for the same work."""
    print("| heuristic | the flaw that needs it most | without | with | standard deviations |")
    print("| --- | --- | ---: | ---: | ---: |")
    for name in names:
        by_seed = defaultdict[Variant, list[tuple[int, ...]]](list)
        for variant, ablation in results:
            if name in ablation:
                by_seed[variant].append(ablation[name])
        totals = {each: [*map(sum, zip(*rows, strict=True))] for each, rows in by_seed.items()}
        if totals:
            neediest = max(totals, key=lambda each: loss(totals[each]))
            hits_off, hits_on, work_off, work_on = totals[neediest]
            figures = f"{hits_off} | {hits_on * work_off / work_on:.0f}"
            print(f"| {name} | {name_of(neediest)} | {figures} | {loss(totals[neediest]):.1f} |")


def main() -> None:
    """Take one of the measurements."""
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawTextHelpFormatter
    )
    parser.add_argument("group", choices=("heuristics", "tuning", "held-out", "safe", "protocols"))
    parser.add_argument("names", nargs="*", help="only these, such as vr.CountsOldAcks")
    parser.add_argument("--seconds", type=float, default=30, help="CPU time for each flaw and seed")
    parser.add_argument("--seeds", type=int, default=1)
    parser.add_argument("--first-seed", type=int, default=0)
    parser.add_argument("--off", action="append", choices=HEURISTICS, help="default: each")
    parser.add_argument("--factor", type=int, default=1, help="multiplies the walks of each row")
    parser.add_argument("--jobs", type=int, default=2)
    args = parser.parse_intermixed_args()
    group = [*TUNING, *FURTHER, *EXAMPLES] if args.group == "heuristics" else variants(args.group)
    chosen = [each for each in group if not args.names or name_of(each) in args.names]
    seeds = range(args.first_seed, args.first_seed + args.seeds)
    with ProcessPoolExecutor(args.jobs) as pool:
        if args.group == "heuristics":
            names = args.off or [*HEURISTICS]
            tasks = [*product(chosen, seeds)]
            results = pool.map(partial(ablate, seconds=args.seconds, names=names), tasks)
            flaws = [variant for variant, _ in tasks]
            print_ablation([*zip(flaws, results, strict=True)], names)
            return
        for lines in pool.map(partial(sample, seeds=seeds, factor=args.factor), chosen):
            print(lines, flush=True)


if __name__ == "__main__":
    main()
