"""The untrusted part: it makes a box of each stored state, and finds the boxes that cover a state.

A mistake here can only make the checker reject a claim, or accept another inductive invariant.
"""

from collections import defaultdict
from collections.abc import Iterable, Iterator
from functools import cache

from support.oracles.certificate.boxes import Box, Boxes, Region, Word
from support.oracles.certificate.claim import Stored, require
from support.oracles.certificate.numbered import NOTHING, Label, Numbered, Table
from support.oracles.certificate.order import Inbox

MAX_ORDER = 10_000

Candidate = tuple[int, int, int]  # a mask of the classes that a box lacks, the box, and an element


class _Group:
    """The elements of the group, told apart by their action on some values. The identity is 0."""

    def __init__(self, numbered: Numbered, values: Iterable[int]) -> None:
        self._generators, self.words = numbered.generators, list[Word]([()])
        self._factors = list[tuple[int, int]]()  # an earlier element, then a generator
        self._times = dict[tuple[int, int], int]()  # such a pair -> its product
        elements = {(*values,): 0}
        for element, action in enumerate(queue := [*elements]):
            for index, generator in enumerate(self._generators):
                if (image := (*map(generator.__getitem__, action),)) not in elements:
                    require(len(queue) < MAX_ORDER, "the group is too large")
                    elements[image] = len(queue)
                    queue.append(image)
                    self.words.append((*self.words[element], index))
                    self._factors.append((element, index))
                self._times[element, index] = elements[image]
        self.images = Table(self._images)  # of a value, under each element
        self.product, self.inverse = cache(self._product), cache(self._inverse)

    def _images(self, number: int) -> list[int]:
        found = [number]
        for earlier, index in self._factors:
            found.append(self._generators[index][found[earlier]])
        return found

    def _product(self, first: int, second: int) -> int:
        for index in self.words[second]:
            first = self._times[first, index]
        return first

    def _inverse(self, element: int) -> int:
        found = (each for each in range(len(self.words)) if not self._product(element, each))
        return next(found, 0)


class Hints:
    """An index of boxes by the local states and history that they cover, up to symmetry."""

    def __init__(self, boxes: Boxes, states: Iterable[Stored]) -> None:
        self._boxes, self._numbered, self._order = boxes, boxes.numbered, boxes.order
        self._closure, self._has = cache(self._close), cache(self._has_classes)
        self.boxes = [self._with_closures(boxes.of_state(each)) for each in states]
        holders = defaultdict[int, bytearray](lambda: bytearray(len(self.boxes) // 8 + 1))
        for index, box in enumerate(self.boxes):
            for number in {box.history}.union(*(region.members for region in box.regions)):
                holders[number][index // 8] |= 1 << index % 8
        # For each local state and history, a bit for each box that has it.
        self._holders = {key: int.from_bytes(bits, "little") for key, bits in holders.items()}
        kinds = enumerate(self._numbered.kind)
        self._group = _Group(self._numbered, [number for number, _ in kinds])
        self._bits: Table[int, int] = Table(lambda _: 1 << len(self._bits))
        self._needed, self._offered = cache(self._needed_mask), cache(self._offered_mask)
        self._least, self._candidates = cache(self._least_image), cache(self._no_candidates_yet)

    # --- closures ---

    def _with_closures(self, state: Box) -> Box:
        regions = list[Region]()
        for seed in state.regions:
            region, others = self._closure(seed, silent := frozenset[Label]())
            while new := [each for each in others if self._is_silent(state, seed.node, each)]:
                region, others = self._closure(seed, silent := silent.union(new))
            regions.append(region)
        return state._replace(regions=(*regions,))

    def _is_silent(self, state: Box, node: int, label: Label) -> bool:
        """Whether a label changes nothing outside its node."""
        return (
            self._numbered.spend[state.budgets, label.costs] == state.budgets
            and all(x.node == node or self._has(x, label.sent) for x in state.regions)
            and self._numbered.record[state.history, label.events] == state.history
        )

    def _has_classes(self, seed: Region, sent: frozenset[int]) -> bool:
        """Whether each of these messages to the region's node is dead, or as good as in flight."""
        (local,), classes = seed.members, self._order.classes
        return classes(local, self._boxes.receiving(seed, sent).inbox) == classes(local, seed.inbox)

    def _close(self, seed: Region, silent: frozenset[Label]) -> tuple[Region, set[Label]]:
        """Return all that these labels lead to, earliest first, and the other labels from there."""
        members, seen, others = [*seed.members], {*seed.members, NOTHING}, set[Label]()
        for local in members:
            for message in (NOTHING, *seed.inbox):
                for target, label in self._numbered.steps[local, message]:
                    if label not in silent:
                        others.add(label)
                    elif target not in seen and self._has(
                        self._boxes.region(seed.node, (target,), seed.inbox), label.sent
                    ):
                        seen.add(target)
                        members.append(target)
        return self._boxes.region(seed.node, (*members,), seed.inbox), others

    # --- the index ---

    def proposals(self, box: Box) -> Iterator[tuple[int, Word]]:
        """Yield each box that may cover an image of the first state of ``box``, with the element.

        A box that covers the earliest members of the regions usually covers the others too.
        """
        group, at_most = self._group, self._numbered.at_most
        key, to_least = self._least(box.history, *[each.members[0] for each in box.regions])
        needed = sum([self._needed(each, to_least) for each in box.regions])
        budgets = group.images[group.images[box.budgets][to_least]]
        for index, element in self._having(key, needed):
            if at_most[budgets[element], self.boxes[index].budgets]:
                yield index, group.words[group.product(to_least, element)]

    def _least_image(self, *values: int) -> tuple[tuple[int, ...], int]:
        """Return the least image of a history and local states, and an element that gives it."""
        images = [*map(sorted, zip(*map(self._group.images.__getitem__, values), strict=True))]
        return (*(least := min(images)),), images.index(least)

    def _having(self, key: tuple[int, ...], needed: int) -> Iterator[tuple[int, int]]:
        """Yield the candidates that have these classes. Few lists are ever needed to their end."""
        known, unknown = self._candidates(key)
        for lacking, index, element in known:
            if not lacking & needed:
                yield index, element
        for lacking, index, element in unknown:
            known.append((lacking, index, element))
            if not lacking & needed:
                yield index, element

    def _no_candidates_yet(
        self, key: tuple[int, ...]
    ) -> tuple[list[Candidate], Iterator[Candidate]]:
        return [], self._find_candidates(key)

    def _find_candidates(self, key: tuple[int, ...]) -> Iterator[Candidate]:
        owner = self._numbered.owner
        for element, image in enumerate(
            zip(*map(self._group.images.__getitem__, key), strict=True)
        ):
            found = -1
            for number in image:
                found = found and found & self._holders.get(number, 0)
            while found:
                found ^= 1 << (index := found.bit_length() - 1)
                regions = self.boxes[index].regions
                masks = [
                    self._offered(regions[owner[x]], x, element) for x in image if owner[x] >= 0
                ]
                yield ~sum(masks), index, element

    def _needed_mask(self, region: Region, element: int) -> int:
        return self._mask(region.members[0], region.inbox, element)

    def _offered_mask(self, region: Region, local: int, element: int) -> int:
        """Return the classes that a region offers to a local state, with an element undone."""
        offered = self._order.classes(local, region.inbox)
        return self._mask(local, offered, self._group.inverse(element))

    def _mask(self, local: int, inbox: Inbox, element: int) -> int:
        images = self._group.images
        renamed = frozenset(images[each][element] for each in inbox)
        return sum(
            self._bits[each] for each in self._order.classes(images[local][element], renamed)
        )
