"""Evaluates the properties of a model in a global state, or on a transition.

A property reads an *observation* of each node, the history, or the messages in flight. Start with
:func:`satisfied` and :func:`violated_by_step`.
"""

from collections.abc import Callable, Hashable, Iterable, Iterator
from functools import partial
from itertools import chain
from typing import Any, cast

from paxiom.model_check.base.errors import ModelError
from paxiom.model_check.model.environment import Status
from paxiom.model_check.model.model import Cache, Model, observe_nothing, observe_state
from paxiom.model_check.model.paired import Paired
from paxiom.model_check.model.validation import accepts
from paxiom.model_check.semantics.adapter import Viewed, with_views
from paxiom.model_check.semantics.channels import envelopes_of
from paxiom.model_check.semantics.declarations import LocalState
from paxiom.model_check.semantics.in_flight import message_arguments, observed_messages
from paxiom.model_check.semantics.purity.calls import (
    STATES,
    StateFunction,
    UserCodeError,
    Views,
    call_pure,
    call_user_code,
    evaluate,
    intern,
)
from paxiom.model_check.semantics.purity.specifications import is_linearizable
from paxiom.model_check.semantics.queries import (
    OBSERVATIONS,
    adapted_observation,
    is_adapted,
    is_viewed_lazily,
)
from paxiom.model_check.semantics.states import GlobalState, Transition
from paxiom.spec.properties.linearizability import specification_of
from paxiom.spec.property import DOWN, Kind, Observations, Property, Role, Subject, visible

_OBSERVED = Cache[tuple[int, int], tuple[Hashable, Hashable]]()

_VIOLATED_BEYOND = Cache[Hashable, tuple[Property, ...]]()

_MAPPED = Cache[Hashable, Hashable]()

_NEEDS_VIEWS = Cache[None, bool]()

_OBSERVATIONS_CLASSES = Cache[Role, type[Observations]]()

_READS_ALL_NODES = Subject.NODES, Subject.ALL, Subject.NETWORK


def observation(model: Model, local: LocalState) -> Hashable:
    """Return the observation of a node; ``observe`` is called once for each state."""
    if local.status is not Status.UP:
        return DOWN
    # Keyed by id(); the entry keeps the state alive so that the id stays valid.
    cache = _OBSERVED.of(model)
    key = id(local.state), local.role
    if key not in cache:
        # Intern the state here too: symmetry reduction may have produced it by renaming nodes or
        # values, in which case no handler has returned it.
        state = intern(STATES.of(model, local.role), lambda: "the state", local.state)
        observe = model.observers[local.role]
        if is_adapted(model, local):
            observed = adapted_observation(model, local)
        elif observe is observe_state or observe is observe_nothing:
            observed = observe(state)  # our own function, whose result is already interned
        else:

            def where() -> str:
                return f"observe({local.state!r})"

            returned = call_user_code(
                where, call_pure, model, where, observe, local.state, part=StateFunction.OBSERVE
            )
            known = OBSERVATIONS.of(model, local.role)
            observed = intern(known, lambda: "the result of observe=", returned)
        cache[key] = local.state, observed
    _, result = cache[key]
    return result


def observation_ids(model: Model, state: GlobalState) -> tuple[int, ...]:
    """Return a key for the observations of all nodes, which is fast to hash.

    The model interns its observations and keeps them alive, so equal ids mean equal observations.
    """
    return tuple([id(observation(model, local)) for local in state.locals])


def shown(model: Model, local: LocalState) -> Hashable:
    """Return the observation of a node as traces show it.

    With existing code, the observation may be a :class:`Viewed`, from which properties get a new
    instance of the node. A trace shows the stored state inside it instead.
    """
    observed = observation(model, local)
    return observed.state if isinstance(observed, Viewed) else visible(observed)


def views_of(model: Model) -> Views | None:
    """Return the function that prepares the arguments of properties, if they need views.

    That function replaces each :class:`Viewed` by an instance of the user's node: see
    :func:`is_viewed_lazily`. The result is None for a model without existing code.
    """
    cache = _NEEDS_VIEWS.of(model)
    if not cache:
        cache[None] = any(is_viewed_lazily(model, role) for role in range(len(model.protocols)))
    return partial(with_views, model) if cache[None] else None


