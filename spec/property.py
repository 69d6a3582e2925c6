"""Invariants, action properties and temporal properties.

Properties do not read an implementation's state. They are predicates over *observations* and over
the *history*. An observation is the part of a node's state that the model exposes. The history is a
history variable that a monitor maintains.
"""

from collections.abc import Callable, Hashable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from enum import Enum
from functools import wraps
from itertools import combinations, islice, product
from typing import Any, ClassVar, Concatenate, Final, ParamSpec, Protocol, overload

Role = str | tuple[str, ...] | None  # the name of a role, several names, or None for all nodes


class Kind(Enum):
    """The temporal operator of a property."""

    ALWAYS = "always"  # invariant
    STEP = "step"  # action property
    REACHABLE = "reachable"  # EF P

    # Temporal properties, which are checked on the complete state graph.
    EVENTUALLY = "eventually"  # <>P
    ALWAYS_EVENTUALLY = "always eventually"  # []<>P
    EVENTUALLY_ALWAYS = "eventually always"  # <>[]P
    LEADS_TO = "leads to"  # [](premise => <>P)
    STAYS_REACHABLE = "stays reachable"  # AG EF P
    AT_TERMINAL_STATES = "at terminal states"

    @property
    def is_temporal(self) -> bool:
        """Whether this property is checked on the complete state graph, after the search."""
        return self not in (Kind.ALWAYS, Kind.STEP, Kind.REACHABLE)

    @property
    def is_liveness(self) -> bool:
        """Whether the property is required of fair behaviours only."""
        return self.is_temporal and self not in (Kind.STAYS_REACHABLE, Kind.AT_TERMINAL_STATES)


class Down(Enum):
    """The observation of a node that is down."""

    DOWN = "down"


DOWN: Final = Down.DOWN  # a retired node also counts as down


class Subject(Enum):
    """The arguments that a predicate receives.

    Narrow subjects are faster: a predicate on pairs is evaluated once per distinct pair of
    observations, whatever the other nodes do. Predicates on one or two nodes skip nodes that are
    down. Action properties and predicates on all nodes receive None for a node that is down.

    A temporal property of one or two nodes is checked separately for each node or ordered pair.
    The predicate counts as false while a node is down, but a node that stays down forever is exempt
    from the property.

    ``MESSAGE`` and ``NETWORK`` read the messages in flight, and are subjects of :func:`always` and
    :func:`reachable` only.

    With ``role="server"``, a property sees only the nodes of that role, and the messages between
    them: see :class:`Roles`. A tuple of roles selects the nodes of all of them. For ``PAIR`` and
    ``MESSAGE``, however, ``role=("client", "server")`` gives the roles of the first two arguments.

    Attributes:
        HISTORY: ``predicate(history)``.
        NODE: ``predicate(observation)``, for each node.
        PAIR: ``predicate(one, other)``, for each ordered pair of distinct nodes.
        NODE_AND_HISTORY: ``predicate(observation, history)``, for each node.
        NODES: ``predicate(observations)``, with :class:`Observations` of all nodes.
        ALL: ``predicate(observations, history)``.
        MESSAGE: ``predicate(sender, receiver, message)``, for each message in flight between nodes
            that are up. ``sender`` and ``receiver`` are their current observations.
        NETWORK: ``predicate(observations, messages)``, where ``messages`` is a tuple with an
            :class:`~paxiom.Envelope` for each message in flight.

    Example:
        >>> from paxiom import Subject, always
        >>> @always(Subject.NODES)
        ... def one_leader(roles):
        ...     "At most one node is the leader."
        ...     return roles.count("leader") <= 1
        >>> one_leader(("leader", "follower", None))
        True

    """

    HISTORY = "history"
    NODE = "node"
    PAIR = "pair"
    NODE_AND_HISTORY = "node and history"
    NODES = "nodes"
    ALL = "all"
    MESSAGE = "message"
    NETWORK = "network"

    @property
    def reads_messages(self) -> bool:
        """Whether predicates receive messages in flight."""
        return self in (Subject.MESSAGE, Subject.NETWORK)

    @property
    def reads_history(self) -> bool:
        """Whether predicates receive the history."""
        return self in (Subject.HISTORY, Subject.NODE_AND_HISTORY, Subject.ALL)

    def groups(self, count: int) -> list[tuple[int, ...]]:
        """Return the tuples of node indexes on which to evaluate a predicate."""
        match self:
            case Subject.HISTORY:
                return [()]
            case Subject.NODE | Subject.NODE_AND_HISTORY:
                return [(position,) for position in range(count)]
            case Subject.PAIR:
                return list(combinations(range(count), 2))
            case _:
                return [tuple(range(count))]

    def arguments(
        self, observations: tuple[Hashable, ...], context: Hashable
    ) -> Iterator[tuple[Hashable, ...]]:
        """Yield the arguments of a predicate for the observations of one group of nodes.

        ``context`` is what else the subject reads: the history, one message or all messages.
        """
        match self:
            case Subject.HISTORY:
                yield (context,)
            case Subject.NODES:
                yield (tuple(map(visible, observations)),)
            case Subject.ALL | Subject.NETWORK:
                yield (tuple(map(visible, observations)), context)
            case _ if DOWN in observations:
                return
            case Subject.NODE:
                yield observations
            case Subject.NODE_AND_HISTORY | Subject.MESSAGE:
                yield (*observations, context)
            case Subject.PAIR:
                yield observations
                yield observations[::-1]


