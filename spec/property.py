"""Properties: a name, a sentence, a kind, a subject and a predicate.

Properties do not see an implementation's state. They are predicates over *observations*, the public
part of each node's state, and over the *history*, a ghost record of past events.
"""

from collections.abc import Callable, Hashable, Iterator
from dataclasses import dataclass
from enum import Enum
from itertools import combinations
from typing import Any, Final


class Kind(Enum):
    """When a predicate is evaluated, and what the result means."""

    ALWAYS = "always"  # in every reachable state; False is a violation
    STEP = "step"  # for every step, before and after; False is a violation
    REACHABLE = "reachable"  # in every reachable state; it must be True at least once

    # Temporal properties, which are checked on the complete state graph.
    EVENTUALLY = "eventually"  # <>P
    ALWAYS_EVENTUALLY = "always eventually"  # []<>P
    EVENTUALLY_ALWAYS = "eventually always"  # <>[]P
    LEADS_TO = "leads to"  # [](premise => <>P)
    STAYS_REACHABLE = "stays reachable"  # in some run from every reachable state
    AT_TERMINAL_STATES = "at terminal states"  # in every terminal state

    @property
    def is_temporal(self) -> bool:
        """Whether it takes all that can follow a state to judge the state."""
        return self not in (Kind.ALWAYS, Kind.STEP, Kind.REACHABLE)

    @property
    def is_liveness(self) -> bool:
        """Whether the property is required of fair behaviours only."""
        return self.is_temporal and self not in (Kind.STAYS_REACHABLE, Kind.AT_TERMINAL_STATES)


class Down(Enum):
    """The observation of a node that is down."""

    DOWN = "down"


DOWN: Final = Down.DOWN  # also of a retired node, which runs but counts as down


class Subject(Enum):
    """The arguments of a predicate.

    The narrower the subject, the fewer evaluations are needed: a predicate on pairs of nodes is
    evaluated once for each two observations, whatever the other nodes do. Predicates on one or two
    nodes are evaluated only for nodes that are up. Predicates on all nodes, and on steps, receive
    None for a node that is down.

    A temporal property of one or two nodes is checked separately for each node or ordered pair.
    Being down does not satisfy it, but nothing is required of a node that stays down forever.
    """

    HISTORY = "history"  # predicate(history), or predicate(before, after) for a step
    NODE = "node"  # predicate(observation) of each, or predicate(before, after) for a step
    PAIR = "pair"  # predicate(one, other) of every two nodes, in both orders
    NODE_AND_HISTORY = "node and history"  # predicate(observation, history) of each node
    NODES = "nodes"  # predicate(observations of all nodes), or predicate(before, after) for a step
    ALL = "all"  # predicate(observations, history)

    @property
    def reads_history(self) -> bool:
        """Whether predicates receive the history."""
        return self in (Subject.HISTORY, Subject.NODE_AND_HISTORY, Subject.ALL)

    def groups(self, count: int) -> list[tuple[int, ...]]:
        """Return the groups of nodes, by position among ``count``, to evaluate predicates for."""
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
        self, seen: tuple[Hashable, ...], history: Hashable
    ) -> Iterator[tuple[Hashable, ...]]:
        """Yield the arguments of a predicate for one group with the observations ``seen``."""
        match self:
            case Subject.HISTORY:
                yield (history,)
            case Subject.NODES:
                yield (tuple(map(visible, seen)),)
            case Subject.ALL:
                yield (tuple(map(visible, seen)), history)
            case _ if DOWN in seen:
                return
            case Subject.NODE:
                yield seen
            case Subject.NODE_AND_HISTORY:
                yield (*seen, history)
            case Subject.PAIR:
                yield seen
                yield seen[::-1]


def visible(seen: Hashable) -> Hashable:
    """Return what predicates on all nodes, and on steps, receive for a node: None if it is down."""
    return None if seen is DOWN else seen


@dataclass(frozen=True, slots=True)
class Explanation:
    """Why a predicate is false: a sentence that names the witnesses.

    ``parts`` are the conflicting parts of the history, so that the steps that recorded them can be
    found.
    """

    description: str
    parts: tuple[object, ...] = ()


@dataclass(frozen=True, slots=True)
class Property:
    """A named predicate over observations; ``description`` states it in plain words.

    ``explain`` returns why it is false. It receives the arguments of the predicate, preceded by the
    names of the nodes unless the subject is the history alone. ``after`` is the premise of
    :func:`leads_to`.
    """

    name: str
    description: str
    kind: Kind
    subject: Subject
    predicate: Callable[..., bool]
    explain: Callable[..., Explanation] | None = None
    after: Callable[..., bool] | None = None

    def __post_init__(self) -> None:
        """Refuse an unknown kind or subject."""
        for given, wanted in ((self.kind, Kind), (self.subject, Subject)):
            if not isinstance(given, wanted):
                raise TypeError(f"property {self.name!r} takes a {wanted.__name__}, not {given!r}")
        of_steps = Subject.NODE, Subject.NODES, Subject.HISTORY
        if self.kind is Kind.STEP and self.subject not in of_steps:
            raise ValueError(
                "the subject of a step is Subject.NODE (the node that moved), Subject.NODES or "
                "Subject.HISTORY"
            )

    def __call__(self, *observed: Any) -> bool:
        """Evaluate the predicate."""
        return truth(self.predicate(*observed))


