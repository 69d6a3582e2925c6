"""A part of a variant that would never run is an error, but ordinary Python gets its verdict."""

import typing
from collections.abc import Callable
from dataclasses import dataclass, field, fields
from functools import cached_property, partial
from typing import Annotated, Any

import pytest
from hypothesis import settings

from paxiom import (
    Faults,
    Model,
    NodeId,
    Protocol,
    Roles,
    Run,
    Step,
    Subject,
    UserError,
    Vary,
    Verdict,
    after_gst,
    always,
    check,
    node_ids,
    simulate,
    suite,
)
from paxiom.impl.paxos import Paxos
from paxiom.impl.quorum import Threshold
from paxiom.impl.raft.lease import LeaseRaft
from paxiom.model_check.targets.target import Target
from paxiom.protocols import paxos, raft_leases
from paxiom.testing import ModelCheck, ProtocolMachine

pytestmark = pytest.mark.usefixtures("plain_first")


def subclass(name: str, *bases: type, **members: object) -> Any:
    """Define a class that a type checker would rightly refuse."""
    return type(name, bases, {"__module__": __name__, **members})


@dataclass(frozen=True)
class Counter(Protocol[int, None]):
    """A user's protocol, with one field and one rule."""

    nodes: tuple[NodeId, ...]
    first: int = 0

    def initial_count(self) -> int:
        return self.first

    def start(self, node: NodeId) -> Step[int]:
        return Step(self.initial_count())


def counter(protocol: type[Counter] = Counter) -> Model:
    return Model(protocol=Roles(only=protocol(node_ids(1), first=1)), properties=())


@dataclass(frozen=True, kw_only=True)
class NoMargin(LeaseRaft):
    """Changes the default of a field."""

    margin: int = 0


@dataclass(frozen=True, slots=True)
class Slotted(Counter):
    """Its default is no attribute of the class."""

    first: int = 5


@dataclass(frozen=True)
class FromFactory(Counter):
    """Neither is this default."""

    first: int = field(default_factory=int)


class Doubles(Counter):
    """Extends the rule of whichever class follows it."""

    def initial_count(self) -> int:
        return 2 * super().initial_count()


WITH_QUORUM: Any = partial(Paxos, phase2=Threshold(node_ids(1), 1))
OneAcceptor = subclass("OneAcceptor", Paxos, phase2=Threshold(node_ids(1), 1))
IgnoresVotes = subclass("IgnoresVotes", value_to_propose=lambda _, proposer: proposer.value)
MixinLast = subclass("MixinLast", Paxos, IgnoresVotes)
MixinFirst = subclass("MixinFirst", IgnoresVotes, Paxos)
Three = subclass("Three", initial_count=lambda _: 3)
Four = subclass("Four", initial_count=lambda _: 4)
Five = subclass("Five", Counter, initial_count=lambda _: 5)
Six = subclass("Six", Counter, initial_count=lambda _: 6)


class Sum(Five, Six):
    """Calls the hidden rule by name."""

    def initial_count(self) -> Any:
        return super().initial_count() + Six.initial_count(self)


class Stub:
    """Declares a rule that it needs."""

    def initial_count(self) -> int:
        raise NotImplementedError


@suite("--nodes 2")
def forgetful(nodes: Annotated[int, Vary(2, 3)] = 2, protocol: type[Paxos] = Paxos) -> Model:  # noqa: ARG001
    return paxos(nodes=nodes, faults=Faults())


def run_machine(function: Any) -> None:
    machine = subclass("Machine", ProtocolMachine, model=staticmethod(function))
    settings(max_examples=10, deadline=None, report_multiple_bugs=False)(
        machine
    ).TestCase().runTest()


GIVEN = pytest.mark.parametrize(
    ("function", "error"),
    [
        (partial(paxos, protocol=OneAcceptor, nodes=3), "OneAcceptor.phase2 is ignored"),
        (partial(raft_leases, protocol=NoMargin), "NoMargin.margin is ignored"),
        (partial(paxos, protocol=WITH_QUORUM, nodes=3), "phase2=.* of Paxos is ignored"),
        (partial(paxos, protocol=MixinLast), "List IgnoresVotes first"),
        (partial(forgetful, protocol=MixinFirst), "MixinFirst would never run"),
    ],
)


