"""The walks of a protocol: uniform walks, weighted walks and runs in phases take turns."""

from contextlib import closing
from dataclasses import replace
from random import Random

from paxiom.model_check.explore.diagnostics.coverage import Coverage
from paxiom.model_check.explore.engine.compiling import WALKS, prepare
from paxiom.model_check.explore.plan import Options
from paxiom.model_check.explore.rerun import shrink_violation
from paxiom.model_check.explore.result import Violation
from paxiom.model_check.explore.verdict_checks import with_sampled_checks
from paxiom.model_check.explore.walks.harm import breaks_only_rule
from paxiom.model_check.explore.walks.result import RandomWalkResult, WalkKind, Walks
from paxiom.model_check.explore.walks.schedule import Schedule
from paxiom.model_check.explore.walks.series import Series, WalkCounts
from paxiom.model_check.explore.walks.uniform import UniformWalker
from paxiom.model_check.explore.watch import Watch
from paxiom.model_check.model.model import Model

SHARES = {WalkKind.PHASES: 0.75, WalkKind.WEIGHTED: 0.08, WalkKind.UNIFORM: 0.17}  # of the work
EQUAL_SHARES = dict.fromkeys(SHARES, 1 / len(SHARES))
SHORT_RUN = 500  # the work of a run in phases that soon finds nothing more to do
MAX_HARMLESS = 5  # the walks that may break only a rule, before the first of them is reported


@with_sampled_checks
def mixed_walks(
    model: Model, limits: Walks, options: Options, *, only_uniform: bool
) -> RandomWalkResult:
    """Walk until a property is violated or a limit is reached, and shrink a counterexample."""
    with Watch(options).clock.compiling():
        prepare(options.on_progress, features=[WALKS])
    with Watch.starting(options):
        walker = (UniformWalker if only_uniform else MixedWalker)(model, limits, options)
    with walker.watch.deferring_interrupt(), walker.pool:
        walker.run()
        if walker.violation:
            # Say so again, since MixedWalker.run() may have walked on after its first violation.
            walker.watch.announce("found")
            walker.violation = shrink_violation(model, walker.violation, walker.watch)
    return walker.result()


class MixedWalker(UniformWalker):
    """Adds runs in phases and weighted walks to the uniform walks.

    The next turn goes to the kind of walk that is furthest behind its share of the work. Work is
    counted and not timed, so that a seed always gives the same walks.
    """

    def __init__(self, model: Model, limits: Walks, options: Options) -> None:
        super().__init__(model, limits, options)
        self.series = Series(model.without_caches(), limits.seed, limits.depth_in_phases)
        self.phased = WalkCounts()
        self.weighted = WalkCounts()
        # Only this process notes what the walks exercise. While a finding depends on that, workers
        # would let the number of cores decide the verdict.
        must_stay = Coverage.of(model).lacks_evidence
        self._runs = self.series.runs(options.workers, self.watch, must_stay)
        self._rng = Random(limits.seed)  # noqa: S311 - no secrets

    @property
    def counts(self) -> dict[WalkKind, WalkCounts]:
        """What each kind of walk has done."""
        return {WalkKind.PHASES: self.phased, WalkKind.WEIGHTED: self.weighted} | super().counts

    def run(self) -> None:
        """Walk until a guarantee is violated, several walks break a rule, or a limit is reached.

        A *rule* says how our implementation works, and a changed protocol may break one harmlessly.
        So the walks go on, and report the first broken rule only if no guarantee is violated.
        """
        harmless: list[Violation] = []
        with closing(self._runs), self.watch.guarding():
            while not (self.is_complete or len(harmless) == MAX_HARMLESS or self._must_stop()):
                self.violation = None
                self.watch.phase = "walking"
                self._take_turn()
                if self.violation and not breaks_only_rule(self.model, self.violation):
                    return
                if self.violation:
                    harmless.append(self.violation)
        self.violation = next(iter(harmless), self.violation)

    def _shares(self) -> dict[WalkKind, float]:
        """Favour the runs in phases if the protocol goes on: it has clients, or long runs."""
        are_short = self.phased.work < SHORT_RUN * self.phased.walks
        return EQUAL_SHARES if are_short and not self.series.model.requests else SHARES

    def _take_turn(self) -> None:
        counts = self.counts
        shares = self._shares()
        kind = min(shares, key=lambda candidate: counts[candidate].work / shares[candidate])
        if kind is WalkKind.UNIFORM:
            self.walk_batch(self.completed_walks // 2 + 1)
            return
        if kind is WalkKind.PHASES:
            self.phased.add(next(self._runs))
        else:
            walk = Schedule(self.series.model, self._rng, self.limits.depth)
            self.weighted.add(WalkCounts.of(walk.finish()))
        if violation := counts[kind].violation:
            self.record(violation)

    def result(self) -> RandomWalkResult:
        """Only the uniform walks count their states and their pruned steps."""
        return replace(
            super().result(),
            limit=self.limits.depth_in_phases,
            pruned={},
            kinds={kind: counts.walks for kind, counts in self.counts.items()},
            worker_failure=self.series.worker_failure,
        )
