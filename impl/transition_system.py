"""Algorithms over shared variables: initial states and guarded actions, as in TLA+.

To the rest of paxiom, a transition system is a protocol with a single node. The node holds the
whole state, and has one timer for each action instance. An *instance* is an action together with a
value for each of its parameters.
"""

from abc import abstractmethod
from collections.abc import Callable, Hashable, Iterable, Iterator, Mapping
from contextlib import suppress
from dataclasses import dataclass, make_dataclass, replace
from functools import cache
from inspect import CO_OPTIMIZED, currentframe, isgeneratorfunction, unwrap
from itertools import islice, product
from types import FunctionType, MappingProxyType
from typing import Any, ClassVar, Never, overload

from paxiom.impl.hints import own_annotations, signature
from paxiom.impl.names import NodeId
from paxiom.impl.protocol import Fairness, Protocol, Step

Domain = Iterable[Hashable] | Callable[[Any], Iterable[Hashable]]

FINAL = ("nodes", "start", "timers", "fire", "fairness")  # the direct search bypasses these
RESERVED = ("initial", "actions", "acting_process", *FINAL)
DECLARED = "__declared_actions__"  # lists each use of @action in the body of a class
MAX_VALUES = 1_000_000  # a larger domain is taken to be an endless generator


@dataclass(frozen=True, slots=True)
class Action:
    """What :func:`action` declares about a method."""

    method: Callable[..., Iterator[Any]]
    domains: tuple[Domain, ...]  # in the order of the method's parameters
    fairness: Fairness
    instance: type  # a record that is named after the action, with a field for each parameter


@overload
def action[Method: Callable[..., Iterator[Any]]](method: Method, /) -> Method: ...
@overload
def action[Method: Callable[..., Iterator[Any]]](
    *, fairness: Fairness = ..., **domains: Domain
) -> Callable[[Method], Method]: ...
def action(method: Any = None, /, *, fairness: Fairness = Fairness.WEAK, **domains: Domain) -> Any:
    """Declare a method of a :class:`TransitionSystem` as an action.

    The method takes a state and the action's parameters, and yields each successor. The action is
    disabled in the states in which it yields nothing.

    Args:
        method: The method, if the decorator is used without arguments.
        fairness: The fairness of the action, for each value of its parameters separately. It never
            forces a particular successor.
        domains: For each parameter, its values, or a function from the system to its values. To
            choose among values that depend on the state, loop over them in the method.

    Raises:
        TypeError: If the method is not a generator, or the domains do not match its parameters.
    """

    def declare(method: Any) -> Any:
        _require_generator(method)
        name = method.__name__
        parameters = list(signature(method).parameters)[2:]
        if set(parameters) != set(domains) or len(signature(method).parameters) <= 1:
            raise TypeError(
                f"action {name} must take self, the state, and one parameter for each keyword of "
                f"@action, as in @action(i=range(3)) def {name}(self, state, i)"
            )
        if not isinstance(fairness, Fairness):
            raise TypeError(f"action {name}: fairness= takes a Fairness, not {fairness!r}")
        ordered = tuple(_reusable(domains[parameter]) for parameter in parameters)
        if isinstance(method, FunctionType) and hasattr(method, "action"):
            method = _copy(method)  # the original keeps its declaration
        method.action = Action(method, ordered, fairness, _instance(name, *parameters))
        _class_body().setdefault(DECLARED, []).append(method.action)
        return method

    return declare if method is None else declare(method)


def _copy(old: FunctionType) -> FunctionType:
    new = FunctionType(old.__code__, old.__globals__, None, old.__defaults__, old.__closure__)
    new.__kwdefaults__ = old.__kwdefaults__
    new.__dict__ = dict(vars(old))
    return new


@cache
def _instance(name: str, *parameters: str) -> type:
    return make_dataclass(name, parameters, frozen=True, slots=True)


def _class_body() -> dict[str, Any]:
    """Return the namespace of the class that the caller is defining, or else an empty one."""
    frame = currentframe()
    while frame and frame.f_code.co_flags & CO_OPTIMIZED:  # a function, such as a decorator
        frame = frame.f_back
    return frame.f_locals if frame and "__qualname__" in frame.f_locals else {}


def _wrapped_actions(member: object) -> list[Action]:
    """Return the actions that a decorator has hidden inside ``member``."""
    if isinstance(member, FunctionType) and not hasattr(member, "action"):
        with suppress(ValueError):  # a variable of the enclosing function is not yet set
            enclosed = (cell.cell_contents for cell in member.__closure__ or ())
            found = (getattr(captured, "action", None) for captured in enclosed)
            return [candidate for candidate in found if isinstance(candidate, Action)]
    return []


def actions_of(cls: type) -> dict[str, Action]:
    """Name each action of a class after its attribute; raise TypeError if one would be lost."""
    actions: dict[str, Action] = {}
    owners: dict[str, type] = {}
    for base in reversed(cls.__mro__):
        members = {name: getattr(member, "action", None) for name, member in vars(base).items()}
        declared = {
            name: candidate for name, candidate in members.items() if isinstance(candidate, Action)
        }
        wrapped = (inner for member in vars(base).values() for inner in _wrapped_actions(member))
        for declaration in (*vars(base).get(DECLARED, ()), *wrapped):
            if declaration not in declared.values():
                raise TypeError(
                    f"{base.__name__} declares the action {declaration.instance.__name__}, but no "
                    "method has it: give each action its own name, and put @action above other "
                    "decorators"
                )
        for name, declaration in declared.items():
            if not (issubclass(base, owners.get(name, base)) or name in vars(cls)):
                raise TypeError(
                    f"{base.__name__} and {owners[name].__name__} both declare the action {name}: "
                    f"rename one, or choose one in {cls.__name__}: {name} = {base.__name__}.{name}"
                )
            instance = _instance(name, *vars(declaration.instance)["__match_args__"])
            actions[name] = replace(declaration, method=getattr(cls, name), instance=instance)
            owners[name] = base
    return actions


