"""The services that come with paxiom."""

from collections.abc import Iterable
from typing import Any

from hypothesis import given
from hypothesis import strategies as st

from paxiom.impl.service import Service
from paxiom.impl.services.kv import Cas, Delete, Get, KeyValueStore, Put
from paxiom.impl.services.lock import Acquire, Held, LockService, Release


def answers(service: Service, operations: Iterable[Any]) -> list[Any]:
    state, found = service.initial, []
    for each in operations:
        state, answer = service.apply(state, each)
        found.append(answer)
    return found


def on_a_dict(store: dict[str, str], operation: Get | Put | Cas | Delete) -> str | bool | None:
    match operation:
        case Get(key):
            return store.get(key)
        case Put(key, value):
            store[key] = value
        case Cas(key, old, new):
            fits = store.get(key) == old
            return bool(fits and store.update({key: new}) is None)
        case Delete(key):
            return store.pop(key, None) is not None
    return None


KEYS, VALUES = st.sampled_from("ab"), st.sampled_from("xyz")
OPERATIONS = st.one_of(
    st.builds(Get, KEYS),
    st.builds(Put, KEYS, VALUES),
    st.builds(Cas, KEYS, st.none() | VALUES, VALUES),
    st.builds(Delete, KEYS),
)


@given(st.lists(OPERATIONS))
def test_the_key_value_store_behaves_like_a_dict(operations: list[Any]) -> None:
    store: dict[str, str] = {}
    assert answers(KeyValueStore(), operations) == [on_a_dict(store, each) for each in operations]


def test_a_lock_has_one_owner_until_it_is_released() -> None:
    first, second = Held("me", 1), Held("you", 2)
    asked = [
        (Acquire("door", "me"), first),
        (Acquire("door", "you"), first),
        (Acquire("gate", "you"), second),
        (Release("door", 2), first),
        (Release("door", 1), None),
        (Release("door", 1), None),
        (Acquire("door", "you"), Held("you", 3)),
    ]
    assert answers(LockService(), [each for each, _ in asked]) == [held for _, held in asked]