@GIVEN
@pytest.mark.parametrize(
    "way",
    [check, partial(check, suite=True), partial(check, sweep=True), simulate, Run, run_machine],
)
def test_each_way_of_checking_refuses(function: Any, error: str, way: Callable[[Any], Any]) -> None:
    with pytest.raises(UserError, match=error):
        way(function)


@GIVEN
def test_the_fixture_fails(model_check: ModelCheck, function: Any, error: str) -> None:
    with pytest.raises(pytest.fail.Exception, match=error):
        model_check(function)


@pytest.mark.parametrize(
    ("variant", "ignored"),
    [
        (Slotted, "Slotted.first"),
        (FromFactory, "FromFactory.first"),
        (subclass("V", Slotted), "Slotted.first"),
        (subclass("V", Counter, first=cached_property(lambda _: 5)), "V.first"),
        (subclass("V", subclass("Mixin", first=5), Counter), "Mixin.first"),
        (subclass("V", Counter, subclass("Mixin", first=5)), "Mixin.first"),
        (subclass("V", Counter, __post_init__=lambda _: None), "V.__post_init__"),
        (subclass("V", Counter, Three), "Three.initial_count"),
        (subclass("V", Doubles, Three), "Three.initial_count"),
        (subclass("V", Three, Four, Counter), "Four.initial_count"),
        (subclass("V", Five, Six), "Six.initial_count"),
        (subclass("V", subclass("Mixed", Three, Counter), Six), "Six.initial_count"),
        (subclass("V", Counter, subclass("Mixin", timers=lambda *_: ["t"])), "Mixin.timers"),
    ],
)
def test_a_variant_of_a_users_protocol_is_refused_too(variant: Any, ignored: str) -> None:
    with pytest.raises(UserError, match=f"^{ignored} is"):
        Run(partial(counter, protocol=variant))


@pytest.mark.parametrize(
    ("variant", "count"),
    [
        (subclass("V", Counter, first=1), 1),
        (subclass("V", Three, Counter), 3),
        (subclass("V", Three, Five), 3),
        (subclass("V", Doubles, Five), 10),
        (Sum, 11),
        (subclass("V", Counter, Stub), 1),
        (subclass("V", Five, Six, initial_count=Six.initial_count), 6),
    ],
)
def test_a_deliberate_override_runs(variant: Any, count: int) -> None:
    assert Run(partial(counter, protocol=variant)).nodes["n1"] == count


def test_a_variant_must_run_in_every_configuration() -> None:
    def model(is_large: Annotated[bool, Vary(False, True)], protocol: Any = Counter) -> Model:
        return counter() if is_large else counter(protocol)

    with pytest.raises(UserError, match="Five would never run"):
        check(partial(model, protocol=Five), sweep=True, workers=1)


def test_a_variant_must_run_after_gst() -> None:
    def model(protocol: type[Counter] = Counter) -> Model:
        return after_gst(counter(protocol), protocol=counter().protocol)

    with pytest.raises(UserError, match="Five would never run"):
        check(partial(model, protocol=Five))


def drops(protocol: Any = Counter) -> Model:  # noqa: ARG001
    return counter()


@pytest.mark.parametrize(
    "function",
    [
        partial(drops, Six),
        partial(drops, protocol=Counter(node_ids(1), 7)),
        partial(lambda protocol: counter(), protocol=Six),  # noqa: ARG005
    ],
)
def test_a_protocol_may_be_given_in_any_way(function: Any) -> None:
    with pytest.raises(UserError, match="ignore"):
        check(function)


def test_a_handwritten_constructor_overwrites_an_attribute_too() -> None:
    def model(protocol: type[Plain] = Plain) -> Model:
        return Model(protocol=protocol(1), properties=())

    with pytest.raises(UserError, match=r"V\.first is ignored"):
        check(partial(model, protocol=subclass("V", Plain, first=5)))


def with_computed_faults(faults: Faults | None = None, protocol: type[Paxos] = Paxos) -> Model:  # noqa: ARG001
    return paxos(faults=faults or Faults())


@pytest.mark.parametrize(
    "function",
    [partial(paxos, protocol=WITH_QUORUM), partial(with_computed_faults, protocol=MixinFirst)],
)
def test_an_option_of_a_computed_default_does_not_hide_the_refusal(function: Any) -> None:
    with pytest.raises(UserError, match="ignore"):
        Target.of(function).given(["--crashes", "2"]).model()


