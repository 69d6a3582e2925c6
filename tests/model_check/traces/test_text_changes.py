"""How a trace shows the changes of a state."""

from collections.abc import Iterator

from frozendict import frozendict

from paxiom import Model, TransitionSystem, action, check

Leases = frozendict[str, int]


class Lease(TransitionSystem[tuple[bool, Leases]]):
    """A lease is granted once, runs down, and is removed."""

    def initial(self) -> Iterator[tuple[bool, Leases]]:
        yield False, frozendict()

    @action
    def advance(self, state: tuple[bool, Leases]) -> Iterator[tuple[bool, Leases]]:
        was_granted, leases = state
        if not was_granted:
            yield True, frozendict(a=2)
        elif leases:
            yield True, frozendict(a=1) if leases["a"] == 2 else frozendict()


def test_an_added_or_removed_entry_does_not_look_like_arithmetic() -> None:
    text = str(check(Model(protocol=Lease(), properties=()), deadlock=True))
    changes = [line.partition("[a]: ")[2] for line in text.splitlines() if "[a]: " in line]

    assert changes == ["added as 2", "2 -> 1", "removed (was 1)"]
