"""A sequential specification that changes its state in place is refused, whatever its hash says."""

from dataclasses import dataclass, field
from typing import Any

import pytest

from paxiom import (
    CallMonitor,
    Model,
    ModelError,
    Protocol,
    Reply,
    Requests,
    Run,
    Step,
    check,
    linearizable,
    node_ids,
)

(NODE,) = node_ids(1)
SCRIPT = "read", "write", "read"
NOTHING = object()


@dataclass(frozen=True)
class LosesWrites(Protocol[int, Any]):
    """Answers every call of the script with 0."""

    nodes = (NODE,)

    def start(self, node: Any) -> Step[int]:
        return Step(0)

    def request(self, state: int, command: Any) -> Step[int] | None:
        return Step(state + 1, [Reply(0)]) if command == SCRIPT[state] else None


@dataclass(frozen=True)
class Unhashed:
    """A state whose list is left out of its hash."""

    values: list[int] = field(default_factory=lambda: [0], hash=False)


class ConstantHash:
    """A state that always has the same hash."""

    def __init__(self) -> None:
        self.values = [0]

    def __eq__(self, other: object) -> bool:
        return isinstance(other, ConstantHash) and self.values == other.values

    def __hash__(self) -> int:
        return 0


@dataclass(frozen=True)
class Nested:
    """A state that holds such a state."""

    inner: Unhashed = field(default_factory=Unhashed)

    @property
    def values(self) -> list[int]:
        return self.inner.values


@dataclass(frozen=True)
class InPlace:
    """A register that writes into its state."""

    kind: type

    @property
    def initial(self) -> Any:
        return self.kind()

    def apply(self, state: Any, operation: Any) -> tuple[Any, int]:
        if operation == "write":
            state.values[0] = 1
            return state, 0
        return state, state.values[0]


class WithSentinel:
    """A correct register, whose initial state equals no copy of it."""

    initial = NOTHING

    def apply(self, state: Any, operation: Any) -> tuple[Any, int]:
        return (1, 0) if operation == "write" else (state, int(state is not NOTHING))


def model_of(specification: Any) -> Model:
    return Model(
        protocol=LosesWrites(),
        requests=Requests(nodes=(NODE,), commands=("read", "write"), per_node=len(SCRIPT)),
        monitor=CallMonitor(),
        properties=(linearizable(specification),),
    )


def follow_script(model: Model) -> None:
    run = Run(model)
    for command in SCRIPT:
        run.request(NODE, command)


@pytest.mark.parametrize("use", [check, follow_script])
@pytest.mark.parametrize("kind", [Unhashed, ConstantHash, Nested])
def test_a_change_that_the_hash_hides_is_refused(kind: type, use: Any) -> None:
    with pytest.raises(ModelError, match=r"InPlace\.apply modified its state"):
        use(model_of(InPlace(kind)))


def test_a_state_that_differs_from_its_copy_is_no_change() -> None:
    assert check(model_of(WithSentinel()), reference=True).violated == "linearizability"