# --- protocols that are no variants -------------------------------------------------------------

NODES = node_ids(1)


@dataclass(frozen=True)
class Cautious(Counter):
    """Has another default."""

    first: int = 3


@dataclass(frozen=True)
class Labelled(Counter):
    """Has another field."""

    label: str = ""


@dataclass(frozen=True)
class Diamond(Labelled, Cautious):
    """Takes the field ``first`` from Counter, by way of Labelled."""


class Counting(typing.Protocol):
    """Declares a rule for the type checker."""

    def initial_count(self) -> int: ...


class Plain(Protocol[int, None]):
    """Is no dataclass, and has a default for an attribute that its constructor sets."""

    nodes = NODES
    first = 0

    def __init__(self, first: int) -> None:
        self.first = first

    def start(self, node: NodeId) -> Step[int]:
        return Step(self.first)


@dataclass(frozen=True)
class FromPlain(Plain):
    """Turns an attribute into a field."""

    first: int


@dataclass(frozen=True)
class OwnConstructor(Counter):
    """Reads the class attribute ``first`` itself."""

    def __init__(self) -> None:
        super().__init__(NODES, self.first + 1)


class Wrapper(Protocol[int, None]):
    """Is no dataclass, keeps its protocol in any container, and refers to itself."""

    nodes = NODES

    def __init__(self, held: Any, unpack: Callable[[Any], Any] = lambda held: held) -> None:
        self.held = held
        self.unpack = unpack
        self.outermost = self

    def start(self, node: NodeId) -> Any:
        return self.unpack(self.held).start(node)


class SlottedWrapper(Wrapper):
    """Keeps its protocol outside ``__dict__``."""

    __slots__ = ("held",)


WRAPPERS = pytest.mark.parametrize(
    "wrap",
    [
        Wrapper,
        SlottedWrapper,
        lambda inner: Wrapper(Wrapper(inner)),
        lambda inner: Roles(only=Wrapper(inner)),
        lambda inner: Wrapper((inner,), lambda held: held[0]),
        lambda inner: Wrapper([inner], lambda held: held[0]),
        lambda inner: Wrapper({inner}, lambda held: next(iter(held))),
        lambda inner: Wrapper({"n1": (inner,)}, lambda held: held["n1"][0]),
    ],
)


def starting_at(count: int, protocol: Any) -> Model:
    return Model(protocol=protocol, properties=(always(Subject.NODE)(lambda n: n == count),))


def assert_accepted(model: Any, *findings: str) -> None:
    """These protocols only start, so they also have the finding "no step"."""
    report = check(model, accept=["no step", *findings])
    assert (report.verdict, report.warnings) == (Verdict.HOLDS, ())


@pytest.mark.parametrize(
    ("protocol", "count"),
    [
        (Cautious(NODES, first=2), 2),
        (Slotted(NODES, first=2), 2),
        (FromFactory(NODES, first=2), 2),
        (subclass("Undecorated", Cautious)(NODES, first=2), 2),
        (Diamond(NODES, first=2), 2),
        (subclass("Declares", Counter, Counting)(NODES), 0),
        (subclass("Mixed", Counter, subclass("Stubbed", initial_count=lambda _: ...))(NODES), 0),
        (subclass("Fallback", Counter, Three)(NODES), 0),
        (subclass("Fallback", Counter, subclass("Mixin", first=5))(NODES), 0),
        (subclass("Prefers", Three, Four, Counter)(NODES), 3),
        (subclass("Prefers", Five, Six)(NODES), 5),
        (subclass("Other", Plain, first=5)(2), 2),
        (subclass("Other", subclass("Mixin", first=5), Plain)(2), 2),
        (subclass("Other", OwnConstructor, first=5)(), 6),
        (subclass("Other", FromPlain, first=5, __init__=lambda s: FromPlain.__init__(s, 2))(), 2),
        (dataclass(frozen=True)(subclass("Again", Cautious))(NODES, first=2), 2),
    ],
)
def test_a_correct_protocol_gets_its_verdict(protocol: Any, count: int) -> None:
    assert_accepted(starting_at(count, protocol), "unused Labelled.label")  # in Diamond