def truth(value: object) -> bool:
    """Refuse a result that is not a truth value: a generator, for example, would always be true."""
    if value is None:
        raise TypeError("None is neither true nor false; is there a return?")
    kind = type(value).__name__
    if kind not in {"bool", "bool_"}:  # the second is NumPy's
        raise TypeError(
            f"a value of type {kind} is neither true nor false; is bool(), all() or any() missing?"
        )
    return bool(value)


Explain = Callable[..., Explanation] | None
Premise = Callable[..., bool] | None


def _decorator(
    kind: Kind, subject: Subject, explain: Explain = None, after: Premise = None
) -> Callable[[Callable[..., bool]], Property]:
    if not isinstance(subject, Subject):
        raise TypeError(f"name the subject, for example @{kind.name.lower()}(Subject.NODES)")

    def decorate(predicate: Callable[..., bool]) -> Property:
        description = (predicate.__doc__ or "").strip().split("\n\n")[0]
        if not description:
            raise ValueError(f"property {predicate.__name__} needs a docstring that states it")
        name = predicate.__name__.replace("_", " ")
        return Property(
            name, " ".join(description.split()), kind, subject, predicate, explain, after
        )

    return decorate


def always(
    subject: Subject, *, explain: Explain = None
) -> Callable[[Callable[..., bool]], Property]:
    """Declare a predicate that must hold in every reachable state."""
    return _decorator(Kind.ALWAYS, subject, explain)


def step(subject: Subject, *, explain: Explain = None) -> Callable[[Callable[..., bool]], Property]:
    """Declare a predicate on two successive states that must hold for every step."""
    return _decorator(Kind.STEP, subject, explain)


def reachable(subject: Subject) -> Callable[[Callable[..., bool]], Property]:
    """Declare a predicate that some reachable state must satisfy: a check against vacuity."""
    return _decorator(Kind.REACHABLE, subject)


# --- temporal properties -----------------------------------------------------------------------


def eventually(subject: Subject) -> Callable[[Callable[..., bool]], Property]:
    """Declare ``<>P``: the predicate holds at least once in every fair behaviour.

    Args:
        subject: What the predicate receives.

    Example::

        @eventually(Subject.NODE)
        def termination(decision):
            "Every correct node decides."
            return decision is not None

    """
    return _decorator(Kind.EVENTUALLY, subject)


def always_eventually(subject: Subject) -> Callable[[Callable[..., bool]], Property]:
    """Declare ``[]<>P``: the predicate holds infinitely often in every fair behaviour.

    Args:
        subject: What the predicate receives.

    Example::

        @always_eventually(Subject.NODES)
        def leader_is_replaced(roles):
            "The cluster is never without a leader forever."
            return "leader" in roles

    """
    return _decorator(Kind.ALWAYS_EVENTUALLY, subject)


def eventually_always(subject: Subject) -> Callable[[Callable[..., bool]], Property]:
    """Declare ``<>[]P``: in every fair behaviour, the predicate holds from some state on.

    Args:
        subject: What the predicate receives.

    Example::

        @eventually_always(Subject.PAIR)
        def convergence(one, other):
            "Replicas converge."
            return one == other

    """
    return _decorator(Kind.EVENTUALLY_ALWAYS, subject)


def leads_to(
    subject: Subject, *, after: Callable[..., bool]
) -> Callable[[Callable[..., bool]], Property]:
    """Declare ``after ~> P``: whenever ``after`` holds in a fair behaviour, P holds then or later.

    Args:
        subject: What the predicate receives.
        after: The premise, which receives the same arguments.

    Example::

        @leads_to(Subject.NODE, after=lambda phase: phase == "waiting")
        def no_starvation(phase):
            "A waiting node gets the lock."
            return phase == "holding"

    """
    return _decorator(Kind.LEADS_TO, subject, after=after)


def stays_reachable(subject: Subject) -> Callable[[Callable[..., bool]], Property]:
    """Declare a predicate that can still become true, whatever has happened.

    From every reachable state, fair steps and client requests must be able to reach a state that
    satisfies it. Faults, message loss, duplicates and Byzantine nodes need not help.
    """
    return _decorator(Kind.STAYS_REACHABLE, subject)


def at_terminal_states(subject: Subject) -> Callable[[Callable[..., bool]], Property]:
    """Declare a predicate that must hold in every terminal state; otherwise it is a deadlock.

    A state is terminal if no fair step and no client request changes it. Faults, message loss and
    Byzantine nodes need not act, so they do not count.
    """
    return _decorator(Kind.AT_TERMINAL_STATES, subject)