class Observations(tuple[Any, ...]):
    """The observations of several nodes: a tuple, in the order of the protocol's nodes.

    A node's name is an index too. The observation of a node that is down is None. If a predicate
    distinguishes nodes that the model declares interchangeable, the checker rejects the model.

    Example:
        >>> from paxiom import Observations, Subject, always
        >>> @always(Subject.NODES)
        ... def durable(nodes: Observations):
        ...     "Once the client is done, some server has its value."
        ...     return nodes["c"] != "done" or "value" in nodes.role("server")

    """

    __slots__ = ()

    # The checker defines these in a subclass, so that an instance is nothing but a tuple.
    _positions: ClassVar[Mapping[str, int]] = {}
    _roles: ClassVar[Mapping[str, Sequence[str]]] = {}

    def __getitem__(self, index: Any) -> Any:
        """Return an observation by its position, or by the name of its node."""
        if not isinstance(index, str):
            return tuple.__getitem__(self, index)
        if index not in self._positions:
            hint = f"write .role({str(index)!r}) for a role; " if index in self._roles else ""
            raise LookupError(f"no node {index}: {hint}the nodes are {', '.join(self._positions)}")
        return tuple.__getitem__(self, self._positions[index])

    def role(self, name: str) -> tuple[Any, ...]:
        """Return the observations of the nodes of a role; raise LookupError if there is none."""
        if name not in self._roles:
            raise LookupError(f"no role {name!r}: the roles are {', '.join(self._roles) or 'none'}")
        return tuple(self[node] for node in self._roles[name])


def visible(observation: Hashable) -> Hashable:
    """Replace ``DOWN`` by None, for action properties and for predicates on all nodes."""
    return None if observation is DOWN else observation


@dataclass(frozen=True, slots=True)
class Explanation:
    """The reason for a violation, which is printed with the counterexample.

    A property's ``explain`` function returns an Explanation. That function receives the predicate's
    arguments, preceded by the names of the nodes unless the subject is ``Subject.HISTORY``.

    Attributes:
        description: One sentence that names the offending nodes and values.
        parts: The conflicting parts of the history. The trace highlights the steps that recorded
            them.

    Example:
        >>> from paxiom import Explanation
        >>> Explanation("n1 decided a, but n2 decided b.").description
        'n1 decided a, but n2 decided b.'

    """

    description: str
    parts: tuple[object, ...] = ()


