"""No public function that builds a model ignores a keyword, or loses a part of another model."""

from collections.abc import Callable, Iterator
from dataclasses import dataclass, fields, replace
from functools import partial
from inspect import Parameter, signature
from typing import Any

import pytest

from paxiom import (
    Bound,
    Delivery,
    Model,
    ModelError,
    Network,
    Subject,
    UnboundedRounds,
    UserError,
    after_gst,
    eventually,
    replicated,
)
from paxiom.impl.names import values
from paxiom.impl.raft import Raft
from paxiom.logic import refined
from paxiom.model_check.model.monitors import LogMonitor
from paxiom.model_check.protocols import MODELS
from paxiom.model_check.protocols.raft.refinement import RaftMapping, refinement
from paxiom.model_check.protocols.raft.translated import refined_raft
from paxiom.model_check.semantics.facts import facts_of
from paxiom.model_check.targets.lookup import find
from paxiom.protocols import raft


class Counter:
    """A service."""

    initial = 0

    def apply(self, total: int, amount: int) -> tuple[int, int]:
        return total + amount, total


@dataclass(frozen=True)
class Variant(Raft):
    """Another protocol."""


@eventually(Subject.NODES)
def anything(_: object) -> bool:
    return True


def unchanged(effect: Any) -> Any:
    return effect


def refined_by_mapping(model: Model) -> Model:
    server = BASE.protocol
    assert isinstance(server, Raft)
    return refined(model, RaftMapping(server), refinement(server, values(1), 2, 2))


BASE = replace(raft(nodes=2, terms=1, value_count=1), assumptions=("the sun shines",))
FIFO = Network(delivery=Delivery.FIFO)
# Each function that takes a model, with the arguments that it needs besides.
TRANSFORMERS: dict[str, Callable[..., Model]] = {
    "after_gst": lambda model, **more: after_gst(model, anything, **more),
    "refined": refined_by_mapping,
    "refined_raft": partial(refined_raft, translate=unchanged, terms=1, max_log=1),
}
# Each function that is no built-in model, and another value for each keyword that it could take.
KEYWORDS: dict[str, tuple[Callable[..., Model], dict[str, object]]] = {
    "replicated": (
        partial(replicated, Counter(), [1, 2]),
        {"raises": KeyError},
    ),
    "after_gst": (
        partial(TRANSFORMERS["after_gst"], BASE, election_timers=("election",)),
        {
            "election_timers": (),
            "heartbeats": (),
            "empty_at_gst": True,
            "backlog": 1,
            "name": "other",
            "properties": (),
            "symmetry": BASE.symmetry,
            "skew": 1,
            "network": Network(capacity=1),
            "faults": BASE.faults,
            "requests": None,
            "monitor": LogMonitor(),
            "observe": unchanged,
            "timer_budgets": {"election": 1},
            "bounds": (Bound("small", bool),),
            "fair_restarts": False,
            "assumptions": ("a",),
            "expected_actions": ("fire x",),
            "accept": ("no step",),
            "after_gst": BASE,
            "synchrony": None,
            "protocol": raft(protocol=Variant, nodes=2).protocol,
            "rounds": UnboundedRounds(current=lambda server: server.term),
        },
    ),
    "refined_raft": (partial(TRANSFORMERS["refined_raft"], BASE), {"terms": 2, "max_log": 2}),
}


def parts_of(model: Model) -> object:
    """Return what a search or its report depends on, in a form that can be compared."""
    sizes = model.refinement and dict(model.refinement.scope.sizes)
    phases = [(x.protocol, x.has_monitor, x.observe is unchanged) for x in model.phases]
    return facts_of(model), sizes, phases


def is_ignored(build: Callable[[], Model], without: object) -> bool:
    try:
        return parts_of(build()) == without
    except UserError:
        return False


@pytest.mark.parametrize("name", KEYWORDS)
def test_each_keyword_changes_the_model_or_is_refused(name: str) -> None:
    function, others = KEYWORDS[name]
    without = parts_of(function())

    assert parts_of(function()) == without  # or else nothing would seem to be ignored
    assert [x for x in others if is_ignored(partial(function, **{x: others[x]}), without)] == []


def test_the_table_has_every_keyword() -> None:
    def keywords(function: Callable[..., Model]) -> set[str]:
        parameters = signature(function).parameters.values()
        return {each.name for each in parameters if each.kind is Parameter.KEYWORD_ONLY}

    public = {each.name for each in fields(Model) if not each.name.startswith("_")}

    assert keywords(replicated) <= KEYWORDS["replicated"][1].keys()
    assert keywords(after_gst) | public <= KEYWORDS["after_gst"][1].keys()
    assert keywords(refined_raft) <= KEYWORDS["refined_raft"][1].keys()
    assert not keywords(refined)


def other_values(name: str) -> Iterator[tuple[str, str]]:
    """Yield each option of a built-in model, with two different values."""
    for option in find(name).options():
        if option.kind is bool:
            yield f"{option}", f"--no-{option.name}"
        elif option.kind is int:
            low = option.default if type(option.default) is int else 1
            yield f"{option}={low}", f"{option}={low + 1}"
        elif len(option.choices) > 1:
            first, second, *_ = option.choices
            yield f"{option}={first}", f"{option}={second}"
        elif option.kind is str:
            yield f"{option}=n1-n2" if "link" in option.name else f"{option}=n1", f"{option}=n2"


@pytest.mark.parametrize(
    "switch",
    [
        "",
        pytest.param("--liveness", marks=pytest.mark.thorough),
        pytest.param("--refinement", marks=pytest.mark.slow),  # each model builds its spec
    ],
)
@pytest.mark.parametrize("name", MODELS)
def test_each_option_changes_a_built_in_model_or_is_refused(name: str, switch: str) -> None:
    target = find(name).given(switch.split())
    ignored = []
    for one, other in other_values(name):
        try:
            first = parts_of(target.model(one))
        except UserError:
            continue
        if is_ignored(partial(target.model, other), first):
            ignored.append(other)

    assert ignored == []


STARTS = {
    "raft": BASE,
    "liveness": raft(nodes=2, terms=1, value_count=1, requests=1, liveness=True),
    "refinement": raft(nodes=2, terms=1, value_count=1, refinement=True),
    "replicated": replicated(Counter(), [1]),
    **{name: transform(BASE) for name, transform in TRANSFORMERS.items()},
}


@pytest.mark.parametrize("transformer", TRANSFORMERS)
@pytest.mark.parametrize("start", STARTS)
def test_a_second_function_loses_nothing_in_silence(start: str, transformer: str) -> None:
    before = STARTS[start]
    try:
        after = TRANSFORMERS[transformer](before)
    except ModelError:
        return

    for old, new in zip(before.phases, after.phases, strict=False):
        assert (new.bound_names, new.assumptions) == (old.bound_names, old.assumptions)
        assert (new.network, new.faults, new.requests) == (old.network, old.faults, old.requests)
        assert (new.synchrony, new.rounds) == (old.synchrony, old.rounds)
    assert len(after.phases) >= len(before.phases)
    kept = {prop.predicate for prop in after.all_properties}
    assert {prop.predicate for prop in before.all_properties} <= kept