def _reusable(domain: Domain) -> Domain:
    """Copy a collection or iterator. An enum is a collection, although it is also callable."""
    return domain if callable(domain) and not isinstance(domain, Iterable) else _values(domain)


def _values(domain: object) -> Iterable[Hashable]:
    """Copy the values of a parameter; raise TypeError unless they are a finite collection."""
    if not isinstance(domain, Iterable) or isinstance(domain, str):
        raise TypeError(f"@action: {domain!r} is not a collection, such as range(3) or ('a',)")
    values = tuple(islice(domain, MAX_VALUES + 1))
    if len(values) > MAX_VALUES:
        raise TypeError(
            f"@action: a parameter has more than {MAX_VALUES:,} values: use a finite, smaller set"
        )
    return frozenset(values) if isinstance(domain, set | frozenset) else values


def _require_generator(method: Any) -> None:
    """Reject a method that returns a state: if that is a tuple, its items would pass for states."""
    if not isgeneratorfunction(unwrap(method)):
        name = getattr(method, "__name__", method)
        raise TypeError(f"{name} must be a method that yields states: use yield or yield from")


class TransitionSystem[State: Hashable](Protocol[State, Never]):
    """The base class of algorithms over shared variables. Subclass it as a frozen dataclass.

    Define :meth:`initial`, and declare each action with :func:`action`. The fields of the class
    are its constants. States must be immutable values, and methods must be pure. A property of a
    transition system needs no :class:`~paxiom.Subject`: its predicate receives the state.

    Raises:
        TypeError: If ``initial`` is not a generator, a member has a reserved name, or an action is
            hidden by a decorator or by another of the same name.

    Example:
        >>> from dataclasses import dataclass
        >>> from paxiom import Model, TransitionSystem, action, always, check
        >>> @dataclass(frozen=True)
        ... class Counter(TransitionSystem[int]):
        ...     limit: int
        ...     def initial(self):
        ...         yield 0
        ...     @action(amount=(2, 3))
        ...     def add(self, total, amount):
        ...         if total + amount <= self.limit:
        ...             yield total + amount
        >>> @always
        ... def never_one(total):
        ...     "The total is never 1."
        ...     return total != 1
        >>> check(Model(name="counter", protocol=Counter(5), properties=(never_one,)))
        <HOLDS  counter: 1 property, in every reachable state within these bounds>

    """

    nodes = (NodeId("state"),)
    actions: ClassVar[Mapping[str, Action]] = {}

    def __init_subclass__(cls) -> None:
        """Collect the actions. A method that overrides an action inherits its declaration."""
        super().__init_subclass__()
        declared = actions_of(cls)
        for name in RESERVED:
            if name in declared or name in own_annotations(cls):
                raise TypeError(
                    f"{cls.__name__}.{name}: TransitionSystem uses this name; rename it"
                )
        for name in FINAL:
            if getattr(cls, name) is not getattr(TransitionSystem, name):
                raise TypeError(
                    f"{cls.__name__}.{name}: TransitionSystem defines this; rename or remove it, "
                    "and use initial(), @action and @action(fairness=...)"
                )
        for name in (*declared, *{"initial"} & vars(cls).keys()):
            _require_generator(getattr(cls, name))
        cls.actions = MappingProxyType(declared)

    @abstractmethod
    def initial(self) -> Iterator[State]:
        """Yield each initial state."""

    def acting_process(self, action: str, arguments: Mapping[str, Any]) -> Hashable:
        """Name the process that takes an action, or return None if no process does.

        A trace draws each step in the lane of its process. Usually paxiom infers the processes from
        the parameters of the actions, so override this method only if the lanes are wrong. It has
        no effect on a verdict. For example, this gives every action without a parameter ``client``
        to a coordinator::

            def acting_process(self, action, arguments):
                return arguments.get("client", "coordinator")

        Args:
            action: The name of the action's method.
            arguments: The value of each of its parameters, by name.
        """
        raise NotImplementedError

    def start(self, node: NodeId) -> Iterator[Step[State]]:
        """Yield a step to each initial state."""
        for state in self.initial():
            yield Step(state)

    def timers(self, state: State) -> Iterator[Hashable]:
        """Yield every action instance. Those that are disabled have no successor."""
        for declaration in self.actions.values():
            domains = (
                _values(domain(self)) if callable(domain) else domain
                for domain in declaration.domains
            )
            for values in product(*domains):
                yield declaration.instance(*values)

    def fire(self, state: State, timer: Hashable) -> Iterator[Step[State]]:
        """Yield a step to each successor of ``state`` under an action instance."""
        method = self.actions[type(timer).__name__].method
        for successor in method(self, state, *arguments_of(timer)):
            yield Step(successor)

    def fairness(self, timer: Hashable) -> Fairness:
        """Return the fairness that an instance's action declares."""
        return self.actions[type(timer).__name__].fairness


def names_processes(system: TransitionSystem[Any]) -> bool:
    """Whether a system overrides :meth:`TransitionSystem.acting_process`."""
    return type(system).acting_process is not TransitionSystem.acting_process


def named_process(system: TransitionSystem[Any], instance: Any) -> Hashable:
    """Return the process that a system names for an action instance."""
    arguments = dict(zip(instance.__match_args__, arguments_of(instance), strict=True))
    return system.acting_process(type(instance).__name__, arguments)


def arguments_of(instance: Any) -> tuple[Hashable, ...]:
    """Return the parameter values of an action instance."""
    return tuple(getattr(instance, name) for name in instance.__match_args__)