def test_a_default_protocol_is_no_variant() -> None:
    def model(protocol: type[Counter] = Cautious) -> Model:
        return starting_at(2, protocol(NODES, first=2))

    def unused(protocol: type[Counter] = Cautious) -> Model:  # noqa: ARG001
        return starting_at(2, Plain(2))

    assert_accepted(model)
    assert_accepted(partial(model, protocol=Cautious))
    assert_accepted(unused, "unused protocol")


@WRAPPERS
def test_a_variant_is_found_in_a_wrapper(wrap: Callable[[Any], Any]) -> None:
    def model(protocol: type[Counter] = Counter) -> Model:
        return starting_at(5, wrap(protocol(NODES)))

    assert_accepted(partial(model, protocol=Five))
    with pytest.raises(UserError, match=r"^Six\.initial_count is ignored"):
        check(partial(model, protocol=subclass("V", Five, Six)))


@WRAPPERS
def test_a_subclass_of_a_built_in_protocol_is_always_a_variant(wrap: Callable[[Any], Any]) -> None:
    correct = paxos(nodes=1).protocol
    variant = MixinLast(**{each.name: getattr(correct, each.name) for each in fields(MixinLast)})

    with pytest.raises(UserError, match="List IgnoresVotes first"):
        Model(protocol=wrap(variant), properties=())


def test_a_wrapper_may_build_the_variant_later() -> None:
    def model(protocol: type[Counter] = Counter) -> Model:
        return starting_at(5, Wrapper(protocol, lambda kind: kind(NODES)))

    assert_accepted(partial(model, protocol=Five))


@pytest.mark.parametrize(
    "kind",
    [
        subclass("Sets", Counter, first=5),
        subclass("Sets", Slotted, first=7),
        subclass("Sets", Counter, first=5, __annotations__={"first": int}),
        dataclass(frozen=True)(subclass("Sets", Counter, first=5)),
        subclass("Mixed", subclass("Sets", first=5), Counter),
    ],
)
def test_no_protocol_may_have_an_attribute_that_its_dataclass_overwrites(kind: Any) -> None:
    with pytest.raises(UserError, match=r"^Sets\.first is ignored"):
        Model(protocol=Wrapper(kind(NODES)), properties=())


@dataclass(frozen=True)
class OneRule(Protocol[int, None]):
    """A user's own protocol, with one rule."""

    nodes: tuple[NodeId, ...]
    first: int = 0

    def rule(self) -> int:
        return self.first

    def start(self, node: NodeId) -> Step[int]:
        return Step(self.rule())


class DeclaresRule:
    """A mixin that only declares the rule, for the type checker."""

    def rule(self) -> Any: ...


class WithDeclaration(OneRule, DeclaresRule):
    """Correct, although its mixin is hidden."""


@dataclass(frozen=True)
class WithOtherDefault(OneRule):
    """Correct, although the model gives the field another value."""

    first: int = 5


class BuildsLater(Protocol[int, None]):
    """Holds a class, and perhaps an instance of another."""

    def __init__(self, kind: type[OneRule], inner: OneRule | None = None) -> None:
        self.kind = kind
        self.inner = inner
        self.nodes = NODES

    def start(self, node: NodeId) -> Step[int]:
        return (self.inner or self.kind(NODES)).start(node)


@pytest.mark.parametrize("default", [WithDeclaration, WithOtherDefault])
def test_a_variant_is_not_blamed_for_what_it_inherits_from_the_default(default: Any) -> None:
    def model(protocol: type[OneRule] = default) -> Model:
        return Model(protocol=protocol(NODES, first=1), properties=())

    assert_accepted(partial(model, protocol=type("Variant", (default,), {})), "no property")


def test_a_class_that_a_wrapper_holds_is_checked_too() -> None:
    def later(protocol: type[OneRule] = OneRule) -> Model:
        return Model(protocol=BuildsLater(protocol), properties=())

    def never(protocol: type[OneRule] = OneRule) -> Model:
        return Model(protocol=BuildsLater(protocol, OneRule(NODES)), properties=())

    assert_accepted(partial(later, protocol=WithOtherDefault), "no property")
    with pytest.raises(UserError, match=r"DeclaresRule\.rule is ignored"):
        check(partial(later, protocol=WithDeclaration))
    with pytest.raises(UserError, match="WithOtherDefault would never run"):
        check(partial(never, protocol=WithOtherDefault))
