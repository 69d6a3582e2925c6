"""Tries a large check with GST on a duplicating network, where the covering search applies.

A network that may duplicate messages has every behaviour of one that does not. If no message
survives GST, it therefore gives at least the same states at GST, and the phase after GST is the
same. So if all properties hold with duplicates, they hold without them. That search is often far
smaller, since it need not tell which messages have arrived.

Nothing else follows from it. A violation may need a duplicate, and so may a goal, or a step without
which a property has nothing to check. So the real search comes first, and makes *attempts* as it
grows, each with a limit on its work. Once an attempt holds, the real search goes on only until it
has reached the same goals, and has the same findings and warnings. Any other result ends the
attempts. The user is told of it, since the real search may never get as far.

Attempts come at fixed *levels* of work, so that a resumed search makes the same ones.
"""

from dataclasses import replace

from paxiom.model_check.base.errors import UserError
from paxiom.model_check.explore.diagnostics.gaps import all_gaps
from paxiom.model_check.explore.limits import INTERRUPTED, Enough, Limit, OutOfTime, Reason
from paxiom.model_check.explore.plan import Options, Reduction
from paxiom.model_check.explore.progress import Progress
from paxiom.model_check.explore.result import Result, Verdict
from paxiom.model_check.explore.verdict_checks import Explore
from paxiom.model_check.model.environment import Delivery
from paxiom.model_check.model.model import Model

FIRST_ATTEMPT = 20_000  # the work of the real search at its first attempt
GROWTH = 4  # the ratio of one level of work to the one before it
WORK_PER_START = 100  # for this much work, the real search looks for evidence from one state at GST
SHARE = 4  # the work of an attempt, for each unit that the real search has done

OUT_OF_WORK = Limit("the attempt has used its share of the work")


def with_duplicates(explore: Explore, model: Model, options: Options) -> Result:
    """Run a search, but take the verdict of a duplicating network if that holds sooner."""
    attempts = _Attempts(explore, model, options)
    options = replace(options, is_enough=attempts.is_enough)
    while isinstance((real := explore(model, options)).stopped, Enough):
        assert attempts.proof
        if _has_evidence(model, real, attempts.proof):
            proof = replace(attempts.proof, has_duplicates=True, seconds=real.seconds)
            return replace(proof, actions=real.actions, gaps=real.gaps)
        attempts.go_further()
        options = replace(options, resume=options.checkpoint or options.resume)
    return replace(real, with_duplicates=attempts.failure)


class _Attempts:
    """The attempts of one check.

    Attributes:
        proof: The result of an attempt in which all properties hold.
        failure: What an attempt has found instead, in words.
    """

    def __init__(self, explore: Explore, model: Model, options: Options) -> None:
        self.proof: Result | None = None
        self.failure = ""
        self._explore = explore
        self._model = model
        self._options = options
        self._level = FIRST_ATTEMPT
        self._has_given_up = False

    def is_enough(self, work: int) -> Reason | None:
        """Make an attempt if one is due; return the reason why the real search should stop."""
        if work < self._level or self._has_given_up:
            return None
        if not self.proof:
            while GROWTH * self._level <= work:
                self.go_further()
            stopped = self._attempt(SHARE * self._level)
            if not self.proof:
                self.go_further()
                self._has_given_up = stopped != OUT_OF_WORK
                return stopped if stopped == INTERRUPTED or isinstance(stopped, OutOfTime) else None
        reason = Enough("the properties hold on a duplicating network")
        reason.starts = max(self._level // WORK_PER_START, 1)
        return reason

    def go_further(self) -> None:
        """Let the real search go on to the next level."""
        self._level *= GROWTH

    def _attempt(self, limit: int) -> Reason | None:
        """Check the model with duplicates; keep a proof, or return why the attempt was stopped."""
        done = 0
        last = 0

        def on_work(work: int) -> Reason | None:
            nonlocal done, last  # each stage counts its work from 0
            done += max(work - last, 0)
            last = work
            return OUT_OF_WORK if done > limit else None

        def on_progress(progress: Progress) -> None:
            if self._options.on_progress and not progress.notice:
                self._options.on_progress(progress)

        options = replace(
            self._options, on_work=on_work, on_progress=on_progress, checkpoint=None, resume=None
        )
        network = replace(self._model.network, delivery=Delivery.DUPLICATING)
        try:
            result = self._explore(replace(self._model, network=network), options)
        except UserError:  # if no duplicate is to blame, the real search meets it too
            return None
        if result.verdict is Verdict.HOLDS:
            assert result.plan
            self.proof = replace(result, plan=result.plan.noting(Reduction.DUPLICATES, ""))
        self.failure = _failure_of(result)
        if self.failure and self._options.on_progress:
            notice = f"{self.failure}; the search goes on, as that may need a duplicate"
            self._options.on_progress(Progress("", notice=notice))
        return result.stopped


def _failure_of(attempt: Result) -> str:
    where = "if messages can be duplicated before GST"
    if attempt.violation:
        return f"{where}, {attempt.violation.name!r} is violated"
    if attempt.liveness and attempt.liveness.exit is not None:
        return f"{where}, a behaviour leaves the bounds while a property is pending"
    return ""


def _has_evidence(model: Model, real: Result, proof: Result) -> bool:
    """Whether a part of the real search has reached each goal, and has the gaps of the proof."""
    sample = real.sample
    if sample is None or sample.stopped:
        return False
    seen = replace(real, stopped=None, liveness=sample.liveness)
    has_same_gaps = _open_gaps(model, seen) == _open_gaps(model, proof)
    return has_same_gaps and all((real.examples | sample.examples).values())


def _open_gaps(model: Model, result: Result) -> set[str]:
    return {gap.caveat.name for gap in all_gaps(model, result) if gap.is_open}