@dataclass(frozen=True, slots=True)
class Property:
    """A named predicate with a temporal operator. Decorators such as :func:`always` create one.

    Calling a property evaluates its predicate.

    Attributes:
        name: The name under which the property appears in results.
        description: The property in one sentence; empty if the predicate has no docstring.
        kind: The temporal operator.
        subject: What the predicate receives.
        role: Confines the property to the nodes of a role: see :class:`Subject`.
        predicate: A pure function that returns a bool.
        explain: Describes a violation: see :class:`Explanation`.
        after: The premise of :func:`leads_to`.
        has_subject: False if the decorator was given no subject, as in ``@always``. The predicate
            then receives the state of a :class:`~paxiom.TransitionSystem`.

    Raises:
        TypeError: If ``kind`` or ``subject`` has the wrong type.
        ValueError: If the temporal operator or ``role`` does not suit the subject.

    Example:
        >>> from paxiom.spec.properties.consensus import agreement
        >>> agreement.name, agreement.kind.name
        ('agreement', 'ALWAYS')

    """

    name: str
    description: str
    kind: Kind
    subject: Subject
    predicate: Callable[..., bool]
    explain: Callable[..., Explanation] | None = None
    after: Callable[..., bool] | None = None
    role: Role = None
    has_subject: bool = True

    def __post_init__(self) -> None:
        """Validate the kind and the subject."""
        for given, expected in ((self.kind, Kind), (self.subject, Subject)):
            if not isinstance(given, expected):
                raise TypeError(
                    f"property {self.name!r} takes a {expected.__name__}, not {given!r}"
                )
        step_subjects = Subject.NODE, Subject.NODES, Subject.HISTORY
        if self.kind is Kind.STEP and self.subject not in step_subjects:
            raise ValueError(
                "the subject of an action property must be Subject.NODE (the node that took the "
                "step), Subject.NODES or Subject.HISTORY"
            )
        if self.kind.is_temporal and self.subject.reads_messages:
            raise ValueError(
                f"property {self.name!r}: temporal properties cannot read messages in flight. Use "
                "@always or @reachable, or state what the receiver observes once it has the message"
            )
        if self.role is not None:
            self._check_role()

    def _check_role(self) -> None:
        roles: Any = self.roles
        if not (isinstance(roles, tuple) and roles and all(isinstance(r, str) for r in roles)):
            raise TypeError(
                f"property {self.name!r}: role= takes the name of a role or a tuple of names, "
                f"not {self.role!r}"
            )
        if self.subject is Subject.HISTORY:
            raise ValueError(f"property {self.name!r} reads no node: remove role=")
        if self.subject in (Subject.PAIR, Subject.MESSAGE) and roles[2:]:
            raise ValueError(f"property {self.name!r} reads two nodes: give it one role or two")

    @property
    def roles(self) -> tuple[str, ...]:
        """The names of the roles that the property is confined to, if any."""
        return (self.role,) if isinstance(self.role, str) else self.role or ()

    @property
    def is_directed(self) -> bool:
        """Whether the predicate receives two nodes of different roles, in a fixed order."""
        return self.subject is Subject.PAIR and len(set(self.roles)) > 1

    def groups(self, count: int, members: Mapping[str, Sequence[int]]) -> list[tuple[int, ...]]:
        """Return the tuples of node indexes on which to evaluate the predicate.

        There are ``count`` nodes, and ``members`` maps each role to the indexes of its nodes.
        """
        if self.is_directed:
            return list(product(*(members[role] for role in self.roles)))
        chosen = sorted({at for role in self.roles for at in members[role]}) or range(count)
        return [tuple(chosen[at] for at in group) for group in self.subject.groups(len(chosen))]

    def arguments(
        self, observations: tuple[Hashable, ...], history: Hashable
    ) -> Iterator[tuple[Hashable, ...]]:
        """Yield the arguments of the predicate for the observations of one of its groups."""
        arguments = self.subject.arguments(observations, history)
        return islice(arguments, 1) if self.role and self.is_directed else arguments

    def __call__(self, *observed: Any) -> bool:
        """Evaluate the predicate."""
        return truth(self.predicate(*observed))


def truth(value: object) -> bool:
    """Return ``value`` as a bool. Reject other types, such as generators, which are truthy."""
    if value is None:
        raise TypeError("None is neither true nor false; is a return statement missing?")
    kind = type(value).__name__
    if kind not in {"bool", "bool_"}:  # bool_ is NumPy's Boolean type
        raise TypeError(
            f"a value of type {kind} is neither true nor false; is bool(), all() or any() missing?"
        )
    return bool(value)


Explain = Callable[..., Explanation] | None
Premise = Callable[..., bool] | None


def _decorator(
    kind: Kind, subject: Subject, role: Role, explain: Explain = None, after: Premise = None
) -> Callable[[Callable[..., bool]], Property]:
    if not isinstance(subject, Subject):
        raise TypeError(f"specify the subject, for example @{kind.name.lower()}(Subject.NODES)")

    def decorate(predicate: Callable[..., bool]) -> Property:
        description = (predicate.__doc__ or "").strip().split("\n\n")[0]
        name = predicate.__name__.replace("_", " ")
        return Property(
            name, " ".join(description.split()), kind, subject, predicate, explain, after, role
        )

    return decorate


Options = ParamSpec("Options")
Decorator = Callable[[Callable[..., bool]], Property]


class PropertyDecorator(Protocol[Options]):
    """The type of :func:`always` and its siblings, which may be used with or without a subject."""

    @overload
    def __call__(self, predicate: Callable[..., bool], /) -> Property: ...
    @overload
    def __call__(
        self, subject: Subject = ..., /, *args: Options.args, **kwargs: Options.kwargs
    ) -> Decorator: ...