def named(model: Model, prop: Property, arguments: Iterable[Any]) -> tuple[Any, ...]:
    """Return ``arguments`` as the code of ``prop`` receives them, with nodes indexable by name."""
    if prop.subject.reads_history:
        arguments = [history_for(model, prop, argument) for argument in arguments]
    if prop.subject not in _READS_ALL_NODES:
        return tuple(map(visible, arguments))
    first, *others = map(visible, arguments)
    with_names: Callable[[Any], Observations] = observations_class(model, prop)
    if prop.kind is Kind.STEP:  # it receives the nodes both before and after the step
        return with_names(first), *map(with_names, others)
    return with_names(first), *others


def history_for(model: Model, prop: Property, history: Hashable) -> Hashable:
    """Return the half of a paired history that ``prop`` reads. Any other value stays as it is."""
    if type(history) is not Paired:
        return history
    return history.facts if model.reads_facts(prop) else history.own


def mapped_facts(model: Model, state: Hashable) -> Hashable:
    """Return the facts of a state of a refined transition system.

    The properties of a refinement call the mapping themselves. This call comes first, so that a
    mapping which raises or is impure is an error in that function, and no violation of the spec.
    """
    refinement = model.refinement
    assert refinement
    assert refinement.mapping
    known = _MAPPED.of(model)
    if state not in known:

        def where() -> str:
            return f"the mapping of {state!r}"

        call = partial(call_pure, model, convert=frozenset)
        facts = call_user_code(
            where, call, where, refinement.mapping, state, part=StateFunction.OBSERVE
        )
        try:
            refinement.state_of(facts)
        except ModelError as error:
            error.args = (f"{error}\n  state: {state!r}",)
            raise
        known[state] = facts
    return known[state]


def observations_class(model: Model, prop: Property) -> type[Observations]:
    """Return the class of the tuple in which ``prop`` receives all nodes.

    The class knows the names and roles of the nodes, so that a property can write ``nodes["n1"]``.
    """
    cache = _OBSERVATIONS_CLASSES.of(model)
    if prop.role not in cache:
        (group,) = model.groups(prop)
        attributes = {
            "__slots__": (),
            "_positions": {model.nodes[position]: index for index, position in enumerate(group)},
            "_roles": {role: model.select(role) for role in prop.roles or model.roles},
            "_partitioned": model.network.partitioned,
        }
        cache[prop.role] = type("Observations", (Observations,), attributes)
    return cache[prop.role]


def evaluate_property(model: Model, prop: Property, *observed: Any) -> bool:
    """Evaluate a property on observations. An invariant or action property that raises is false."""
    return truth_or_exception(model, prop, *observed) is True


def truth_or_exception(model: Model, prop: Property, *observed: Any) -> bool | Exception:
    """Return the value of a property, or the exception that makes it false.

    If an invariant or an action property raises IndexError, for example, the state may be to blame,
    so the user gets a trace. A missing ``return`` or a wrong list of parameters is a mistake in the
    property, so UserCodeError is raised. So it is for any exception of another kind of property.
    """
    arguments = named(model, prop, observed)
    views = views_of(model)
    if (refinement := model.refinement) and refinement.mapping and prop.name in refinement.names:
        for state in arguments:
            mapped_facts(model, state)

    def where() -> str:
        return f"property {prop.name!r}"

    try:
        if not views and (specification := specification_of(prop.predicate)):
            decide = partial(is_linearizable, model, where, specification)
            return call_user_code(where, decide, *arguments, part=prop.name)
        return evaluate(model, where, prop.predicate, *arguments, views=views, part=prop.name)
    except UserCodeError as error:
        if prop.kind.is_safety and error.may_depend_on_state and accepts(prop, arguments):
            return cast("Exception", error.__cause__)
        raise


def is_false(model: Model, prop: Property, *observed: Any) -> bool:
    """Whether a property returns False, or fails an ``assert``. Beyond a bound, only that counts.

    A property need not be defined there: it may index a table that has one entry for each term
    within the bound.
    """
    try:
        result = truth_or_exception(model, prop, *observed)
    except UserCodeError:
        return False
    return result is False or isinstance(result, AssertionError)


def satisfied(model: Model, state: GlobalState, prop: Property) -> bool:
    """Whether ``prop`` holds in ``state`` for each node, group of nodes or message that it reads.

    A ``@reachable`` property needs to hold for only one of them.
    """
    results = (evaluate_property(model, prop, *case) for case in _cases(model, state, prop))
    return any(results) if prop.kind is Kind.REACHABLE else all(results)


