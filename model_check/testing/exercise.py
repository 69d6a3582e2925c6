"""What the examples of a ``ProtocolMachine`` have exercised, over all their configurations."""

from paxiom.model_check.explore.diagnostics.coverage import Coverage
from paxiom.model_check.explore.diagnostics.gaps import never_pending, no_step, open_caveats
from paxiom.model_check.explore.diagnostics.ignored import ignored_in
from paxiom.model_check.explore.result import Gap
from paxiom.model_check.explore.walks.fair import Evidence
from paxiom.model_check.model.caveats import Caveat, Finding
from paxiom.model_check.model.model import Model


class Exercise:
    """Combines the gaps of the examples. As in a suite, any one of them can close a gap.

    Attributes:
        accept: The caveats that the models accept.
        has_step: Whether any example has taken a step.
    """

    def __init__(self) -> None:
        self.accept: set[str] = set()
        self.has_step = False
        self._gaps: dict[str, Gap] = {}  # by their problem
        self._ignored: dict[Finding, None] = {}
        self._temporal: dict[str, None] = {}  # the names of the temporal properties
        self._examined: set[object] = set()

    def add(self, coverage: Coverage) -> None:
        """Note what is known about a model at the end of an example."""
        self._examine(coverage.model)
        self.has_step |= coverage.handled > 0
        for gap in coverage.essential():
            known = self._gaps.get(gap.caveat.problem)
            if known is None or known.is_open:
                self._gaps[gap.caveat.problem] = gap

    def _examine(self, model: Model) -> None:
        self.accept.update(model.accept)
        temporal = (prop.name for prop in model.all_properties if prop.kind.is_temporal)
        self._temporal |= dict.fromkeys(temporal)
        # Most configurations have the same source, which need not be read again.
        source = model._builders, model._findings, tuple(map(type, model.protocols))
        if source not in self._examined:
            self._examined.add(source)
            self._ignored |= dict.fromkeys(ignored_in(model))

    def caveats(self, evidence: Evidence) -> list[Caveat]:
        """Return the findings of all examples, whose fair runs have given this ``evidence``."""
        gaps = [no_step(is_open=not self.has_step), *self._gaps.values()]
        if evidence.runs > evidence.undecided:
            gaps += (
                never_pending(name, is_open=name not in evidence.met) for name in self._temporal
            )
        return [*self._ignored, *open_caveats(gaps, is_exhaustive=False)]
