"""Finds the process that takes each step of a transition system, so that a trace can have lanes.

A system may name its processes in ``acting_process``. Otherwise they are inferred from the
parameters of its actions, since most actions name their process, as ``mkdir(c1)`` does. A process
is a value, so client 0 has one lane whether an action calls it ``client`` or ``winner``.

The values of a parameter are taken to be processes if each has its own part of the state: they are
the keys of a mapping, or the indexes of a tuple. If no parameter is like that, any names will do.
Numbers count as names if the state collects them, as a set of the waiting clients does.

``put(client, key)`` may have two such parameters. The one that more actions have is the process, or
else the first, and the other is data in all actions. So is a parameter that few actions have. In
``deliver(source, to)``, both are processes, so the step belongs to the one whose part of the state
changes, or else to the first.

The inference reads only the initial state and its successors, so the lanes of a trace stay the same
as it grows.
"""

from collections import defaultdict
from collections.abc import Hashable, Iterable, Iterator, Mapping
from itertools import chain, count
from typing import Any

from paxiom.impl.transition_system import named_process, names_processes
from paxiom.model_check.base.json_values import Change, short, sort_key, to_json
from paxiom.model_check.model.model import Model, kind_name
from paxiom.model_check.semantics.declarations import Fire
from paxiom.model_check.semantics.global_state import steps_at
from paxiom.model_check.semantics.queries import local_events
from paxiom.model_check.semantics.shapes import Shape, names_of, parts_of, shape
from paxiom.model_check.semantics.states import GlobalState
from paxiom.model_check.traces.lanes import NO_PROCESS

Domain = frozenset[Hashable]
Parameter = tuple[str, str]  # the name of an action, and that of one of its parameters
FEW = 3  # values are data if other processes have this many times their actions
MAX_INFERRED = 32  # a parameter with more values is data, since a page has no room for their lanes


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
            successors = (step.outcome.local.state for step in steps_at(model, initial, 0))
            self._actors = _inferred(instances, local.state, successors)
        self._names = _names_of(set(chain.from_iterable(self._actors.values())))
        self.lanes = list(self._names.values())

    def of(self, instance: Any, changes: list[Change]) -> str | None:
        """Name the process that takes an action instance with these changes, if it has one."""
        actors = self._actors[instance]
        paths = "".join(change["path"] for change in changes)
        changed = [actor for actor in actors if f"[{short(to_json(actor))}]" in paths]
        actor, *_ = changed or actors
        return None if actor is None else self._names[actor]


def _names_of(processes: set[Hashable]) -> dict[Hashable, str]:
    """Give each process its own name, although two may print alike, as 1 and "1" do."""
    names: dict[Hashable, str] = {}
    taken = {NO_PROCESS}
    for process in sorted(processes - {None}, key=lambda process: sort_key(to_json(process))):
        form = to_json(process)
        text = form if isinstance(form, str) and form else short(form)
        numbered = (f"{text} ({number})" for number in count(2))
        names[process] = next(name for name in chain([text], numbered) if name not in taken)
        taken.add(names[process])
    if None in processes:
        names[None] = NO_PROCESS
    return names


def _inferred(
    instances: list[Any], state: object, successors: Iterable[Any]
) -> dict[Any, list[Any]]:
    """Return the processes that each instance names in its parameters, or else None."""
    indexes = {_index_of(part) for part in _collections_in(state)}
    domains = _domains(instances)
    links = _links(domains, indexes)
    by_action: dict[str, dict[str, Domain]] = defaultdict(dict)
    for (action, parameter), values in (domains | links).items():
        by_action[action][parameter] = values
    actions = [list(parameters.values()) for parameters in by_action.values()]
    chosen = _without_data(_candidates(actions, indexes, chain([state], successors)), actions)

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


def _candidates(
    actions: list[list[Domain]], indexes: set[Domain], states: Iterable[Any]
) -> set[Domain]:
    domains = {domain for action in actions for domain in action if _may_be_processes(domain)}
    names = {domain for domain in domains if not all(map(_is_number, domain))}
    # A few small numbers are part of many an index by accident.
    known = {index for index in indexes if index in domains or any(name <= index for name in names)}
    if indexed := {domain for domain in domains if any(domain <= index for index in known)}:
        return indexed
    collected = _collected(states)
    return names | {domain for domain in domains if domain <= collected}


def _may_be_processes(domain: Domain) -> bool:
    return 0 < len(domain) <= MAX_INFERRED and not any(type(value) is bool for value in domain)


def _is_number(value: Hashable) -> bool:
    return type(value) in (int, float)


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


def _collected(states: Iterable[Any]) -> Domain:
    """Return the members of the sets in some states, and the keys of their mappings."""
    parts = chain.from_iterable(map(_collections_in, states))
    return frozenset().union(*(part for part in parts if not isinstance(part, tuple)))


def _index_of(collection: Any) -> Domain:
    """Return the keys of a mapping or the indexes of a tuple. A set has neither."""
    if isinstance(collection, tuple):
        return frozenset(range(len(collection)))
    return frozenset(collection if isinstance(collection, Mapping) else ())


def _collections_in(value: Any) -> Iterator[Any]:
    """Yield each mapping, set and tuple in a state. A named tuple is a record."""
    kind: type = type(value)
    if shape(kind) in (Shape.MAPPING, Shape.SET, Shape.TUPLE) and not names_of(kind):
        yield value
    if shape(kind) is not Shape.SET:
        for part in value.values() if shape(kind) is Shape.MAPPING else parts_of(value):
            yield from _collections_in(part)
