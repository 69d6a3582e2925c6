"""Helpers for testing the mutants of any protocol."""

import inspect
from collections.abc import Container, Iterable
from dataclasses import dataclass
from functools import cache
from itertools import takewhile
from pathlib import Path
from typing import Any

import msgspec
import pytest

from paxiom.impl.byzantine.protocol import ByzantineProtocol
from paxiom.impl.log_protocol import LogProtocol
from paxiom.impl.protocol import Protocol
from paxiom.impl.service import Service
from paxiom.model_check.explore.check import search
from paxiom.model_check.explore.plan import Options
from paxiom.model_check.explore.rerun import Counterexample
from paxiom.model_check.explore.result import Result
from paxiom.model_check.model.model import Model
from paxiom.model_check.model.source import INTERFACES, overridden
from paxiom.model_check.protocols.mutant import Mutant, all_mutants
from paxiom.model_check.targets.lookup import find
from support.oracles.compare_explorers import no_violation

RECORDINGS = Path(__file__).parents[1] / "helpers/recorded_counterexamples.json"
HANDLERS = {*dir(LogProtocol), *dir(ByzantineProtocol), *dir(Service)}
# The faulty argument of each mutant that overrides nothing.
MISCONFIGURED = {
    "paxos.DisjointQuorums": "phase1",
    "multi-paxos.DisjointQuorums": "phase1",
    "multi-paxos-lease.SkewExceedsMargin": "skew",
    "raft-reads.WritesNoNoop": "noop",
    "raft-leases.SkewExceedsMargin": "skew",
    "zab.ReorderingChannels": "network",
    "generals.ThreeGenerals": "nodes",
    "pbft.TooFewReplicas": "nodes",
    "pbft.SmallQuorums": "quorum",
    "hotstuff.TooFewSignatures": "quorum",
}
# A property that would end a counterexample before the harm that its mutant is meant to show.
LEFT_OUT = {
    "raft.CommitsOldTerms": "commits in own term",
    "pbft.TrustsOneCheckpoint": "acknowledged was committed",
}


@cache
def recordings() -> dict[str, Counterexample]:
    """Return the recorded counterexamples, by the names of their mutants."""
    return msgspec.json.decode(RECORDINGS.read_bytes(), type=dict[str, Counterexample])


@dataclass(frozen=True)
class KnownMutant(Mutant):
    """A built-in mutant, and what the tests know about it."""

    violates: str  # empty if it survives

    @property
    def name(self) -> str:
        """Its model and its class, such as "paxos.ForgetsVotes"."""
        return f"{self.model_name}.{self.protocol.__name__}"

    @property
    def title(self) -> str:
        """The first line of its docstring."""
        return (self.protocol.__doc__ or "").partition("\n")[0]

    @property
    def renewal(self) -> str:
        """Advice for a test that fails because the recording is missing or out of date."""
        return f"to record its counterexample, run: make recordings MUTANTS={self.name}"

    @property
    def length(self) -> int:
        """The length of its recorded counterexample, a shortest one unless it is scripted."""
        assert self.name in recordings(), f"{self.name} has no recording; {self.renewal}"
        return len(recordings()[self.name].steps)

    @property
    def original(self) -> type[Any]:
        """The class without the mutation."""
        return self.protocol.__mro__[1]

    @property
    def rule(self) -> str:
        """The only method that it overrides, or else the faulty argument."""
        (rule,) = overridden(self.protocol) or [MISCONFIGURED[self.name]]
        return rule

    @property
    def correct_arguments(self) -> dict[str, Any]:
        """The arguments of its model, without the mutation."""
        bounds = {k: v for k, v in self.arguments.items() if k != MISCONFIGURED.get(self.name)}
        return {"protocol": self.original, **bounds}

    def mutant_model(self, **changes: Any) -> Model:
        """Build the model as ``--mutant`` does, or with ``changes`` to its arguments."""
        if changes:
            model = self.model(protocol=self.protocol, **{**self.arguments, **changes})
        else:
            model = find(self.model_name).given(["--mutant", self.protocol.__name__]).model()
        return model.without({LEFT_OUT[self.name]}) if self.name in LEFT_OUT else model

    def correct_model(self) -> Model:
        """Build the correct protocol at the same bounds."""
        return self.model(**self.correct_arguments)


ALL = [
    KnownMutant(each.protocol, each.model, each.violates or "", each.arguments)
    for each in all_mutants()
    if each.protocol.__module__.startswith("paxiom.")
]
KILLED = [mutant for mutant in ALL if mutant.violates]
SURVIVORS = [mutant for mutant in ALL if not mutant.violates]


@cache
def mutant_named(name: str) -> KnownMutant:
    """Return the mutant called MODEL.CLASS."""
    (found,) = (mutant for mutant in ALL if mutant.name == name)
    return found


def killed(*models: str) -> list[KnownMutant]:
    """Return the mutants of these models that violate a property."""
    return [mutant for mutant in KILLED if mutant.model_name in models]


def survivors(model: str) -> list[KnownMutant]:
    """Return the surviving mutants of a model."""
    return [mutant for mutant in SURVIVORS if mutant.model_name == model]


def own_rules(kind: type) -> set[str]:
    """Return the methods of a class that precede its handlers, or override a rule of a base."""
    if kind in (*INTERFACES, *Protocol.__mro__):
        return set()
    fields = getattr(kind, "__dataclass_fields__", ())  # a default may be a function
    methods = [
        name
        for name, value in vars(kind).items()
        if inspect.isfunction(value) and not name.startswith("_") and name not in fields
    ]
    inherited = {name for base in kind.__mro__[1:] for name in own_rules(base)}
    return {
        *takewhile(lambda name: name not in HANDLERS, methods),
        *inherited.intersection(methods),
    }


def rules(protocol: type[Any]) -> set[str]:
    """Return the rules of a protocol and of its bases, and whatever its mutants change."""
    changed = {mutant.rule for mutant in KILLED if mutant.original is protocol}
    return changed.union(*map(own_rules, protocol.__mro__))


def each(
    mutants: Iterable[KnownMutant], slow: Container[str] = (), quick: Container[str] | None = None
) -> list[object]:
    """Return a test case per mutant; if some are ``quick``, the others are marked thorough."""

    def marks(name: str) -> list[pytest.MarkDecorator]:
        if name in slow:
            return [pytest.mark.slow]
        return [] if quick is None or name in quick else [pytest.mark.thorough]

    return [pytest.param(mutant, marks=marks(mutant.name), id=mutant.name) for mutant in mutants]


def explore(model: Model, *, reduce: bool = True, shortest: bool = False) -> Result:
    """Check a model as ``paxiom check`` does, choosing the explorer that supports it."""
    return search(model, Options(reduce=reduce, shortest=shortest))


def assert_holds(model: Model) -> None:
    """The model holds exhaustively, and every ``reachable`` property has an example."""
    result = explore(model)

    assert no_violation(result)
    assert all(result.examples.values())
