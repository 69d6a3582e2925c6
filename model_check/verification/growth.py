"""Measures the systems that ``verify`` builds, so that it names no size which they did not have.

A model function may pass ``nodes`` to its ``Refinement``, and forget to pass it to the protocol.
Every model then has two threads, although the spec's sort ``Thread`` has three, four and five
elements. So it is the system that is measured, and not the instance of the spec.

A model with messages lists its nodes. A transition system does not, so its nodes are the values of
the class ``NodeId`` that it *mentions*: in the parameters of an action, in an initial state, or in
a fact that one of its steps adds or removes. If it has no such values, then the elements of a sort
that it mentions count as its nodes.
"""

from collections.abc import Callable, Hashable, Iterator, Mapping
from contextlib import suppress
from dataclasses import fields, is_dataclass
from itertools import pairwise
from random import Random
from typing import Any, cast

from paxiom.impl.names import NodeId
from paxiom.model_check.base.errors import UserError
from paxiom.model_check.base.layout import count
from paxiom.model_check.explore.transition_systems.actions import RAISES, Actions
from paxiom.model_check.model.model import Model
from paxiom.model_check.parameters.space import NODES
from paxiom.model_check.refinement.facts import Facts, StateMapping, facts_by
from paxiom.model_check.refinement.instance import scope_of, set_sorts
from paxiom.model_check.semantics.global_state import initial_states
from paxiom.spec.logic.formulas import Ordered, Sort

WALKS = 30  # that look for the facts of a transition system
DEPTH = 50

Models = Mapping[int, Model]  # by the value of --nodes, in ascending order


def require_growth(label: str, models: Models) -> list[str]:
    """Return remarks on what has grown, if a reader of "4 nodes" might assume something else.

    A model may have further nodes, such as clients, so its size need not equal the option.

    Raises:
        UserError: Unless each model has its number of nodes, and more than the one before it.
    """
    if not models:
        return []
    nodes = {asked: _nodes_of(model) for asked, model in models.items()}
    if not any(nodes.values()):
        return [f"the nodes are the elements of {_growing_sort(label, models).__name__}"]
    if problem := _lack_of_growth({asked: len(names) for asked, names in nodes.items()}):
        raise _refusal(label, problem)
    for smaller, larger in pairwise(models):
        before = scope_of(models[smaller]).names
        for sort, elements in scope_of(models[larger]).names.items():
            further = [name for name in elements if name not in before.get(sort, ())]
            names = [name for name in further if isinstance(name, NodeId)]
            if names and nodes[larger].isdisjoint(names):
                problem = f"{sort.__name__} gains {names[0]}, which the protocol lacks"
                raise _refusal(label, f"with --{NODES} {larger}, {problem}")
    return list(_fixed_roles(models))


def _lack_of_growth(sizes: Mapping[int, int]) -> str:
    previous = 0
    for asked, size in sizes.items():
        if size < asked or size <= previous:
            return f"with --{NODES} {asked}, its size is {size}"
        previous = size
    return ""


def _refusal(label: str, problem: str) -> UserError:
    return UserError(
        f"{label} does not grow with --{NODES}: {problem}. Pass {NODES} on to the protocol, or "
        "rename that parameter"
    )


def _fixed_roles(models: Models) -> Iterator[str]:
    """Name each role of several nodes that has not grown. It may be the one that matters."""
    first, *others = models.values()
    for role, protocol in first.roles.items():
        size = len(protocol.nodes)
        later = {len(model.select(role)) for model in others if role in model.roles}
        if size > 1 and later == {size}:
            yield f"the role {role} always has {count(size, 'node')}"


def _nodes_of(model: Model) -> set[NodeId]:
    if not model.has_shared_variables:
        return set(model.nodes)
    elements = (element for _, element in _changing_elements(model))
    return {value for value in (*_given_values(model), *elements) if isinstance(value, NodeId)}


def _growing_sort(label: str, models: Models) -> type[Sort]:
    """Return the sort whose elements are the nodes of a transition system that has no NodeId."""
    system = scope_of(next(iter(models.values()))).system
    mentioned = {asked: _mentioned_elements(model) for asked, model in models.items()}
    sorts = [sort for sort in system.sorts if sort not in set_sorts(system)]
    problems = []
    for sort in sorted(sorts, key=lambda sort: issubclass(sort, Ordered)):
        sizes = {asked: len(elements.get(sort, ())) for asked, elements in mentioned.items()}
        problem = _lack_of_growth(sizes)
        # Tickets or terms often grow with the option too, so they must match it to count as nodes.
        if not problem and (not issubclass(sort, Ordered) or list(sizes.values()) == list(sizes)):
            return sort
        if problem:
            problems.append(f"{problem}, counted in elements of {sort.__name__}")
    raise _refusal(label, problems[0] if problems else "no sort has one element for each node")


def _mentioned_elements(model: Model) -> dict[type[Sort], set[Hashable]]:
    given = set(_given_values(model))
    mentioned = {sort: given & set(names) for sort, names in scope_of(model).names.items()}
    for sort, element in _changing_elements(model):
        mentioned[sort].add(element)
    return mentioned


def _given_values(model: Model) -> Iterator[Hashable]:
    """Yield the values in the parameters of the action instances, and in the initial states."""
    actions = Actions(model)
    return _parts((*(arguments for _, _, arguments in actions.calls), *_starts(model)))


def _starts(model: Model) -> list[Hashable]:
    return [start.locals[0].state for start in initial_states(model)]


def _parts(value: object) -> Iterator[Hashable]:
    yield value
    if isinstance(value, Mapping):
        parts = [*value.keys(), *value.values()]
    elif isinstance(value, tuple | frozenset):
        parts = list(value)
    elif is_dataclass(value) and not isinstance(value, type):
        parts = [getattr(value, field.name) for field in fields(value) if field.compare]
    else:
        parts = []
    for part in parts:
        yield from _parts(part)


def _changing_elements(model: Model) -> set[tuple[type[Sort], Hashable]]:
    """Return the elements of the facts that some steps change, each with its sort.

    A fact that never changes shows nothing, since a mapping may give it for a node that is missing.
    """
    actions = Actions(model)
    symbols = scope_of(model).system.state
    assert model.refinement
    facts_of = cast(
        "Callable[[Any], Facts]", facts_by(cast("StateMapping", model.refinement.mapping))
    )
    starts = _starts(model)
    random = Random(0)  # noqa: S311 - no secrets
    found: set[tuple[type[Sort], Hashable]] = set()
    for _ in range(WALKS):
        state = random.choice(starts)
        for _ in range(DEPTH):
            targets = [after for _, after in actions.moves(state) if after not in (RAISES, state)]
            within = [after for after in targets if not actions.exceeded_bound(after)]
            if not within:
                break
            before, state = state, random.choice(within)
            with suppress(Exception):  # the search explains a mapping that is broken
                for relation, arguments in facts_of(before) ^ facts_of(state):
                    found.update(zip(symbols[relation].columns, arguments, strict=True))
    return found
