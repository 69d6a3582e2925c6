"""Compare the covering search with the reference explorer."""

from collections import defaultdict
from collections.abc import Callable, Hashable, Iterator, Sequence
from dataclasses import replace
from itertools import chain, product
from typing import Any, NamedTuple

import pytest

from paxiom.model_check.explore import engine
from paxiom.model_check.explore.engine import handover
from paxiom.model_check.explore.engine.covering.search import MAX_CALLS, CoveringSearch, Passes
from paxiom.model_check.explore.engine.kernel.covering import STATE
from paxiom.model_check.semantics.environment import Envelope, LocalState
from paxiom.model_check.explore.result import Result, Violation, verdict_of
from paxiom.model_check.explore.symmetry import Symmetry
from paxiom.model_check.model.model import RAISED, Model
from paxiom.model_check.semantics import global_state
from paxiom.spec.property import Kind
from support.random.covering import Explored


def check_covering_first(model: Model, *, simulation: bool = False, **options: Any) -> Result:
    """Check a model without any budget for the breadth-first search.

    With ``simulation``, the local graph is built at once; without, it may be built later.
    """
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(handover, "BUDGET", 0)
        if simulation:
            patch.setattr(CoveringSearch, "allowed_calls", lambda _: MAX_CALLS)
        return engine.explore(model, workers=1, **options)


def covering_search(model: Model, **options: Any) -> tuple[Result, Passes]:
    """Like :func:`check_covering_first`, but also return the passes that gave the result."""
    searches, run = list[CoveringSearch](), CoveringSearch.run

    def spy(search: CoveringSearch) -> Result:
        searches.append(search)
        return run(search)

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(CoveringSearch, "run", spy)
        result = check_covering_first(model, **options)
    assert result.covering, result.unreduced_reason
    return result, searches[0].passes


class Claimed(NamedTuple):
    """What the last pass has stored and assumed, in the model's own values."""

    states: list[tuple[tuple[Any, ...], frozenset[Envelope], Hashable, Any]]
    stand_in: Callable[[int, LocalState, Envelope], Envelope | None]
    simulated: Callable[[int, LocalState], list[Any]]
    generators: Sequence[Callable[[Any], Any]]


def claim_of(passes: Passes) -> Claimed:
    """Translate the numbers of a finished search."""
    steps, tables, objects = passes.steps, passes.tables, passes.steps.objects
    nodes, families = range(objects.history_slot), defaultdict[int, list[int]](list)
    for local, (family, _) in sorted(passes.simulation.items()):
        families[family].append(local)
    chosen = defaultdict[int, dict[Hashable, Envelope | None]](lambda: {b"": None})

    def state(row: Any) -> Any:
        *locals_, history, budgets = (objects.locals[x][1] for x in row[STATE:][: len(nodes) + 2])
        sent = frozenset(objects.envelopes[x] for node in nodes for x in tables.inbox(row, node))
        return tuple(locals_), sent, history, budgets

    def stand_in(node: int, local: LocalState, envelope: Envelope) -> Envelope | None:
        number = objects.local(node, local)
        future = passes.classes.future(number, objects.envelope(envelope))
        return chosen[number].setdefault(future, envelope)

    def simulated(node: int, local: LocalState) -> list[Any]:
        family, mask = passes.simulation.get(number := objects.local(node, local), (-1, 0))
        below = (x for at, x in enumerate(families[family]) if mask >> at & 1 and x != number)
        return [objects.locals[each][1] for each in below]

    rows = tables.t.rows[tables.stored()]
    return Claimed([*map(state, rows)], stand_in, simulated, objects.generators)


def assert_replays(model: Model, violation: Violation) -> None:
    """Each step of the trace is a step of the reference semantics, and the last one violates."""
    before = state = violation.trace.initial
    assert state in global_state.initial_states(model)
    violated = []
    for step in violation.trace.steps:
        assert step in global_state.successors(model, state)
        assert not step.pruned_by
        before, state = state, step.target or state
        violated = [prop.name for prop in global_state.violated_by_step(model, before, step)]
        violated += [RAISED] if step.outcome.error else []
    violated += [prop.name for prop in global_state.violated_by_state(model, state)]
    assert violation.name in violated


def assert_same_verdict(full: Explored) -> Result:
    """The verdict is the reference's, with the same examples or with a trace that replays."""
    model = full.model
    result = check_covering_first(replace(model))  # a copy has caches of its own
    if full.violated:
        assert result.violation
        assert result.violation.name in full.violated
        assert_replays(model, result.violation)
        return result
    examples = {
        prop.name: any(global_state.satisfied(model, state, prop) for state in full.states)
        for prop in model.properties
        if prop.kind is Kind.REACHABLE
    }
    assert (result.verdict, result.examples) == (verdict_of(None, None, examples), examples)
    return result


def combinations(search: Any) -> Iterator[tuple[tuple[Hashable, ...], Hashable]]:
    """Yield the local states and histories that the stored states and their images stand for."""
    last, objects, images = search.current, search.steps.objects, search.steps.local_images
    for stored in chain.from_iterable(last._antichains.values()):  # noqa: SLF001
        closures = last.components.saturate([*stored.state])
        members = [[*map(last.components.local_of, each.members)] for each in closures]
        for by, reorder in enumerate(last._reorder):  # noqa: SLF001
            sets = [
                {objects.locals[images[x][by]][1] for x in each}
                for each in (*members, [stored.state[-2]])
            ]
            for *nodes, history in product(*reorder([*sets, None])[:-1]):
                yield tuple(nodes), history


def assert_same_combinations(full: Explored) -> None:
    """The covering search finds the reference's combinations of whole local states and histories.

    Observations would not do: without properties, a model observes nothing.
    """
    model = replace(full.model, properties=())
    group = Symmetry.of(model) if model.symmetry else None
    search = _Search(
        model, group if group and group.order > 1 else None, lambda _: None, lambda: None
    )

    assert search.run() is None
    assert set(combinations(search)) == {(state.locals, state.history) for state in full.states}
