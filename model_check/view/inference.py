"""``paxiom.logic.infer``: what ``paxiom prove --infer`` does, with a result that can be printed."""

from collections.abc import Callable
from dataclasses import dataclass
from typing import TYPE_CHECKING

from paxiom.model_check.analyses.chain.inference import DEFAULT_SECONDS, Options, infer_spec
from paxiom.model_check.analyses.chain.records import InferenceRecord, ProofVerdict
from paxiom.model_check.report.layout import WIDTH_PIPED, as_text
from paxiom.model_check.targets.specs import name_of
from paxiom.model_check.view.text.inference import inference_lines
from paxiom.spec.logic.formulas import LogicError
from paxiom.spec.logic.system import Spec

if TYPE_CHECKING:
    from paxiom.proofs.inference.result import InferenceProgress


@dataclass(frozen=True)
class InferenceResult:
    """The result of :func:`infer`; it is true only if the spec was proved."""

    record: InferenceRecord

    @property
    def verdict(self) -> ProofVerdict:
        """The verdict, such as "proved", "unsafe" or "not found"."""
        return self.record.verdict

    @property
    def source(self) -> str:
        """The lemmas as ``@invariant`` methods, after the imports that they need."""
        return self.record.source

    def __bool__(self) -> bool:
        return self.verdict is ProofVerdict.PROVED

    def __str__(self) -> str:
        return as_text(inference_lines(self.record, WIDTH_PIPED))


def infer(
    spec: Spec,
    *,
    max_seconds: float = DEFAULT_SECONDS,
    seed: int = 0,
    cross_check: bool = False,
    on_progress: "Callable[[InferenceProgress], None] | None" = None,
) -> InferenceResult:
    """Search for lemmas that make a spec inductive, and prove the spec with them.

    The spec's own invariants are kept, and serve as hints. Inference only proposes lemmas: the
    verdict is that of the ordinary prover, with its checks against vacuity.

    Args:
        spec: An instance of a :class:`~paxiom.logic.Spec`.
        max_seconds: The time limit of the search.
        seed: The seed of its random choices.
        cross_check: Whether to check the proof with cvc5 as well.
        on_progress: Called from time to time with a report that has the attributes ``activity``,
            ``seconds``, ``states``, ``ctis`` and ``lemmas``.

    Returns:
        A result that is true only if the spec was proved, and that prints as ``paxiom prove
        --infer`` does. Its ``verdict`` is "proved", "unsafe", "not found", or another verdict of
        the prover, such as "vacuous". Its ``source`` has the lemmas to paste, and its ``record``
        has the fields of ``--json``, such as ``trace``. The time limit and Ctrl-C end the search
        with "not found".

    Raises:
        LogicError: If the spec has no safety property, contradictory axioms or no initial state, or
            if ``max_seconds`` or ``seed`` is out of range.

    Example:
        >>> from paxiom.logic import Relation, Spec, action, implies, infer, safety, when
        >>> class Commit(Spec):
        ...     voted: Relation
        ...     prepared: Relation
        ...     committed: Relation
        ...
        ...     @action
        ...     def vote(self):
        ...         return when().then(self.voted.add(), self.prepared.add())
        ...
        ...     @action
        ...     def commit(self):
        ...         return when(self.prepared()).then(self.committed.add())
        ...
        ...     @safety
        ...     def commit_after_vote(self):
        ...         return implies(self.committed(), self.voted())
        >>> result = infer(Commit())
        >>> print(result.verdict)
        proved
        >>> print(result.record.lemmas[0].source)
            @invariant
            def prepared_implies_voted(self):
                return implies(self.prepared(), self.voted())
    """
    if not isinstance(spec, Spec):
        raise LogicError(f"infer takes an instance of a Spec, not a {type(spec).__name__}")
    record = infer_spec(
        name_of(spec),
        spec,
        max_seconds=max_seconds,
        seed=seed,
        on_progress=on_progress or (lambda _: None),
        options=Options(cross_check=cross_check),
    )
    return InferenceResult(record)
