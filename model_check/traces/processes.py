"""Finds the process that takes each step of a transition system, so that a trace can have lanes.

A system may name its processes in ``acting_process``. Otherwise they are inferred from the
parameters of its actions, since most actions name their process, as ``mkdir(c1)`` does. A process
is a value, so client 0 has one lane whether an action calls it ``client`` or ``winner``.

The values of a parameter are taken to be processes if each has its own part of the state: they are
the keys of a mapping, or the indexes of a tuple. Any names will do if no parameter is like that, or
if they come first in more actions, as clients do before keys. Numbers count as names if some action
always stores its number, as ``enter(2)`` does by adding 2 to a set.

``put(client, key)`` may have two such parameters. The one that more actions have is the process, or
else the first, and the other is data in all actions. So is a parameter that few actions have. In
``deliver(source, to)``, both are processes, so the step belongs to the one whose part of the state
changes, or else to the first.

The inference reads the initial state and one fixed walk from it, and not the trace. So the lanes of
a trace stay the same as it grows.
"""

from collections import Counter, defaultdict
from collections.abc import Hashable, Iterable, Iterator
from contextlib import suppress
from itertools import chain, count
from typing import Any

from paxiom.impl.transition_system import named_process, names_processes
from paxiom.model_check.base.errors import ModelError
from paxiom.model_check.base.json_values import Change, changes, short, sort_key, to_json
from paxiom.model_check.model.model import Model, kind_name
from paxiom.model_check.semantics.declarations import Fire
from paxiom.model_check.semantics.global_state import steps_of_event
from paxiom.model_check.semantics.queries import local_events
from paxiom.model_check.semantics.shapes import Shape, names_of, parts_of, shape
from paxiom.model_check.semantics.states import GlobalState
from paxiom.model_check.traces.lanes import NO_PROCESS

Domain = frozenset[Hashable]
Taken = tuple[Any, list[Change]]  # an action instance, and what it has changed
Parameter = tuple[str, str]  # the name of an action, and that of one of its parameters
FEW = 3  # values are data if other processes have this many times their actions
MAX_INFERRED = 32  # a parameter with more values is data, since a page has no room for their lanes
WALK = 100  # steps


class Processes:
    """The processes of a transition system.

    Attributes:
        lanes: The name of each process, and NO_PROCESS if some action has none.
    """

    def __init__(self, model: Model, initial: GlobalState) -> None:
        (local,) = initial.locals
        instances = [event.timer for event in local_events(model, local) if isinstance(event, Fire)]
        if names_processes(model.system):
            self._actors = {
                instance: [named_process(model.system, instance)] for instance in instances
            }
        else:
            self._actors = _inferred(instances, local.state, _walk(model, initial, instances))
        self._names = _names_of(set(chain.from_iterable(self._actors.values())))
        self.lanes = list(self._names.values())

    def of(self, instance: Any, made: list[Change]) -> str | None:
        """Name the process that takes an action instance and makes these changes, if any does."""
        actors = self._actors[instance]
        paths = "".join(change["path"] for change in made)
        changed = [actor for actor in actors if f"[{short(to_json(actor))}]" in paths]
        actor, *_ = changed or actors
        return None if actor is None else self._names[actor]


def _names_of(processes: set[Hashable]) -> dict[Hashable, str]:
    """Give each process its own name, although two may print alike, as 1 and "1" do."""
    names: dict[Hashable, str] = {}
    taken = {NO_PROCESS} if None in processes else set()
    for process in sorted(processes - {None}, key=lambda process: sort_key(to_json(process))):
        form = to_json(process)
        text = form if isinstance(form, str) and form else short(form)
        numbered = (f"{text} ({number})" for number in count(2))
        names[process] = next(name for name in chain([text], numbered) if name not in taken)
        taken.add(names[process])
    if None in processes:
        names[None] = NO_PROCESS
    return names


def _inferred(instances: list[Any], state: object, walk: Iterable[Taken]) -> dict[Any, list[Any]]:
    """Return the processes that each instance names in its parameters, or else None."""
    indexes = set(_indexes_in(state))
    domains = _domains(instances)
    links = _links(domains, indexes)
    domains = {
        key: values for key, values in (domains | links).items() if _may_be_processes(values)
    }
    by_action: dict[str, dict[str, Domain]] = defaultdict(dict)
    for (action, parameter), values in domains.items():
        by_action[action][parameter] = values
    actions = [list(parameters.values()) for parameters in by_action.values()]
    indexed = _indexed(actions, indexes)
    others = {parameter: values for parameter, values in domains.items() if values not in indexed}
    names = _names_among(others, walk)
    chosen = _without_data(_likelier(indexed, names, actions), actions)

    def actors_of(instance: Any) -> Iterator[Hashable]:
        action = kind_name(instance)
        for parameter, values in by_action[action].items():
            if values in chosen:
                value = getattr(instance, parameter)
                yield from value if (action, parameter) in links else [value]

    return {
        instance: [actor for actor in actors_of(instance) if actor is not None] or [None]
        for instance in instances
    }


def _domains(instances: list[Any]) -> dict[Parameter, Domain]:
    """Return the values of each parameter, other than None, which names nobody."""
    values: dict[Parameter, set[Hashable]] = defaultdict(set)
    for instance in instances:
        for parameter in instance.__match_args__:
            values[kind_name(instance), parameter].add(getattr(instance, parameter))
    return {parameter: frozenset(found - {None}) for parameter, found in values.items()}


