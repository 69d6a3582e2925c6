"""Python objects by number: local states, messages, observations, operations and their images.

Under symmetry, objects are numbered by whole orbits, so that the image of a numbered object is
numbered too.
"""

from collections.abc import Hashable, Iterable
from enum import Enum
from typing import TypeVar

import numpy as np
from numpy.typing import NDArray

from paxiom.model_check.explore.engine.kernel import maps
from paxiom.model_check.explore.engine.kernel.encoding import (
    MAX_ACTIONS,
    MAX_INDICES,
    make_operation,
    operation_number,
    operation_slot,
)
from paxiom.model_check.explore.engine.kernel.images import (
    make_element_images,
    make_missing_images,
    make_profiles,
)
from paxiom.model_check.explore.engine.kernel.symmetry import least_image, new_scratch
from paxiom.model_check.explore.engine.tables.images import Images, group_of, moved_slots
from paxiom.model_check.explore.engine.tables.native import NativeTables, larger
from paxiom.model_check.explore.symmetry import Symmetry, walk
from paxiom.model_check.model.model import Delivery, Model, ModelError
from paxiom.model_check.semantics.environment import (
    Envelope,
    LocalState,
    violated_bound,
)
from paxiom.model_check.semantics.global_state import observation
from paxiom.model_check.semantics.purity import UserCodeError

Anything = TypeVar("Anything")

MOST_NODES = 14  # slots take four bits of an operation's word; history and budgets need two
FEW_ELEMENTS = 24  # of a group: trying each is then twice as fast as colouring the labels
_DELIVERY = {
    Delivery.ONCE: maps.ONCE,
    Delivery.DUPLICATING: maps.DUPLICATING,
    Delivery.FIFO: maps.FIFO,
}


class Observation(Enum):
    """Stands for the observation of a local state in which ``observe`` or a bound raises.

    Tables also hold steps that a budget or a full inbox disables in every reachable state. So the
    exception is not reported at once: steps to such a local state are FATAL, and raise when taken.
    """

    UNDEFINED = "undefined"


