"""Confirm that a claim is an inductive invariant that implies a model's safety properties.

This is an oracle for the covering search, at sizes beyond the reference explorer. It shares only
``semantics`` with the search, and assumes that the model is pure. ``hints`` is not trusted: it
turns each stored state into a *box*, and proposes the boxes that cover a successor.

Obligations
    1. The boxes cover the initial states.
    2. The boxes cover the successors of their states. No step from these fails, and no state
       violates an invariant. A history may always stay as it is.
    3. A message and its stand-in *match* each other's steps, with equal targets, in the local state
       where one replaces the other and in all later ones. A dead message has no stand-in to use.
    4. Each generator commutes with every call that the others made, and with its images.

A step is matched by one on that message or on a local event, with the same monitor events, no other
costs and at least the same messages. If it only spends budget, waiting matches it too. A step that
fails is matched only by one that fails.

Soundness
    Say that t *covers* s if a chain of these changes leads from s to t: add messages or budget;
    exchange a message and its stand-in, or drop a dead one (3); apply a generator (4). After each
    single change, every step is matched by at most one step, and the successors are again related
    by a chain. So the same holds of chains. For the first kind, this is because no message disables
    a step and ``Budgets.spend`` is monotone.

    Let a state t of a box cover s, and let s take a step. Then t waits or takes a step, so by 2 the
    step does not fail, and a box covers its target. With 1, every reachable state is covered. It
    has the observations and history of an image of a state of a box, so by 2 and 4 it is safe.

    The "later" states of 3 must include those that such steps lead to. Since s and t move along the
    same edge, the edges that 2 takes and their images suffice.
"""

from collections import defaultdict
from dataclasses import replace
from functools import cache
from itertools import product

from paxiom.model_check.base.errors import ModelError
from paxiom.model_check.model.model import Model
from paxiom.model_check.semantics.global_state import initial_states
from support.oracles.certificate.boxes import Box, Boxes, Region
from support.oracles.certificate.claim import Claim, Rejected, Stored, require
from support.oracles.certificate.hints import Hints
from support.oracles.certificate.numbered import NOTHING, Label, Numbered
from support.oracles.certificate.order import Order


def certify(model: Model, claim: Claim) -> None:
    """Return if the claim proves the invariants and action properties; else raise Rejected."""
    try:
        _Checker(replace(model), claim).run()  # a copy has none of the search's caches
    except ModelError as error:
        raise Rejected(f"the model is in error: {error}") from error


class _Checker:
    def __init__(self, model: Model, claim: Claim) -> None:
        self._numbered = Numbered(model, claim.generators)
        self._order = Order(self._numbered, claim)
        self._boxes = Boxes(self._numbered, self._order)
        self._hints = Hints(self._boxes, claim.states)
        self._invariant = tuple(self._hints.boxes)
        self._taken = set[tuple[int, int]]()  # edges between local states
        self._labels, self._take = cache(self._labels_of), cache(self._targets)
        self._observed, self._check_product = cache(self._observations), cache(self._check_safe)

    def run(self) -> None:
        for state in initial_states(self._numbered.model):
            flight = [envelope for envelope, _ in state.flight]
            start = self._boxes.of_state(Stored(state.locals, flight, state.history, state.budgets))
            self._cover(start, "an initial state")
        for box in self._invariant:
            self._check_states(box)
            self._check_steps(box)
        self._order.check(self._taken)
        self._numbered.check_symmetry()

    def _cover(self, box: Box, what: str) -> None:
        """Require that the invariant covers all states of a box."""
        for part in (queue := [box]):
            for index, word in self._hints.proposals(part):
                rest = self._boxes.subtract(self._boxes.image(part, word), self._invariant[index])
                if rest is not None:
                    queue += rest
                    break
            else:
                raise Rejected(f"{what} is not covered: {self._describe(part)}")

    def _describe(self, box: Box) -> Stored:
        value = self._numbered.value
        first = [value[each.members[0]] for each in box.regions]
        flight = [value[message] for each in box.regions for message in each.inbox]
        return Stored(first, flight, value[box.history], value[box.budgets])

    def _check_states(self, box: Box) -> None:
        numbered = self._numbered
        observed = [self._observed(node, box.regions[node]) for node in numbered.nodes]
        for nodes, reads_history in numbered.invariants:
            history = box.history if reads_history else NOTHING
            self._check_product(history, *[observed[node] for node in sorted(nodes)])
        numbered.record[box.history, numbered.no_events]

    def _observations(self, node: int, region: Region) -> frozenset[int]:
        owners = {self._numbered.owner[each] for each in (*region.members, *region.inbox)}
        require(owners == {node} == {region.node}, "a region is misplaced")
        return frozenset(self._numbered.observe[each] for each in region.members)

    def _check_safe(self, history: int, *observed: frozenset[int]) -> None:
        for combination in product([history], *observed):
            self._numbered.is_safe[combination]

    def _check_steps(self, box: Box) -> None:
        numbered, boxes = self._numbered, self._boxes
        for region in box.regions:
            for label in self._labels(region):
                if (budgets := numbered.spend[box.budgets, label.costs]) == NOTHING:
                    continue
                regions = [*box.regions]
                regions[region.node] = self._take(region, label)
                if label.sent:
                    regions = [boxes.receiving(each, label.sent) for each in regions]
                after = Box((*regions,), numbered.record[box.history, label.events], budgets)
                if boxes.subtract(after, box) != []:
                    self._cover(after, "a successor")

    def _labels_of(self, region: Region) -> dict[Label, list[tuple[int, int, int]]]:
        """Group the steps from a region by label; each is a local state, a message and a target."""
        found = defaultdict[Label, list[tuple[int, int, int]]](list)
        for local, message in product(region.members, (NOTHING, *region.inbox)):
            for target, label in self._numbered.steps[local, message]:
                found[label].append((local, message, target))
        return found

    def _targets(self, region: Region, label: Label) -> Region:
        """Take the steps with a label that is enabled."""
        steps = self._labels(region)[label]
        for local, message, target in steps:
            if target == NOTHING:
                raise Rejected(self._numbered.failures[local, message])
            self._taken.add((local, target))
        targets = dict.fromkeys(target for _, _, target in steps)
        return self._boxes.region(region.node, (*targets,), region.inbox)