def _subject_optional(
    declare: Callable[Concatenate[Subject, Options], Decorator],
) -> PropertyDecorator[Options]:
    """Let a decorator be used without a subject, for the state of a transition system."""

    @wraps(declare)
    def wrapper(subject: Any = None, *args: Any, **kwargs: Any) -> Any:
        if subject is not None and not callable(subject):
            return declare(subject, *args, **kwargs)

        def decorate(predicate: Callable[..., bool]) -> Property:
            return replace(declare(Subject.NODE, *args, **kwargs)(predicate), has_subject=False)

        return decorate(subject) if subject else decorate

    return wrapper


@_subject_optional
def always(
    subject: Subject, *, role: Role = None, explain: Explain = None
) -> Callable[[Callable[..., bool]], Property]:
    """Declare an invariant, ``[]P``: the predicate holds in every reachable state.

    Args:
        subject: What the predicate receives.
        role: Confines the property to the nodes of a role: see :class:`Subject`.
        explain: Describes a violation: see :class:`Explanation`.

    Returns:
        A decorator that turns a predicate into a :class:`Property`. The function's name and the
        first paragraph of its docstring are printed in results.

    Raises:
        TypeError: If ``subject`` is not a :class:`Subject`.

    Example:
        >>> from paxiom import Subject, always
        >>> @always(Subject.PAIR)
        ... def agreement(one, other):
        ...     "No two nodes decide differently."
        ...     return None in (one, other) or one == other
        >>> agreement("a", "b")
        False

    """
    return _decorator(Kind.ALWAYS, subject, role, explain)


@_subject_optional
def step(
    subject: Subject, *, role: Role = None, explain: Explain = None
) -> Callable[[Callable[..., bool]], Property]:
    """Declare an action property, ``[][P]``: the predicate holds across every step.

    The predicate receives its subject twice, before and after the step. The subject is ``NODE``
    (the node that took the step), ``HISTORY`` or, after GST only, ``NODES``.

    Args:
        subject: What the predicate receives.
        role: Confines the property to the nodes of a role: see :class:`Subject`.
        explain: Describes a violation: see :class:`Explanation`.

    Returns:
        A decorator that turns a predicate into a :class:`Property`. The function's name and the
        first paragraph of its docstring are printed in results.

    Raises:
        TypeError: If ``subject`` is not a :class:`Subject`.

    Example:
        >>> from paxiom import Subject, step
        >>> @step(Subject.NODE)
        ... def monotone_term(before, after):
        ...     "A node's term never decreases."
        ...     return None in (before, after) or before <= after
        >>> monotone_term(2, 1)
        False

    """
    return _decorator(Kind.STEP, subject, role, explain)


@_subject_optional
def reachable(subject: Subject, *, role: Role = None) -> Callable[[Callable[..., bool]], Property]:
    """Declare that some reachable state satisfies the predicate, as a guard against vacuity.

    If no state does, the verdict is UNREACHED.

    Args:
        subject: What the predicate receives.
        role: Confines the property to the nodes of a role: see :class:`Subject`.

    Returns:
        A decorator that turns a predicate into a :class:`Property`. The function's name and the
        first paragraph of its docstring are printed in results.

    Raises:
        TypeError: If ``subject`` is not a :class:`Subject`.

    Example:
        >>> from paxiom import Subject, reachable
        >>> @reachable(Subject.NODE)
        ... def some_leader(role):
        ...     "Some node becomes the leader."
        ...     return role == "leader"
        >>> some_leader("leader")
        True

    """
    return _decorator(Kind.REACHABLE, subject, role)


# --- temporal properties -----------------------------------------------------------------------


@_subject_optional
def eventually(subject: Subject, *, role: Role = None) -> Callable[[Callable[..., bool]], Property]:
    """Declare ``<>P``: the predicate holds at least once in every fair behaviour.

    Args:
        subject: What the predicate receives.
        role: Confines the property to the nodes of a role: see :class:`Subject`.

    Returns:
        A decorator that turns a predicate into a :class:`Property`. The function's name and the
        first paragraph of its docstring are printed in results.

    Raises:
        TypeError: If ``subject`` is not a :class:`Subject`.

    Example:
        >>> from paxiom import Subject, eventually
        >>> @eventually(Subject.NODE)
        ... def termination(decision):
        ...     "Every correct node decides."
        ...     return decision is not None
        >>> termination(None)
        False

    """
    return _decorator(Kind.EVENTUALLY, subject, role)


