"""Check by state-space search how many crash-stop failures a protocol tolerates.

From every state reachable within the bounds with at most f crashed nodes, the check tries to
construct an execution that reaches a decision. In that execution, messages in flight are delayed or
lost, and the remaining nodes take turns to campaign, time out and receive requests. The bounds do
not apply to it.

On unordered channels, the messages in flight are simply delayed. On FIFO channels, as in
Zab, they must be lost instead. Zab's model allows any message to be lost, since its connections can
be closed and reopened.
"""

from collections.abc import Hashable, Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from typing import Any

from msgspec import Struct

from paxiom.impl.names import NodeId
from paxiom.impl.protocol import Effect
from paxiom.model_check.explore.progress import ProgressCallback
from paxiom.model_check.explore.reference import explore
from paxiom.model_check.explore.result import INTERRUPTED, Verdict
from paxiom.model_check.learn.comparison.measure import ProtocolRecord
from paxiom.model_check.learn.comparison.protocols import PROTOCOLS, ComparedProtocol, Nodes, Timers
from paxiom.model_check.learn.comparison.rounds import Lockstep
from paxiom.model_check.model.model import (
    Emitted,
    Model,
    Monitor,
    MonitorEvent,
    NoMonitor,
    observe_state,
)
from paxiom.model_check.semantics.trace import Trace
from paxiom.model_check.targets.search import SearchOptions, search
from paxiom.spec.property import Property, Subject, always

# How many times each node tries to become leader. Its first attempt may serve only to catch up.
TURNS = 2
MAX_STATES = 20_000  # the state limit when searching to confirm that no decision is reachable


class ToleranceRecord(Struct, frozen=True, kw_only=True):
    """The result of checking, within bounds, that the correct nodes can always decide.

    For Byzantine faults, the protocol's safety properties are checked instead.
    """

    nodes: int
    faults: int
    is_byzantine: bool
    bounds: list[str]
    verdict: Verdict
    expected: Verdict  # predicted by a lockstep run with the faulty nodes down from the start
    stopped: str | None
    states: int
    symmetry: int
    steps: int | None  # length of the counterexample


def explore_tolerance(
    protocols: Sequence[ProtocolRecord],
    faults: int,
    rounds: int,
    options: SearchOptions,
    on_progress: ProgressCallback,
) -> dict[str, list[ToleranceRecord]]:
    """Check each protocol's tolerance of 1 to ``faults`` failures; stop early on Ctrl-C.

    ``rounds`` is the number of ballots, terms or views.
    """
    records: dict[str, list[ToleranceRecord]] = {}
    for name, model in _models(protocols, faults, rounds):
        record = check_tolerance(PROTOCOLS[name], model, options, on_progress)
        records.setdefault(name, []).append(record)
        if record.stopped == INTERRUPTED:
            break
    return records


def _models(
    protocols: Sequence[ProtocolRecord], faults: int, rounds: int
) -> Iterator[tuple[str, Model]]:
    """Yield three models for each protocol and each number of faults f.

    The first is the smallest cluster that tolerates f faults. The second has one more fault, and
    the third has one node fewer.
    """
    for protocol in protocols:
        make = PROTOCOLS[protocol.name].model
        for tolerated, min_nodes in enumerate(protocol.nodes_for_faults[:faults], 1):
            if make and min_nodes:
                for nodes, failures in (
                    (min_nodes, tolerated),
                    (min_nodes, tolerated + 1),
                    (min_nodes - 1, tolerated),
                ):
                    yield (
                        protocol.name,
                        make(nodes, rounds, PROTOCOLS[protocol.name].faults(failures)),
                    )


