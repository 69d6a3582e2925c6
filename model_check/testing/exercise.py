"""What the examples of a ``ProtocolMachine`` have exercised, over all their configurations."""

from collections import Counter
from collections.abc import Iterator, Mapping

from paxiom.model_check.explore.diagnostics.coverage import Coverage
from paxiom.model_check.explore.diagnostics.gaps import never_pending, no_step, open_caveats
from paxiom.model_check.explore.diagnostics.ignored import ignored_in
from paxiom.model_check.explore.result import Gap
from paxiom.model_check.explore.walks.fair import Evidence
from paxiom.model_check.model.caveats import Caveat, Missed
from paxiom.model_check.model.model import Model
from paxiom.spec.property import Kind

ENOUGH_EXAMPLES = 20  # to expect that one of them reaches a goal


class Exercise:
    """Combines the gaps of the examples. As in a suite, any one of them can close a gap.

    Some goals exist only in configurations that are seldom drawn. If few of the examples could have
    closed a gap, chance would decide whether the test fails, so that gap is only a warning.

    Attributes:
        accept: The caveats that the models accept.
        has_step: Whether any example has taken a step.
    """

    def __init__(self) -> None:
        self.accept: set[str] = set()
        self.has_step = False
        self._examples = 0
        self._chances = Counter[str]()  # the examples that have had each gap, by its problem
        self._gaps: dict[str, Gap] = {}  # by their problem
        self._properties: dict[str, Kind] = {}
        self._ignored: dict[Caveat, None] = {}
        self._examined: set[object] = set()

    def add(self, coverage: Coverage) -> None:
        """Note what is known about a model at the end of an example."""
        model = coverage.model
        self._examples += 1
        self._examine(model)
        self.has_step |= coverage.handled > 0
        gaps = {gap.caveat.problem: gap for gap in coverage.essential()}
        for problem, gap in gaps.items():
            if problem not in self._gaps or self._gaps[problem].is_open:
                self._gaps[problem] = gap
        kinds = {prop.name: prop.kind for prop in model.all_properties}
        self._properties |= kinds
        self._chances.update([*gaps, *(gap.caveat.problem for gap in _property_gaps(kinds, set()))])

    def _examine(self, model: Model) -> None:
        self.accept.update(model.accept)
        # Most configurations have the same source, which need not be read again.
        source = (
            model.provenance.builders,
            model.provenance.findings,
            tuple(map(type, model.protocols)),
        )
        if source not in self._examined:
            self._examined.add(source)
            self._ignored |= dict.fromkeys(ignored_in(model))

    def caveats(self, goals: Mapping[str, bool], evidence: Evidence) -> list[Caveat]:
        """Return the caveats of all examples, given their goals and their fair runs."""
        met = evidence.met.union(name for name in goals if goals[name])
        if evidence.runs == evidence.undecided:  # no run could show that a property was pending
            met.update(self._properties.keys() - goals.keys())
        gaps = [*self._gaps.values(), *_property_gaps(self._properties, met)]
        enough = min(ENOUGH_EXAMPLES, self._examples)
        missed = [
            caveat if self._chances[caveat.problem] >= enough else caveat.as_warning()
            for caveat in open_caveats(gaps, is_exhaustive=False)
        ]
        still = open_caveats([no_step(is_open=not self.has_step)], is_exhaustive=False)
        return [*self._ignored, *still, *missed]


def _property_gaps(properties: Mapping[str, Kind], met: set[str]) -> Iterator[Gap]:
    """Yield the gaps of goals and temporal properties; those that were ``met`` are closed."""
    for name, kind in properties.items():
        if kind is Kind.REACHABLE:
            advice = ": run more or longer examples, or raise the bounds"
            missed = Missed(f"unreached {name}", f"no example reached {name!r}", advice)
            yield Gap(missed, name not in met)
        elif kind.is_temporal:
            yield never_pending(name, kind, is_open=name not in met)
