"""Finds a monitor whose history shows nothing that the nodes did.

A property of the history cannot fail if the nodes never emit what the monitor waits for. Suppose
that each node decides its own proposal, but keeps the decision in its state, and emits no
``Decide``. ``ConsensusMonitor`` then records only the requests, and agreement holds. Likewise,
every history is linearizable if no node emits ``Reply``.
"""

from collections.abc import Iterator

from paxiom.model_check.explore.result import Gap
from paxiom.model_check.model.caveats import Caveat, Unexercised
from paxiom.model_check.model.events import Requested
from paxiom.model_check.model.model import Model
from paxiom.model_check.model.paired import PairedMonitor, own_monitor
from paxiom.model_check.semantics.purity.calls import Invocation, Listener
from paxiom.model_check.semantics.purity.dependencies import identity, runs_user_code
from paxiom.model_check.semantics.purity.user_code import is_user_defined
from paxiom.spec.property import Subject

NO_EFFECT = "the monitor's record() is never called with an effect, so the history shows none"
ADVICE_ON_EFFECTS = (
    ": let the nodes emit Decide for ConsensusMonitor, Reply for CallMonitor, or Lead and Apply "
    "for LogMonitor"
)
ADVICE_ON_WATCHES = (
    ": check that the nodes emit the effect, and check watches(), which receives it as "
    "Emitted(node, effect). If it watches only a forbidden event, watch an allowed one too, for "
    "which record() returns the history unchanged"
)


class MonitorActivity:
    """Observes the kinds of event that the monitor records."""

    def __init__(self, model: Model) -> None:
        self._model = model
        self._records = {identity(own_monitor(phase.monitor).record) for phase in model.phases}
        self._kinds: set[type] = set()

    def listeners(self, function: tuple[int, int]) -> list[Listener]:
        """Return who records the calls of the function with this identity."""
        return [self._record] if function in self._records else []

    def _record(self, call: Invocation, _result: object) -> None:
        _, event = call.arguments
        self._kinds.add(type(event))

    def gaps(self) -> Iterator[Gap]:
        """Yield the gap of the monitor, if a property reads its history."""
        model = self._model
        monitor = own_monitor(model.monitor)
        readers = [prop for prop in model.all_properties if prop.subject.reads_history]
        is_mapping = model.refinement and not isinstance(model.monitor, PairedMonitor)
        if not is_mapping:
            readers = [prop for prop in readers if not model.reads_facts(prop)]
        subjects = {prop.subject for prop in readers}
        # The calls of our own refinement mappings are not observed, and those have goals instead.
        if not subjects or (is_mapping and not runs_user_code(monitor.record)):
            return
        # Requests come from the environment. They suffice only for a property that compares them
        # with the nodes, such as "a node decides only a value that was requested".
        useful = self._kinds - {Requested} if Subject.HISTORY in subjects else self._kinds
        is_users = is_user_defined(monitor) or is_mapping
        advice = ADVICE_ON_WATCHES if is_users else ADVICE_ON_EFFECTS
        # The user's monitor may watch only a forbidden event, and a property that also reads the
        # nodes can fail without any event.
        has_own_watches = is_user_defined(type(monitor).watches)
        is_proof = model.refinement or (Subject.HISTORY in subjects and not has_own_watches)
        kind = Unexercised if is_proof else Caveat
        yield Gap(kind("empty history", NO_EFFECT, advice), not useful)
