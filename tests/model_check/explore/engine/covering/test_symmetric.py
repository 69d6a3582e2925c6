"""The covering search knows the steps of one local state of each orbit, and renames the others.

In each model here, it would miss a violation if it left one part of a step as it is.
"""

from collections.abc import Hashable, Mapping
from dataclasses import dataclass
from typing import Any

import pytest

from paxiom import Model, NodeId, Protocol, Send, Step, Value, Verdict, values
from paxiom.model_check.explore.engine.covering import search
from paxiom.model_check.explore.reference import explorer as reference
from support.models.two_node_rules import A, letters
from support.oracles.compare_covering import covering_search

VALUES = values(2)
Named = tuple[str, Value]  # a state or a message
Rules = Mapping[tuple[str, str], str]


@dataclass(frozen=True)
class Primed(Protocol[Named, Named]):
    """One node that sends to itself. Each state and message has a name and one of two values.

    A rule maps a state and an event to the next state and the messages, as in "next X Y'". A name
    with a prime has the value that the present state lacks. Timers are in lower case.
    """

    rules: Rules
    nodes: tuple[NodeId, ...] = (A,)

    def start(self, node: NodeId) -> Any:
        return [Step(("start", value)) for value in VALUES]

    def timers(self, state: Named) -> list[str]:
        return [event for source, event in self.rules if source == state[0] and event.islower()]

    def fire(self, state: Named, timer: Hashable) -> Any:
        return self._follow(state, str(timer))

    def receive(self, state: Named, source: NodeId, message: Named) -> Step[Named] | None:
        name, value = message
        return self._follow(state, name if value == state[1] else f"{name}'")

    def _follow(self, state: Named, event: str) -> Step[Named] | None:
        name, own = state
        (other,) = {*VALUES} - {own}
        if (name, event) not in self.rules:
            return None
        target, *sent = (
            (word.rstrip("'"), other if word.endswith("'") else own)
            for word in self.rules[name, event].split()
        )
        return Step(target, tuple(Send(A, message) for message in sent))


def failing(rules: Rules) -> Model:
    model = letters({}, protocol=Primed(rules), observe=only_bad, symmetry=(VALUES,))
    assert reference.explore(model).verdict is Verdict.VIOLATED
    return model


def only_bad(state: Named) -> str:
    return "bad" if state[0] == "bad" else "good"


# X is needed only beyond a step to a local state that is not the least of its orbit.
NEEDED_LATER: dict[str, Rules] = {
    "on a cycle": {
        ("start", "go"): "s1 X",
        ("s1", "go"): "s2'",
        ("s2", "back"): "start",
        ("s2", "X"): "bad",
    },
    "on the longer of two paths": {
        ("start", "go"): "s1 Y",
        ("s1", "go"): "s2' X Y",
        ("s1", "skip"): "s3",
        ("s2", "go"): "s3 Y",
        ("s3", "go"): "s4 X Y",
        ("s4", "X'"): "bad",
    },
}


@pytest.mark.parametrize("where", NEEDED_LATER)
def test_a_message_is_not_dead_if_a_renamed_state_needs_it(
    where: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(search, "FIRST_REVIEW", 0)
    result, _ = covering_search(failing(NEEDED_LATER[where]))

    assert result.verdict is Verdict.VIOLATED