def check_tolerance(
    compared: ComparedProtocol,
    model: Model,
    options: SearchOptions = SearchOptions(),
    on_progress: ProgressCallback = lambda _: None,
) -> ToleranceRecord:
    """Search ``model`` for a state from which the running nodes cannot decide.

    If nodes may be Byzantine, search instead for a violation of the model's own properties.
    """
    nodes, failures = len(model.nodes), model.faults.crash_stops or model.faults.byzantine
    if not compared.is_byzantine:
        model = _with_decision_property(compared, model)
    result = search(model, options, on_progress)
    verdict, stopped = result.verdict, result.stopped
    if (
        result.violation
        and not compared.is_byzantine
        and not _is_stuck(compared, model, result.violation.trace)
    ):
        verdict, stopped = Verdict.INCOMPLETE, "a deciding execution was neither found nor excluded"
    return ToleranceRecord(
        nodes=nodes,
        faults=failures,
        is_byzantine=compared.is_byzantine,
        bounds=[bound.name for bound in model.bounds],
        verdict=verdict,
        expected=Verdict.HOLDS
        if failures <= compared.tolerated_faults(nodes)
        else Verdict.VIOLATED,
        stopped=stopped,
        states=result.states,
        symmetry=result.symmetry,
        steps=len(result.violation.trace) if result.violation else None,
    )


def _with_decision_property(compared: ComparedProtocol, model: Model) -> Model:
    """Return a model whose only property is that the running nodes can decide."""
    return replace(
        model,
        observe=observe_state,
        monitor=NoMonitor(),
        properties=(_can_decide(compared, model.nodes),),
    )


def _is_stuck(compared: ComparedProtocol, model: Model, trace: Trace) -> bool:
    """Whether no decision is reachable from the end of ``trace``, within bounds."""
    last = trace.steps[-1].target if trace.steps else trace.initial
    assert last is not None, "a counterexample to an invariant ends in a state"
    undecided = replace(
        model, monitor=Decisions(compared.decision_effect), properties=(nothing_is_decided,)
    )
    start = replace(last, history=False)
    return explore(undecided, start=start, max_states=MAX_STATES).verdict is Verdict.HOLDS


@dataclass(frozen=True, slots=True)
class Decisions(Monitor):
    """Records whether a node has emitted the effect that announces a decision."""

    decision_effect: type[Effect]

    def initial(self) -> bool:
        """Return False: nothing is decided initially."""
        return False

    def watches(self, event: MonitorEvent) -> bool:
        """Watch announcements of decisions."""
        return isinstance(event, Emitted) and isinstance(event.effect, self.decision_effect)

    def record(self, history: Hashable, event: MonitorEvent) -> bool:
        """Record a decision."""
        return True


@always(Subject.HISTORY)
def nothing_is_decided(decided: bool) -> bool:  # noqa: FBT001
    """No value is decided."""
    return not decided


def _can_decide(compared: ComparedProtocol, nodes: Nodes) -> Property:
    """Return the property that the running nodes can decide a value."""
    protocol = compared.make(nodes)

    @always(Subject.NODES)
    def a_decision_can_follow(states: tuple[Any, ...]) -> bool:
        """The running nodes can decide a value."""
        up = {node: state for node, state in zip(nodes, states, strict=True) if state is not None}
        decided = any(getattr(state, "decided", None) for state in up.values())
        return decided or _decides(compared, Lockstep(protocol, up))

    return a_decision_can_follow


def _decides(compared: ComparedProtocol, execution: Lockstep) -> bool:
    """Try to reach a decision: submit requests, retrying after each campaign or timeout."""
    up = tuple(execution.states)

    def request() -> bool:
        return any(
            execution.request(node, compared.command(1), compared.decision_effect).delays
            is not None
            for node in up
        )

    def timers_at(node: NodeId) -> Iterable[Hashable]:
        return execution.protocol.timers(execution.states[node]) or ()

    def fire(timers: Timers) -> bool:
        running = {node: timer for node, timer in timers.items() if timer in timers_at(node)}
        return (
            execution.fire(running, None, compared.decision_effect).delays is not None or request()
        )

    return request() or any(
        (compared.election_timers is not None and fire(compared.election_timers(node, up)))
        or any(fire({node: timer}) for timer in timers_at(node))
        for _ in range(TURNS)
        for node in up
    )
