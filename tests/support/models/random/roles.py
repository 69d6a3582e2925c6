"""Divide the nodes of a random model into roles, and confine parts of the model to them."""

from collections.abc import Callable, Hashable
from dataclasses import dataclass, replace
from typing import Any

from hypothesis import strategies as st

from paxiom import ByzantineProtocol, Model, NodeId, Property, Requests, Roles, Subject
from paxiom.model_check.explore.plan import Options
from paxiom.model_check.explore.reference.explorer import explore
from paxiom.spec.property import Kind
from support.models.random.properties import OBSERVERS, phase_of
from support.oracles.compare_explorers import exhausted

ROLES = "front", "back"


def _delegate(handler: str) -> Callable[..., Any]:
    def call(self: Part, subject: Any, *arguments: Hashable) -> Any:
        node = subject if isinstance(subject, str) else subject.id
        assert node in self.nodes, "a handler was called for a node of another role"
        return getattr(self.whole, handler)(subject, *arguments)

    return call


@dataclass(frozen=True)
class Part(ByzantineProtocol[Any, Any]):
    """A role whose ``nodes`` behave as they do in ``whole``."""

    nodes: tuple[NodeId, ...]
    whole: Any

    start = _delegate("start")
    recover = _delegate("recover")
    receive = _delegate("receive")
    timers = _delegate("timers")
    fire = _delegate("fire")
    request = _delegate("request")
    tick = _delegate("tick")
    disconnected = _delegate("disconnected")
    byzantine_messages = _delegate("byzantine_messages")

    def fairness(self, timer: Hashable) -> Any:
        return self.whole.fairness(timer)


def divided(model: Model, count: int) -> Model:
    """Give the first ``count`` nodes one role, and the others another. Nothing else changes."""
    front, back = (
        Part(each, model.protocol) for each in (model.nodes[:count], model.nodes[count:])
    )
    others = tuple(each for each in model.symmetry if each != model.nodes)
    roles = ROLES if model.nodes in model.symmetry else ()
    return replace(model, protocol=Roles(front=front, back=back), symmetry=(*roles, *others))


def confinements(model: Model, prop: Property) -> st.SearchStrategy[Property]:
    """Draw ``prop`` confined to no role, one role or both."""
    if prop.subject is Subject.HISTORY or (
        prop.subject.reads_messages and not model.network.senders
    ):
        return st.just(prop)
    return st.sampled_from([*ROLES, ROLES, ROLES[::-1], None]).map(
        lambda role: replace(prop, role=role)
    )


@st.composite
def sometimes_with_roles(draw: st.DrawFn, model: Model, max_states: int) -> Model:
    """Draw ``model`` itself, or a variant with two roles and at most ``max_states`` states."""
    if len(model.nodes) == 1 or not draw(st.sampled_from([False, True])):
        return model
    variant = divided(model, draw(st.integers(1, len(model.nodes) - 1)))
    role = st.sampled_from([*ROLES, None])
    requests = (
        Requests(nodes=each, commands=model.commands, per_node=draw(st.integers(1, 2)))
        for each in ROLES
        if model.requests and draw(st.booleans())
    )
    if not model.temporal_properties:  # a violated invariant would preempt their check
        limit = draw(st.integers(2, 5))
        weighted = Property(
            "weighted phases",
            f"The first node's phase and twice the second's add up to less than {limit}.",
            Kind.ALWAYS,
            Subject.PAIR,
            lambda one, other: phase_of(one) + 2 * phase_of(other) < limit,
        )
        variant = replace(
            variant,
            observe={each: draw(st.sampled_from(OBSERVERS)) for each in ROLES},
            properties=(*model.properties, weighted),
        )
    variant = replace(
        variant,
        faults=replace(model.faults, nodes=draw(role)),
        requests=tuple(requests),
        bounds=tuple(replace(each, role=draw(role)) for each in model.bounds),
        properties=tuple(draw(confinements(model, each)) for each in variant.properties),
    )
    is_small = exhausted(explore(replace(variant, properties=()), Options(max_states=max_states)))
    return variant if is_small else model
