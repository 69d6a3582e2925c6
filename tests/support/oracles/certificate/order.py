"""When one node's local state and inbox cover another's, and the obligations that justify this."""

from collections import defaultdict
from collections.abc import Collection
from functools import cache, cached_property

from paxiom.model_check.semantics.budgets import Cost, FirstStep, SenderGuard, UnnoticedGuard
from support.oracles.certificate.claim import Claim, Rejected, require
from support.oracles.certificate.numbered import NOTHING, Numbered, Step, Table

Inbox = frozenset[int]
MAX_CALLS = 5_000_000  # for the local graph, which a wrong claim may make infinite


class Order:
    """Answers by the claim's stand-ins and simulation, and later checks each answer it has used."""

    def __init__(self, numbered: Numbered, claim: Claim) -> None:
        self._numbered, self._claim = numbered, claim
        self._stand_in, self.simulated = Table(self._ask_stand_in), Table(self._ask_simulated)
        self.classes, self._widened = cache(self._classes), cache(self._widen)
        self._chains, self._next_below = cache(self._follow_chains), cache(self._directly_below)
        self._is_free, self._costs_no_more = cache(self._only_spends), cache(self._is_no_dearer)

    def _ask_stand_in(self, key: tuple[int, int]) -> int:
        numbered, (local, message) = self._numbered, key
        node, envelope = numbered.owner[local], numbered.value[message]
        other = self._claim.stand_in(node, numbered.value[local], envelope)
        require(other is None or other.to == envelope.to, "a stand-in has another receiver")
        return NOTHING if other is None else numbered.message(other)

    def _ask_simulated(self, local: int) -> frozenset[int]:
        numbered, node = self._numbered, self._numbered.owner[local]
        others = self._claim.simulated(node, numbered.value[local])
        return frozenset(numbered.number("local", each, node) for each in others) - {local}

    def _classes(self, local: int, inbox: Inbox) -> Inbox:
        """Return the stand-ins of the messages that are not dead."""
        return frozenset(self._stand_in[local, each] for each in inbox) - {NOTHING}

    def offers(self, large: int, inbox: Inbox, small: int) -> list[Inbox]:
        """Return sets of classes with which ``small`` is covered by ``large`` with this inbox."""
        classes = self.classes(large, inbox)
        if not self.simulated[large]:
            return [classes] if small == large else []
        return [self.classes(small, each) for each in self._chains(large, classes)[small]]

    def _follow_chains(self, large: int, inbox: Inbox) -> dict[int, set[Inbox]]:
        """Return the inboxes with which each simulated state is covered.

        A message may be dead, or like another, only in a state between the two. The search relies
        on that when it drops a state for one that it drops later.
        """
        found = defaultdict[int, set[Inbox]](set)
        for local, messages in (queue := [(large, inbox)]):
            if (widened := self._widened(local, messages)) not in found[local]:
                found[local].add(widened)
                queue += ((lower, widened) for lower in self._next_below(local))
        return found

    def _widen(self, local: int, inbox: Inbox) -> Inbox:
        """Return all messages that are dead, or in the class of one in the inbox."""
        pool, classes = self._pools[self._numbered.owner[local]], self._classes(local, inbox)
        classes |= {NOTHING}
        return frozenset(each for each in pool if self._stand_in[local, each] in classes)

    def _directly_below(self, large: int) -> frozenset[int]:
        """Return the simulated states with no other strictly between: longer chains offer more."""
        simulated = self.simulated
        lower = (each for each in simulated[large] if large not in simulated[each])
        return simulated[large] - {x for y in lower for x in simulated[y] if y not in simulated[x]}

    @cached_property
    def _pools(self) -> list[list[int]]:
        return self._complete_graph()

    def _complete_graph(self) -> list[list[int]]:
        """Give each known message to each known local state of its receiver, until none is new.

        Images and simulated states become known too. Returns the messages to each node.
        """
        numbered = self._numbered
        states, pools = ([list[int]() for _ in numbered.nodes] for _ in range(2))
        for number, kind in enumerate(numbered.kind):  # the list grows
            node = numbered.owner[number]
            if kind == "local":
                states[node].append(number)
                keys = [(number, message) for message in (NOTHING, *pools[node])]
                self.simulated[number]
            elif kind == "message":
                pools[node].append(number)
                keys = [(local, number) for local in states[node]]
            else:
                continue
            for key in keys:
                numbered.steps[key]
            for generator in numbered.generators:
                generator[number]
            require(len(numbered.steps) < MAX_CALLS, "the local graph is too large")
        return pools

    def check(self, taken: Collection[tuple[int, int]]) -> None:
        """Check the simulation and the stand-ins, given the edges that steps from boxes take."""
        steps = self._numbered.steps
        if any(self.simulated.values()):
            self._complete_graph()
            self._check_simulation()
            taken = {(local, x.target) for (local, _), found in steps.items() for x in found}
        later = defaultdict[int, set[int]](set)
        for before, after in (queue := [*taken]):
            if after != NOTHING and after not in later[before]:
                later[before].add(after)
                queue += ((g[before], g[after]) for g in self._numbered.generators)
        self._check_stand_ins(later)

    def _check_simulation(self) -> None:
        numbered, steps = self._numbered, defaultdict[int, list[tuple[int, Step]]](list)
        for (local, message), found in numbered.steps.items():
            steps[local] += ((message, step) for step in found)
        for large, smaller in [*self.simulated.items()]:
            for small in smaller:
                is_alike = numbered.observe[large] == numbered.observe[small]
                if not is_alike or not all(
                    self._matches(large, message, step, may_simulate=True)
                    for message, step in steps[small]
                ):
                    raise Rejected(
                        f"{numbered.value[large]} does not simulate {numbered.value[small]}"
                    )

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
            if not all(self._matches(local, two, x, may_simulate=False) for x in steps[local, one]):
                what = "dead" if other == NOTHING else f"equivalent to {value[other]}"
                raise Rejected(f"{value[message]} is not {what} in {value[local]}")

    def _matches(self, local: int, message: int, step: Step, *, may_simulate: bool) -> bool:
        """Whether ``local`` can match a step by waiting, on this message, or on a local event."""
        steps, (target, (costs, events, sent)) = self._numbered.steps, step

        def covers(own: int) -> bool:
            return own == target or (
                may_simulate and own != NOTHING and target in self.simulated[own]
            )

        if (
            not sent
            and events == self._numbered.no_events
            and self._is_free(costs)
            and covers(local)
        ):
            return True
        return any(
            covers(own)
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
