"""Hidden state is found although the arguments of two calls have equal hashes, or are equal."""

from collections.abc import Hashable
from dataclasses import dataclass, make_dataclass
from typing import Any, NamedTuple

import pytest

from paxiom import Model, ModelError, NodeId, Protocol, Step, check, node_ids
from paxiom.model_check.semantics.purity.calls import CallLog, call_pure, with_log
from support.models.from_functions import Scripted, model_of

Put, Get = (make_dataclass(name, ["key"], frozen=True) for name in ("Put", "Get"))


@pytest.mark.parametrize(("write", "read"), [(Put("x"), Get("x")), (-1, -2), ((-1,), (-2,))])
def test_hidden_state_behind_equal_hashes_is_rejected(write: Hashable, read: Hashable) -> None:
    assert hash(write) == hash(read)
    store: dict[str, str] = {}

    @dataclass(frozen=True)
    class Leaky(Protocol[str, Any]):
        nodes: tuple[NodeId, ...] = node_ids(1)

        def start(self, node: NodeId) -> Step[str]:
            return Step("new")

        def timers(self, state: str) -> tuple[Hashable, ...]:
            return (write, read) if state == "new" else ()

        def fire(self, state: str, timer: Hashable) -> Step[str]:
            if timer == write:
                store["x"] = "found"
                return Step("written")
            return Step(store.get("x", "missing"))

    with pytest.raises(ModelError, match="keeps state outside the nodes"):
        check(Model(protocol=Leaky(), properties=()), reference=True)


class Named(NamedTuple):
    """Equals a plain tuple."""

    value: int


def test_equal_arguments_of_different_classes_are_different_calls() -> None:
    def echo(value: object) -> str:
        return repr(value)

    values, log = [1, True, 1.0, (1,), (True,), Named(1)], CallLog()
    model = with_log(model_of(Scripted(max)), log)
    for value in values * 2:
        call_pure(model, str, echo, value)

    assert [result for _, result in log.calls.values()] == [*map(repr, values)]
