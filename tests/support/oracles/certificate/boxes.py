"""Sets of states as boxes, with their images and differences."""

from dataclasses import dataclass
from functools import cache
from operator import attrgetter
from typing import NamedTuple

from support.oracles.certificate.claim import Stored
from support.oracles.certificate.numbered import Numbered
from support.oracles.certificate.order import Inbox, Order

Word = tuple[int, ...]  # an element of the group: the indexes of generators, applied in turn


@dataclass(frozen=True, slots=True, eq=False)
class Region:
    """Some local states of a node, and its inbox. Regions are interned, so they hash quickly."""

    node: int
    members: tuple[int, ...]
    inbox: Inbox


class Box(NamedTuple):
    """The states that combine any members of the regions, one for each node."""

    regions: tuple[Region, ...]
    history: int
    budgets: int


class Boxes:
    """Operations on boxes. Those on regions are cached, since boxes share most of them."""

    def __init__(self, numbered: Numbered, order: Order) -> None:
        self.numbered, self.order = numbered, order
        self.region, self.receiving = cache(Region), cache(self._receiving)
        self._split = cache(self._split_region)
        self._image, self._region_image = cache(self._rename), cache(self._rename_region)

    def _receiving(self, region: Region, sent: frozenset[int]) -> Region:
        """Return a region after those of the messages that are for its node have been sent."""
        own = {each for each in sent if self.numbered.owner[each] == region.node}
        return self.region(region.node, region.members, region.inbox | own)

    def image(self, box: Box, word: Word) -> Box:
        if not word:
            return box
        regions = [self._region_image(each, word) for each in box.regions]
        regions.sort(key=attrgetter("node"))
        return Box((*regions,), self._image(box.history, word), self._image(box.budgets, word))

    def _rename(self, number: int, word: Word) -> int:
        for generator in word:
            number = self.numbered.generators[generator][number]
        return number

    def _rename_region(self, region: Region, word: Word) -> Region:
        members = tuple(self._image(each, word) for each in region.members)
        inbox = frozenset(self._image(each, word) for each in region.inbox)
        return self.region(self.numbered.owner[members[0]], members, inbox)

    def _split_region(self, region: Region, large: Region) -> tuple[Region, Region]:
        """Return the part of a region that another one covers, and the rest."""
        inside, outside = list[int](), list[int]()
        for local in region.members:
            needed = self.order.classes(local, region.inbox)
            is_covered = local in large.members and needed <= self.order.classes(local, large.inbox)
            (inside if is_covered else outside).append(local)
        node, inbox = region.node, region.inbox
        return self.region(node, (*inside,), inbox), self.region(node, (*outside,), inbox)

    def subtract(self, box: Box, large: Box) -> list[Box] | None:
        """Return what ``large`` does not cover as disjoint boxes; None if it covers nothing."""
        if box.history != large.history or not self.numbered.at_most[box.budgets, large.budgets]:
            return None
        covered, rest = list[Region](), list[Box]()
        for region, other in zip(box.regions, large.regions, strict=True):
            inside, outside = self._split(region, other)
            if not inside.members:
                return None
            if outside.members:
                regions = *covered, outside, *box.regions[region.node + 1 :]
                rest.append(Box(regions, box.history, box.budgets))
            covered.append(inside)
        return rest

    def of_state(self, state: Stored) -> Box:
        """Return the box of a single state."""
        numbered, flight = self.numbered, frozenset(map(self.numbered.message, state.flight))
        regions = tuple(
            self.region(
                node,
                (numbered.number("local", local, node),),
                frozenset(each for each in flight if numbered.owner[each] == node),
            )
            for node, local in zip(numbered.nodes, state.locals, strict=True)
        )
        history = numbered.number("history", state.history)
        return Box(regions, history, numbered.number("budgets", state.budgets))