def _cases(model: Model, state: GlobalState, prop: Property) -> Iterator[Iterable[Any]]:
    """Return the arguments of each call of a property in a state."""
    if prop.subject is Subject.HISTORY:
        return iter(prop.arguments((), state.history))
    nodes = tuple(observation(model, local) for local in state.locals)
    if prop.subject.reads_messages:
        messages = observed_messages(model, envelopes_of(model, state.flight))
        return (arguments for _, arguments in message_arguments(model, prop, nodes, messages))
    groups = (tuple(nodes[position] for position in group) for group in model.groups(prop))
    return chain.from_iterable(prop.arguments(group, state.history) for group in groups)


def violated_by_state(model: Model, state: GlobalState) -> list[Property]:
    """Return the invariants that ``state`` violates."""
    return [
        prop
        for prop in model.properties
        if prop.kind is Kind.ALWAYS and not satisfied(model, state, prop)
    ]


def violated_by_step(model: Model, before: GlobalState, step: Transition) -> list[Property]:
    """Return the action properties that a step violates; beyond a bound, also the invariants."""
    if step.violates_beyond or step.target is None:
        return list(step.violates_beyond)
    position = model.nodes.index(step.node)
    return [
        prop
        for prop in model.properties
        if prop.kind is Kind.STEP
        for case in _step_cases(model, prop, position, before, step.target)
        if not evaluate_property(model, prop, *case)
    ]


def violated_after(model: Model, before: GlobalState, step: Transition) -> list[Property]:
    """Return the invariants that the target of a step violates, then the action properties."""
    if step.violates_beyond or step.target is None:
        return list(step.violates_beyond)
    return violated_by_state(model, step.target) + violated_by_step(model, before, step)


def violated_beyond(
    model: Model, before: GlobalState, position: int, after: GlobalState
) -> tuple[Property, ...]:
    """Return the properties that are false on a step to a state beyond a bound, or in that state.

    If ``observe`` raises there, only the properties of the history are checked.
    """

    def violated(properties: Iterable[Property]) -> Iterator[Property]:
        for prop in properties:
            if prop.kind is Kind.STEP:
                cases = _step_cases(model, prop, position, before, after)
            else:
                cases = _cases(model, after, prop)
            if any(is_false(model, prop, *case) for case in cases):
                yield prop

    try:
        observed = observation_ids(model, after)
    except UserCodeError:
        of_history = (prop for prop in model.beyond_bounds if prop.subject is Subject.HISTORY)
        return tuple(violated(of_history))
    old = observation(model, before.locals[position])
    # Most such steps differ only in their messages. The model keeps all these objects alive.
    key = position, id(old), id(before.history), id(after.history), observed
    cache = {} if model.message_properties else _VIOLATED_BEYOND.of(model)
    if key not in cache:
        cache[key] = tuple(violated(model.beyond_bounds))
    return cache[key]


def _step_cases(
    model: Model, prop: Property, position: int, before: GlobalState, after: GlobalState
) -> Iterator[Iterable[Any]]:
    """Yield the arguments of an action property, if it reads a step of the node at a position."""
    if (group := step_group(model, prop, position)) is not None:
        yield step_argument(model, prop, group, before), step_argument(model, prop, group, after)


def step_group(model: Model, prop: Property, position: int) -> tuple[int, ...] | None:
    """Return the nodes that an action property reads in a step of the node at ``position``.

    Returns None if the property concerns the steps of another role.
    """
    groups = model.groups(prop)
    if prop.subject is Subject.NODE:
        return (position,) if (position,) in groups else None
    return groups[0]


def step_argument(
    model: Model, prop: Property, group: tuple[int, ...], state: GlobalState
) -> Hashable:
    """Return what an action property reads in the state before or after a step."""
    observed = tuple(observation(model, state.locals[position]) for position in group)
    return step_argument_of(prop, observed, state.history)


def step_argument_of(prop: Property, observed: tuple[Hashable, ...], history: Hashable) -> Hashable:
    """Return the argument of an action property, given the observations of its group."""
    if prop.subject is Subject.HISTORY:
        return history
    return observed[0] if prop.subject is Subject.NODE else tuple(map(visible, observed))
