"""Applies the refinement mapping of our Raft to the effects of another implementation."""

from collections.abc import Callable, Hashable
from typing import Any

from paxiom.impl.protocol import Apply, Effect, Persist, Send
from paxiom.impl.quorum import majority
from paxiom.impl.raft import AppendEntriesResponse, Entry, Raft, RequestVoteResponse, Stable
from paxiom.model_check.model.events import Emitted, MonitorEvent
from paxiom.model_check.model.model import Model
from paxiom.model_check.protocols.raft.refinement import RaftMapping, refinement
from paxiom.model_check.refinement.facts import Facts
from paxiom.model_check.refinement.refinement import refined


def refined_raft(
    model: Model, translate: Callable[[Any], Effect], *, terms: int, max_log: int
) -> Model:
    """Like :func:`refined`, for any Raft and the spec that ``paxiom prove raft`` proves.

    Every node of the model is a voter, and a quorum is a majority. See :doc:`/existing-code/raft`.

    Args:
        model: The model of the implementation.
        translate: Returns the effect that has the same meaning in :mod:`paxiom.impl.raft`. It must
            translate each ``Persist``, each ``Apply``, and the ``Send`` of each vote and
            acknowledgement. It returns ``Lead`` and any other ``Send`` unchanged.
        terms: The highest term that the model's bounds allow.
        max_log: The highest index that they allow.
    """
    reference = Raft(nodes=model.nodes, quorum=majority(model.nodes))
    commands: tuple[Any, ...] = model.commands
    # Extend the bounds by one: a step that exceeds them is checked before it is pruned.
    instance = refinement(reference, commands, terms + 1, max_log + 1)
    mapping = TranslatedMapping(reference, translate, has_crashes=bool(model.faults.kinds))
    return refined(model, mapping, instance)


class TranslatedMapping(RaftMapping):
    """Translates each effect before it is mapped."""

    def __init__(
        self, reference: Raft, translate: Callable[[Any], Effect], *, has_crashes: bool
    ) -> None:
        super().__init__(reference)
        self.translate = translate
        self.has_crashes = has_crashes

    def watches(self, event: MonitorEvent) -> bool:
        """Watch the effects whose translations matter to the spec."""
        return isinstance(event, Emitted) and super().watches(self._translated(event))

    def record(self, history: Hashable, event: MonitorEvent) -> Facts:
        """Record the facts that the translated effect establishes."""
        assert isinstance(event, Emitted)
        return super().record(history, self._translated(event))

    def _translated(self, event: Emitted) -> Emitted:
        """Raise TypeError for a translation that the mapping would ignore."""
        effect: object = self.translate(event.effect)
        match effect:
            case Persist(record) if not isinstance(record, Stable):
                expected = "a Persist of a paxiom.impl.raft.Stable"
            case Apply(_, entry) if not isinstance(entry, Entry):
                expected = "an Apply of a paxiom.impl.raft.Entry"
            case Send(_, RequestVoteResponse(_, answer) | AppendEntriesResponse(_, answer)) if (
                type(answer) is not bool
            ):
                expected = "True or False as the second field of an answer"
            case Effect():
                return Emitted(event.node, effect)
            case _:
                expected = "an effect, such as its argument"
        raise TypeError(f"the translation returned {effect!r}, but must return {expected}")
