"""When one inbox of a local state covers another, and the obligations that justify this."""

from collections import defaultdict
from collections.abc import Collection
from functools import cache

from paxiom.model_check.semantics.budgets import Cost, FirstStep, SenderGuard, UnnoticedGuard
from support.oracles.certificate.claim import Claim, Rejected, require
from support.oracles.certificate.numbered import NOTHING, Numbered, Step, Table

Inbox = frozenset[int]


class Order:
    """Answers by the claim's stand-ins, and later checks each answer it has used."""

    def __init__(self, numbered: Numbered, claim: Claim) -> None:
        self._numbered, self._claim = numbered, claim
        self._stand_in = Table(self._ask_stand_in)
        self.classes = cache(self._classes)
        self._is_free, self._costs_no_more = cache(self._only_spends), cache(self._is_no_dearer)

    def _ask_stand_in(self, key: tuple[int, int]) -> int:
        numbered, (local, message) = self._numbered, key
        node, envelope = numbered.owner[local], numbered.value[message]
        other = self._claim.stand_in(node, numbered.value[local], envelope)
        require(other is None or other.to == envelope.to, "a stand-in has another receiver")
        return NOTHING if other is None else numbered.message(other)

    def _classes(self, local: int, inbox: Inbox) -> Inbox:
        """Return the stand-ins of the messages that are not dead."""
        return frozenset(self._stand_in[local, each] for each in inbox) - {NOTHING}

    def check(self, taken: Collection[tuple[int, int]]) -> None:
        """Check the stand-ins, given the edges that steps from boxes take."""
        later = defaultdict[int, set[int]](set)
        for before, after in (queue := [*taken]):
            if after != NOTHING and after not in later[before]:
                later[before].add(after)
                queue += ((g[before], g[after]) for g in self._numbered.generators)
        self._check_stand_ins(later)

    def _check_stand_ins(self, later: dict[int, set[int]]) -> None:
        """Compare each message with its stand-in, where it was replaced and in all later states."""
        pending, seen = (defaultdict[int, set[tuple[int, int]]](set) for _ in range(2))
        for (local, message), other in self._stand_in.items():
            if other != message:
                pending[local].add((message, other))
        while pending:
            local = next(iter(pending))
            new = pending.pop(local) - seen[local]
            seen[local] |= new
            for message, other in new:
                self._require_equivalent(local, message, other)
            for after in later[local] if new else ():
                pending[after] |= new

    def _require_equivalent(self, local: int, message: int, other: int) -> None:
        steps, value = self._numbered.steps, self._numbered.value
        if steps[local, message] == steps[local, other]:
            return
        for one, two in (message, other), (other, message):
            if not all(self._matches(local, two, x) for x in steps[local, one]):
                what = "dead" if other == NOTHING else f"equivalent to {value[other]}"
                raise Rejected(f"{value[message]} is not {what} in {value[local]}")

    def _matches(self, local: int, message: int, step: Step) -> bool:
        """Whether ``local`` can match a step by waiting, on this message, or on a local event."""
        steps, (target, (costs, events, sent)) = self._numbered.steps, step
        is_idle = not sent and events == self._numbered.no_events and target == local
        if is_idle and self._is_free(costs):
            return True
        return any(
            own == target
            and label.events == events
            and label.sent >= sent
            and self._costs_no_more(label.costs, costs)
            for event in (message, NOTHING)
            for own, label in steps[local, event]
        )

    def _only_spends(self, costs: int) -> bool:
        """Whether the budgets before these operations cover those after them."""
        harmless = Cost | FirstStep | SenderGuard | UnnoticedGuard
        return all(isinstance(op, harmless) for op in self._numbered.value[costs])

    def _is_no_dearer(self, costs: int, other: int) -> bool:
        """A crash between steps matches one during a first step, which also has ``FirstStep``."""
        ops, others = self._numbered.value[costs], self._numbered.value[other]
        return ops in (others, tuple(op for op in others if not isinstance(op, FirstStep)))
