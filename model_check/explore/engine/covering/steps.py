"""The steps of single nodes, as numbers, and the graph of local states that they form."""

from collections import defaultdict
from collections.abc import Callable, Iterable
from functools import partial
from typing import NamedTuple, TypeVar

from paxiom.model_check.explore.engine.kernel import encoding
from paxiom.model_check.explore.engine.tables.images import elements
from paxiom.model_check.explore.engine.tables.outcomes import LIVE, LOCAL_EVENTS, records_in
from paxiom.model_check.explore.engine.tables.steps import Tables
from paxiom.model_check.explore.symmetry import Symmetry
from paxiom.model_check.model.environment import Delivery, Status
from paxiom.model_check.model.errors import ModelError
from paxiom.model_check.model.model import Model
from paxiom.model_check.semantics.environment import LocalState

Key = TypeVar("Key")
Value = TypeVar("Value")

LOST, PRUNED = int(encoding.LOST), int(encoding.PRUNED)
RAISED, VIOLATION = int(encoding.RAISED), int(encoding.VIOLATION)


class GiveUp(Exception):  # noqa: N818 - not an error
    """The covering search cannot decide this model. The argument says why."""


class Memo(dict[Key, Value]):
    """A dictionary that computes missing values. A hit is faster than a call to a cache."""

    __slots__ = ("_compute",)

    def __init__(self, compute: Callable[[Key], Value]) -> None:
        self._compute = compute

    def __missing__(self, key: Key) -> Value:
        value = self[key] = self._compute(key)
        return value


class Record(NamedTuple):
    """One outcome of an event; ``kernel.encoding`` describes the fields."""

    event: int  # a message, or LOCAL_EVENTS
    target: int
    action: int
    flags: int
    operations: tuple[int, ...]


class LocalSteps:
    """The outcomes of events, from the handler cache, and the images of objects under symmetry.

    The elements of the symmetry group are numbered, and 0 is the identity. An object's *images* are
    a list with one entry for each element. The least image represents its orbit.
    """

    def __init__(
        self, model: Model, symmetry: Symmetry | None, check_limits: Callable[[], None]
    ) -> None:
        self.check_limits = check_limits  # precedes each use of a handler, which may be slow
        # With ``reduced``, the tables report an action property that a stuttering step violates.
        self.model, self.tables = model, Tables(model, symmetry, reduced=True)
        self.tables.handlers.dead_messages = None
        self.objects = objects = self.tables.objects
        self.is_fifo = model.network.delivery is Delivery.FIFO
        self.elements, self.factors = elements(symmetry) if symmetry else ({(): 0}, [])
        self.local_images = self._images(lambda by, x: objects.local_images.image(by, x))  # noqa: PLW0108
        self.message_images = self._images(lambda by, x: objects.envelope_images.image(by, x))  # noqa: PLW0108
        self.operation_images = self._images(objects.renamed_operation)
        self.slot_images = self._images(lambda by, slot: objects.slot_images[by][slot])
        self.to_least = Memo(self._to_least)
        # For each local state and event that the search has met, the outcomes that it must take.
        self.records = Memo[int, Memo[int, list[Record]]](
            lambda local: Memo(partial(self._records, local))
        )
        self.successors = defaultdict[int, set[int]](set)  # of each least local state
        self.failed = set[tuple[int, int]]()  # local states, each with a message that fails there
        self.edges = 0  # grows whenever ``successors`` or ``failed`` does
        self.interned = 0  # the orbits of this many local states are complete, even after an error
        self.actions = set[int]()  # those that the current pass has found to be enabled
        self.idle_actions = set[int]()  # those that lose or ignore a message

    def _images(self, image: Callable[[int, int], int]) -> Memo[int, list[int]]:
        def images(number: int) -> list[int]:
            found = [number]
            for earlier, generator in self.factors:
                found.append(image(generator, found[earlier]))
            return found

        return Memo(images)

    def _to_least(self, local: int) -> tuple[int, int, list[int]]:
        """Return the size of a value's stabilizer, its least image, and the elements giving it."""
        least = min(images := self.local_images[local])
        found = [element for element, image in enumerate(images) if image == least]
        return len(found), least, found

    def state(self, local: int) -> LocalState:
        """Return the local state that has this number."""
        state = self.objects.locals[local][1]
        assert isinstance(state, LocalState)
        return state

    def evaluate(self, local: int, event: int) -> tuple[bool, Iterable[Record]]:
        """Return whether an event has an effect, and its outcomes. The handler is fully checked."""
        key, tables = encoding.make_key(local, event), self.tables
        if key not in tables.outcomes.starts:
            self.check_limits()
            try:
                tables.handlers.resolve([key])
            except ModelError as error:
                if self.objects.unfinished:
                    raise GiveUp("it met a value that is not symmetric") from error
                if event != LOCAL_EVENTS:
                    images = self.local_images[local], self.message_images[event]
                    self.failed.update(zip(*images, strict=True))
                    self.edges += 1
                raise
            finally:
                self.interned = len(self.objects.locals)
            self.require_stuttering()
        words = tables.outcomes.words_at(key)
        return bool(words[0] & LIVE), map(partial(decoded, event), records_in(words))

    def require_stuttering(self) -> None:
        """Give up if a step that changes no observation can violate an action property."""
        if reason := self.tables.reduction.unreduced_reason:
            raise GiveUp(reason)

    def _records(self, local: int, event: int) -> list[Record]:
        _, least, to_least = self.to_least[local]
        kept, successors = list[Record](), self.successors[least]
        is_live, records = self.evaluate(local, event)
        self.edges -= len(successors)
        successors.add(least)
        for record in records:
            if event == LOCAL_EVENTS or (is_live and not record.flags & LOST):
                kept.append(record)
            # Losing or ignoring a message only serves to advance a queue, and that can wait until
            # the node is up. A fault during a step without effect is a fault between two steps.
            elif record.target == local:
                self.idle_actions.add(record.action)
                if self.is_fifo and self.state(local).status is not Status.DOWN:
                    kept.append(record)
        for record in kept:
            if not record.flags & (PRUNED | RAISED):
                successors.update(map(self.local_images[record.target].__getitem__, to_least))
        self.edges += len(successors)
        return kept


def decoded(event: int, words: list[int]) -> Record:
    """Decode the record of an outcome."""
    target, info, *operations = words
    return Record(event, target, encoding.action_of(info), encoding.flags_of(info), (*operations,))