class Interned(NativeTables):
    """The objects of one model, known to the kernel by number.

    Slots are numbered too: the nodes in order, then the history, then the budgets.
    """

    def __init__(self, model: Model, symmetry: Symmetry | None) -> None:
        nodes = model.nodes
        if len(nodes) > MOST_NODES:
            raise ModelError(
                f"model {model.name!r}: {len(nodes)} nodes, but the engine supports at most "
                f"{MOST_NODES}; only the slow paxiom check --reference supports more"
            )
        few = symmetry is None or symmetry.order <= FEW_ELEMENTS
        self.group = group_of(symmetry, nodes, few=few)
        super().__init__(len(nodes) + 2, len(self.group.label_slot), len(self.group.origins))
        self.model, self.symmetry = model, symmetry
        self.generators = symmetry.generators if symmetry else ()
        self.slot_of = {node: slot for slot, node in enumerate(nodes)}
        self.history_slot, self.budget_slot = len(nodes), len(nodes) + 1
        self.delivery = _DELIVERY[model.network.delivery]
        self.locals: list[tuple[int, Hashable]] = []
        self.envelopes: list[Envelope] = []
        self.actions: list[str] = []
        self.kinds: list[Hashable] = []  # of each action, what fairness distinguishes, if asked
        self.observations: list[Hashable] = []  # of nodes, and histories
        self.observation_images: list[dict[int | None, int | None]] = [
            {None: None}
            for _ in self.generators  # None: of a node that is down
        ]
        self.shown = np.zeros(256, np.uint32)  # local -> its observation
        self._local_ids: dict[tuple[int, Hashable], int] = {}
        self._envelope_ids: dict[Envelope, int] = {}
        self._action_ids: dict[tuple[str, Hashable], int] = {}
        self._observation_ids: dict[tuple[bool, Hashable], int] = {}
        self._operation_ids: dict[tuple[str, tuple[Hashable, ...]], int] = {}
        self._operations: list[tuple[Hashable, ...]] = []
        self._operation_images: list[dict[int, int]] = [{} for _ in self.generators]
        self._operation_words = 0
        self._symmetry_scratch = new_scratch(self.slots, self.labels)
        self.slot_images = moved_slots(symmetry, nodes) if symmetry else []
        if symmetry:
            self._local_images = Images(symmetry, few=few)
            self._envelope_images = Images(symmetry, few=few)

    def local(self, slot: int, value: Hashable) -> int:
        """Return the number of a slot's value: a local state, the history, or the budgets."""
        known = self._local_ids.get((slot, value))
        if known is not None:
            return known
        first = len(self.locals)
        for generator, _, number, image in walk(
            (slot, value),
            self._local_ids,
            self._new_local,
            self._renamed_local,
            len(self.generators),
        ):
            self._local_images.keep(generator, image)
            if slot != self.budget_slot:
                self._keep_observation_image(generator, number, image)
        return first

    def kinds_of_locals(self) -> NDArray[np.int64]:
        """Return a number for each local state, the same for all its images."""
        return self._local_images.orbits() if self.symmetry else np.arange(len(self.locals))

    def _renamed_local(self, generator: int, local: tuple[int, Hashable]) -> tuple[int, Hashable]:
        slot, value = local
        return self.slot_images[generator][slot], self.generators[generator](value)

    def _new_local(self, local: tuple[int, Hashable]) -> int:
        slot, value = local
        number = len(self.locals)
        self.locals.append(local)
        if number == self.shown.shape[0]:
            self.shown = larger(self.shown, 0)
        if number == self.c.idle_flags.shape[0]:
            self.c = self.c._replace(idle_flags=larger(self.c.idle_flags, 0))
        if slot == self.budget_slot:
            return number
        seen = self._observation(value) if isinstance(value, LocalState) else value
        key = slot == self.history_slot, seen
        self.shown[number] = self._observation_ids.setdefault(key, len(self.observations))
        if self.shown[number] == len(self.observations):
            self.observations.append(seen)
        return number

    def _observation(self, local: LocalState) -> Hashable:
        try:
            violated_bound(self.model, local)
            return observation(self.model, local)
        except UserCodeError:
            return Observation.UNDEFINED

    def exceeded_bound(self, local: LocalState) -> str | None:
        """Return the name of the bound that a local state exceeds; None also if a bound raises."""
        try:
            return violated_bound(self.model, local)
        except UserCodeError:
            return None

    def _keep_observation_image(self, generator: int, here: int, there: int) -> None:
        """Refuse a model whose observation of a renamed state is not the renamed observation."""
        assert self.symmetry
        before, after = int(self.shown[here]), int(self.shown[there])
        images = self.observation_images[generator]
        if before not in images:
            image = self.generators[generator](self.observations[before])
            is_history = self.locals[here][0] == self.history_slot
            images[before] = self._observation_ids.get((is_history, image), -1)
        if images[before] != after:
            local = self.locals[here][1]
            assert isinstance(local, LocalState)
            self.symmetry.refuse(
                f"observe({local.state!r})",
                self.generators[generator],
                expected=self.generators[generator](self.observations[before]),
                got=self.observations[after],
            )

    def envelope(self, value: Envelope) -> int:
        """Return the number of a message with its sender and receiver."""
        known = self._envelope_ids.get(value)
        if known is not None:
            return known
        first = len(self.envelopes)
        for generator, _, _, image in walk(
            value, self._envelope_ids, self._new_envelope, self._renamed, len(self.generators)
        ):
            self._envelope_images.keep(generator, image)
        return first

    def _renamed(self, generator: int, value: Anything) -> Anything:
        return self.generators[generator](value)

    def _new_envelope(self, value: Envelope) -> int:
        number = len(self.envelopes)
        self.envelopes.append(value)
        if number == self.c.source.shape[0]:
            self.c = self.c._replace(source=larger(self.c.source, 0))
        self.c.source[number] = self.slot_of.get(value.source, 0)
        return number

    def action(self, name: str, kind: Hashable = None) -> int:
        """Return the number of a kind of step; where fairness matters, ``kind`` is narrower."""
        known = self._action_ids.get((name, kind))
        if known is None:
            known = self._action_ids[name, kind] = len(self.actions)
            if known >= MAX_ACTIONS:
                raise ModelError(
                    f"model {self.model.name!r}: more than {MAX_ACTIONS:,} kinds of steps, such "
                    f"as {name!r}: each text is a kind of its own; use dataclasses as messages"
                )
            self.actions.append(name)
            self.kinds.append(kind)
        return known

    def _operation(self, kind: str, content: tuple[Hashable, ...], slot: int) -> int:
        """Return the word for applying ``content`` to the component of ``slot``."""
        number = self._operation_ids.get((kind, content))
        if number is None:
            number = self._operation_ids[kind, content] = len(self._operations)
            if number >= MAX_INDICES:
                raise ModelError(
                    f"model {self.model.name!r}: more than {MAX_INDICES} kinds of effects"
                )
            self._operations.append(content)
            added = content if kind == "add" else ()
            c, end = self.c, self._operation_words + len(added)
            if number + 2 > c.operation_at.shape[0]:
                c = c._replace(operation_at=larger(c.operation_at, 0))
            if end > c.operation_pool.shape[0]:
                c = c._replace(operation_pool=larger(c.operation_pool, end))
            c.operation_pool[self._operation_words : end] = np.array(added, np.uint32)
            c.operation_at[number + 1] = self._operation_words = end
            self.c = c
        return int(make_operation(slot, number))

    def _addition(self, envelopes: Iterable[int], slot: int) -> int:
        """Return the word for adding messages to the inbox of ``slot``."""
        content = envelopes if self.delivery == maps.FIFO else sorted(envelopes)
        return self._operation("add", tuple(content), slot)

    def renamed_operation(self, generator: int, word: int) -> int:
        """Return the image of an operation."""
        images = self._operation_images[generator]
        if word in images:
            return images[word]
        slot, content = operation_slot(word), self._operations[operation_number(word)]
        if slot < self.history_slot:
            added = [self._envelope_images.image(generator, each) for each in content]  # type: ignore[arg-type]
            images[word] = self._addition(added, self.slot_images[generator][slot])
        else:
            kind = "see" if slot == self.history_slot else "cost"
            images[word] = self._operation(kind, self.generators[generator](content), slot)
        return images[word]

    # Representatives.

    def representative(self, ids: NDArray[np.uint32]) -> NDArray[np.uint32]:
        """Return the component indices of the representative of a state."""
        if self.labels:
            return self.make_missing_images(ids.reshape(1, -1))
        best = np.empty_like(ids)
        least_image(self.c, self.group.origins, ids, best)
        return best

    def _describe_components(self) -> None:
        """Give new components what finding representatives requires: images or profiles."""
        if not self.symmetry:
            return
        locals_, envelopes = self._local_images, self._envelope_images
        locals_.extend(len(self.locals))
        envelopes.extend(len(self.envelopes))
        while self.elements > 1 and (
            short := make_element_images(
                self.c,
                self.slots,
                self.delivery,
                self.group,
                locals_.by_element,
                envelopes.by_element,
                self._scratch,
            )
        ):
            self._grow(short)
        if self.labels:
            make_profiles(
                self.c,
                self.labels,
                self.delivery,
                locals_.roles,
                locals_.masks,
                envelopes.roles,
                envelopes.masks,
            )

    def make_missing_images(self, states: NDArray[np.uint32]) -> NDArray[np.uint32]:
        """Compute the images needed to find the representatives; return the last representative."""
        at, best = 0, np.zeros(self.slots, np.uint32)
        while at < len(states):
            at, short = make_missing_images(
                self.c,
                self.slots,
                self.delivery,
                self.group,
                self._local_images.by_exchange,
                self._envelope_images.by_exchange,
                states,
                at,
                best,
                self._symmetry_scratch,
                self._scratch,
            )
            self._grow(short)
        self._describe_components()
        return best
