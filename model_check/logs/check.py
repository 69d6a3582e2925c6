"""Checks logs against a model: see :func:`paxiom.replay`."""

from collections.abc import Mapping, Sequence
from contextlib import ExitStack
from dataclasses import dataclass, replace
from decimal import Decimal
from math import inf
from pathlib import Path

from frozendict import frozendict

from paxiom.model_check.base.errors import UserError
from paxiom.model_check.checking import with_omission
from paxiom.model_check.explore.limits import OutOfStates, infrequent_gc
from paxiom.model_check.explore.plan import Options
from paxiom.model_check.explore.progress import Progress
from paxiom.model_check.explore.watch import Watch, unwatched
from paxiom.model_check.logs.deciding import Decision
from paxiom.model_check.logs.effort import Effort
from paxiom.model_check.logs.graph import Graph, NodeGraph, SystemGraph
from paxiom.model_check.logs.order import Logs
from paxiom.model_check.logs.reading import Reading
from paxiom.model_check.logs.reports import Input, report_in_time, with_input
from paxiom.model_check.logs.steps import Logged, NodeSteps, SystemSteps
from paxiom.model_check.logs.times import with_times
from paxiom.model_check.model.derivation import with_discards
from paxiom.model_check.model.environment import UNLIMITED
from paxiom.model_check.model.model import Model
from paxiom.model_check.model.selection import Selection
from paxiom.model_check.model.unbounded import LONG, unbounded
from paxiom.model_check.report.report import Report, incomplete
from paxiom.model_check.semantics.meaningful import require_meaningful
from paxiom.model_check.semantics.purity.calls import CallLog, Sample, with_log
from paxiom.model_check.semantics.purity.hidden_state import requiring_purity

# By default, the search gives up after this many states in vain, and this many for each line.
MAX_STATES = 200_000
STATES_PER_LINE = 200
MIN_STATES = 12_000  # states in vain, before a tentative refutation counts: see refuting.py


@dataclass(frozen=True, kw_only=True)
class LogRules:
    """The arguments of :func:`paxiom.replay` that say how to read and to explain a log."""

    silent_faults: bool = False
    max_silent: Mapping[str, int] | None = None
    time_key: str | None = None
    max_skew: float | None = None
    process_key: str | None = None
    only_lines: str | None = None

    def __post_init__(self) -> None:
        """Raise UserError for an invalid value."""
        if (self.time_key is None) != (self.max_skew is None):
            raise UserError(
                "give both --time-key and --max-skew, which is how far the times of two logs may "
                "be apart for the same moment"
            )
        skew: object = self.max_skew or 0
        if not (isinstance(skew, int | float) and 0 <= skew < inf):
            raise UserError(f"--max-skew must be a number, at least 0, not {skew!r}")
        limits: object = self.max_silent or {}
        if not (isinstance(limits, Mapping) and all(map(_is_limit, limits.items()))):
            raise UserError(f"max_silent must be like {{'request': 2}}, not {limits!r}")


def _is_limit(pair: tuple[object, object]) -> bool:
    action, limit = pair
    return isinstance(action, str) and type(limit) is int and limit >= 0


def check_logs(
    whole: Model,
    paths: Sequence[Path],
    logged: Logged,
    rules: LogRules,
    without: Sequence[str],
    options: Options,
) -> Report:
    """Search for a run that explains the logs, and check the safety properties on it."""
    options = options.started()
    watch = Watch(options, lambda: Progress("reading"))
    with watch.guarding(), infrequent_gc():
        given = _read(paths, rules)
        own = whole.unrefined()  # the instance of a spec covers only the bounds
        unchecked = (prop.name for prop in own.all_properties if not prop.kind.is_safety)
        selection = Selection.of([own], without=without).excluding(unchecked)
        model = _lifted(selection.applied_to(own), sum(given.logs.end))
        require_meaningful(model)
        report = _check(model, given, logged, rules, options)
        refinement = [] if own is whole else ["the refinement"]
        return with_omission(report, [*selection.left_out(own), *refinement])
    assert watch.stopped
    return incomplete(whole.name, watch.stopped)


def _read(paths: Sequence[Path], rules: LogRules) -> Input:
    reading = Reading(paths, rules.only_lines)
    processes = reading.logs
    if not any(log.lines for log in processes):
        cause = ": none matches --only-lines" if reading.skipped else ""
        raise UserError(
            f"there is no line to check in {', '.join(reading.files) or 'no log'}{cause}"
        )
    if rules.process_key is not None:
        processes = [own for log in processes for own in log.split(rules.process_key)]
    if rules.time_key is None:
        return Input(reading, processes, Logs([log.lines for log in processes]), None)
    skew = Decimal(str(rules.max_skew))
    logs = Logs(with_times(processes, rules.time_key, skew), skew)
    return Input(reading, processes, logs, rules.time_key)


def _lifted(model: Model, lines: int) -> Model:
    """Remove the bounds. A real system may also log a message that it ignores."""
    lifted = unbounded(with_discards(model), max(lines, LONG))
    # A count of crashes would only multiply the states, but connections require one.
    if not lifted.faults.crashes or lifted.network.resets is not None:
        return lifted
    return replace(lifted, faults=replace(lifted.faults, crashes=UNLIMITED))


def _check(model: Model, given: Input, logged: Logged, rules: LogRules, options: Options) -> Report:
    logs = given.logs
    lines = sum(logs.end)
    model = with_log(model, CallLog(sample=Sample()))
    watch = Watch(
        options,
        lambda: Progress("explaining", effort.states, explained=sum(effort.records), lines=lines),
    )
    effort = Effort(logs, options.max_states or MAX_STATES + STATES_PER_LINE * lines, watch.require)
    with ExitStack() as purity:
        log = purity.enter_context(requiring_purity(model))
        min_states = max(options.max_states or 0, MIN_STATES)
        decision = Decision(_graph_of(model, logged, rules), logs, effort, min_states)
        with watch.guarding():
            decision.run()
        stopped = watch.stopped
        if isinstance(stopped, OutOfStates):  # there is still time to say more
            watch.stopped = None
            with watch.guarding():
                decision.accept_tentative()
        report = report_in_time(decision, given, watch, None if decision.refutation else stopped)
        if report.stopped:  # it claims nothing, so save the time
            log.calls.clear()
        with watch.enforcing() if report else unwatched():  # a limit may end only a success
            purity.close()
    return with_input(report, given, decision.graph.steps).replace(seconds=watch.seconds)


def _graph_of(model: Model, logged: Logged, rules: LogRules) -> Graph:
    limits = frozendict(rules.max_silent or {})
    if model.has_shared_variables:
        return SystemGraph(SystemSteps(model, logged, limits))
    return NodeGraph(NodeSteps(model, logged, limits, silent_faults=rules.silent_faults))