def _links(domains: dict[Parameter, Domain], indexes: set[Domain]) -> dict[Parameter, Domain]:
    """Find the parameters whose values are tuples of processes, and return those processes.

    ``("a", "b")`` is such a link if a and b also occur by themselves. Otherwise a tuple is one
    name, as ``("dc1", 1)`` is.
    """
    links = {}
    for parameter, values in domains.items():
        tuples = [value for value in values if type(value) is tuple]
        items = frozenset(chain.from_iterable(tuples))
        is_known = items in indexes or any(items <= other for other in domains.values())
        if is_known and len(tuples) == len(values):
            links[parameter] = items
    return links


def _indexed(actions: list[list[Domain]], indexes: set[Domain]) -> set[Domain]:
    """Return the domains whose values each have their own part of the state."""
    domains = set(chain.from_iterable(actions))
    names = {domain for domain in domains if not _are_numbers(domain)}
    # A few small numbers are part of many an index by accident.
    known = {index for index in indexes if index in domains or any(name <= index for name in names)}
    return {domain for domain in domains if any(domain <= index for index in known)}


def _names_among(domains: dict[Parameter, Domain], walk: Iterable[Taken]) -> set[Domain]:
    """Return the domains of names. The walk is taken only if some have numbers."""
    numbers = {parameter for parameter, values in domains.items() if _are_numbers(values)}
    if not numbers:
        return set(domains.values())
    always_stored: dict[Parameter, bool] = {}
    for instance, made in walk:
        for name in instance.__match_args__:
            parameter = kind_name(instance), name
            is_stored = _is_stored(getattr(instance, name), made)
            always_stored[parameter] = always_stored.get(parameter, True) and is_stored
    return {
        values
        for parameter, values in domains.items()
        if parameter not in numbers or always_stored.get(parameter)
    }


def _likelier(indexed: set[Domain], names: set[Domain], actions: list[list[Domain]]) -> set[Domain]:
    """Prefer the indexed domains, unless a name is first in more actions than have any of those."""
    most = max((sum(domain in action for action in actions) for domain in indexed), default=0)
    for domain in names:
        positions = [action.index(domain) for action in actions if domain in action]
        if len(positions) > most and not any(positions):
            return names
    return indexed or names


def _may_be_processes(domain: Domain) -> bool:
    return 0 < len(domain) <= MAX_INFERRED and not any(type(value) is bool for value in domain)


def _are_numbers(domain: Domain) -> bool:
    return all(type(value) in (int, float) for value in domain)


def _without_data(candidates: set[Domain], actions: list[list[Domain]]) -> set[Domain]:
    """Drop the candidates that some action has beside a likelier one."""

    def actions_with(domain: Domain) -> int:
        return sum(any(domain & other for other in action) for action in actions)

    most = max(map(actions_with, candidates), default=0)
    data = {domain for domain in candidates if FEW * actions_with(domain) <= most}
    for action in actions:
        rivals = [domain for domain in action if domain in candidates]
        best = max(rivals, key=actions_with, default=frozenset())
        data |= {domain for domain in rivals if not domain & best}
    return candidates - data


# --- what the state and its changes show -------------------------------------------------------


def _walk(model: Model, initial: GlobalState, instances: list[Any]) -> Iterator[Taken]:
    """Always take the instance that was taken least often, and start again after a deadlock."""
    taken: Counter[Any] = Counter()
    state = initial
    with suppress(ModelError):  # in a state that the trace need not reach
        for _ in range(WALK):
            step = next(_steps_from(model, state, sorted(instances, key=taken.__getitem__)), None)
            if step is None and state is initial:
                return
            if step is None:
                state = initial
                continue
            instance, target = step
            taken[instance] += 1
            yield instance, changes(to_json(state.locals[0].state), to_json(target.locals[0].state))
            state = target


def _steps_from(
    model: Model, state: GlobalState, instances: list[Any]
) -> Iterator[tuple[Any, GlobalState]]:
    """Yield each instance with each other state within the bounds to which it leads."""
    for instance in instances:
        for step in steps_of_event(model, state, 0, Fire(instance)):
            if step.target and step.target != state and not step.violates_beyond:
                yield instance, step.target


def _is_stored(value: Hashable, made: list[Change]) -> bool:
    """Whether a step has assigned a value, added or removed it, or used it as a key."""
    text = short(to_json(value))
    for change in made:
        written = [change.get("after"), *change.get("added", ()), *change.get("removed", ())]
        if text in map(short, written) or f"[{text}]" in change["path"]:
            return True
    return False


def _indexes_in(value: Any) -> Iterator[Domain]:
    """Yield the keys of each mapping in a state, and the indexes of each plain tuple."""
    kind: type = type(value)
    parts = parts_of(value)
    if shape(kind) is Shape.MAPPING:
        yield frozenset(value)
        parts = value.values()
    elif shape(kind) is Shape.TUPLE and not names_of(kind):
        yield frozenset(range(len(value)))
    elif shape(kind) is Shape.SET:
        return
    for part in parts:
        yield from _indexes_in(part)