@_subject_optional
def always_eventually(
    subject: Subject, *, role: Role = None
) -> Callable[[Callable[..., bool]], Property]:
    """Declare ``[]<>P``: the predicate holds infinitely often in every fair behaviour.

    Args:
        subject: What the predicate receives.
        role: Confines the property to the nodes of a role: see :class:`Subject`.

    Returns:
        A decorator that turns a predicate into a :class:`Property`. The function's name and the
        first paragraph of its docstring are printed in results.

    Raises:
        TypeError: If ``subject`` is not a :class:`Subject`.

    Example:
        >>> from paxiom import Subject, always_eventually
        >>> @always_eventually(Subject.NODES)
        ... def leader_is_replaced(roles):
        ...     "The cluster is never without a leader forever."
        ...     return "leader" in roles
        >>> leader_is_replaced(("follower", "leader"))
        True

    """
    return _decorator(Kind.ALWAYS_EVENTUALLY, subject, role)


@_subject_optional
def eventually_always(
    subject: Subject, *, role: Role = None
) -> Callable[[Callable[..., bool]], Property]:
    """Declare ``<>[]P``: in every fair behaviour, the predicate eventually holds forever.

    Args:
        subject: What the predicate receives.
        role: Confines the property to the nodes of a role: see :class:`Subject`.

    Returns:
        A decorator that turns a predicate into a :class:`Property`. The function's name and the
        first paragraph of its docstring are printed in results.

    Raises:
        TypeError: If ``subject`` is not a :class:`Subject`.

    Example:
        >>> from paxiom import Subject, eventually_always
        >>> @eventually_always(Subject.PAIR)
        ... def convergence(one, other):
        ...     "Replicas converge."
        ...     return one == other
        >>> convergence(1, 1)
        True

    """
    return _decorator(Kind.EVENTUALLY_ALWAYS, subject, role)


@_subject_optional
def leads_to(
    subject: Subject, *, role: Role = None, after: Callable[..., bool]
) -> Callable[[Callable[..., bool]], Property]:
    """Declare ``after ~> P``: whenever ``after`` holds in a fair behaviour, P holds then or later.

    Args:
        subject: What the predicate receives.
        role: Confines the property to the nodes of a role: see :class:`Subject`.
        after: The premise, which receives the same arguments.

    Returns:
        A decorator that turns a predicate into a :class:`Property`. The function's name and the
        first paragraph of its docstring are printed in results.

    Raises:
        TypeError: If ``subject`` is not a :class:`Subject`.

    Example:
        >>> from paxiom import Subject, leads_to
        >>> @leads_to(Subject.NODE, after=lambda phase: phase == "waiting")
        ... def no_starvation(phase):
        ...     "A waiting node gets the lock."
        ...     return phase == "holding"
        >>> no_starvation("waiting")
        False

    """
    return _decorator(Kind.LEADS_TO, subject, role, after=after)


@_subject_optional
def stays_reachable(
    subject: Subject, *, role: Role = None
) -> Callable[[Callable[..., bool]], Property]:
    """Declare ``AG EF P``: a state that satisfies the predicate is reachable from every state.

    The path to that state may use only timers, client requests and fair steps. It may not use
    faults, message loss, duplicate deliveries or steps of Byzantine nodes.

    Args:
        subject: What the predicate receives.
        role: Confines the property to the nodes of a role: see :class:`Subject`.

    Returns:
        A decorator that turns a predicate into a :class:`Property`. The function's name and the
        first paragraph of its docstring are printed in results.

    Raises:
        TypeError: If ``subject`` is not a :class:`Subject`.

    Example:
        >>> from paxiom import Subject, stays_reachable
        >>> @stays_reachable(Subject.NODES)
        ... def can_elect(roles):
        ...     "A leader can always still be elected."
        ...     return "leader" in roles
        >>> can_elect(("leader", "follower"))
        True

    """
    return _decorator(Kind.STAYS_REACHABLE, subject, role)


@_subject_optional
def at_terminal_states(
    subject: Subject, *, role: Role = None
) -> Callable[[Callable[..., bool]], Property]:
    """Declare the valid terminal states, like Spin's valid end states.

    A terminal state in which the predicate is false is a deadlock. A state is terminal if no
    timer, client request or fair step changes it. A timer counts whatever its fairness. Faults,
    message loss and steps of Byzantine nodes do not count.

    Args:
        subject: What the predicate receives.
        role: Confines the property to the nodes of a role: see :class:`Subject`.

    Returns:
        A decorator that turns a predicate into a :class:`Property`. The function's name and the
        first paragraph of its docstring are printed in results.

    Raises:
        TypeError: If ``subject`` is not a :class:`Subject`.

    Example:
        >>> from paxiom import Subject, at_terminal_states
        >>> @at_terminal_states(Subject.NODE)
        ... def finished(phase):
        ...     "No node is left waiting."
        ...     return phase == "done"
        >>> finished("waiting")
        False

    """
    return _decorator(Kind.AT_TERMINAL_STATES, subject, role)
