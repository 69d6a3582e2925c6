"""Equal values have equal digests, and replicas that diverge are detected."""

import os
import subprocess
import sys
from dataclasses import make_dataclass
from enum import Enum
from typing import Any

import pytest
from frozendict import frozendict
from hypothesis import given
from hypothesis import strategies as st

from paxiom.impl.maps import Map
from paxiom.impl.names import NodeId, node_ids
from paxiom.impl.runtime.digests import (
    MODULUS,
    PERIOD,
    Digest,
    Digests,
    DivergedError,
    PeriodEnd,
    digest,
    digest_change,
)
from paxiom.impl.service import Failure
from paxiom.impl.services.kv import Put

N1, N2, N3 = NODES = node_ids(3)

values: st.SearchStrategy[Any] = st.recursive(
    st.sampled_from([None, 0, 1, True, 1.0, -0.0, 0.5, "", "1", b"1", NodeId("1")]),
    lambda inner: st.one_of(
        st.lists(inner, max_size=3).map(tuple),
        st.frozensets(inner, max_size=3),
        st.dictionaries(inner, inner, max_size=3).map(frozendict),
        st.dictionaries(inner, inner, max_size=3).map(Map),
        st.builds(Put, inner, inner),
    ),
    max_leaves=6,
)


@given(values, values, values)
def test_digests_follow_equality_and_can_be_updated(shared: Any, one: Any, other: Any) -> None:
    old, new = (shared, one), (shared, other)
    assert (digest(old) == digest(new)) is (old == new)
    assert (digest(old) + digest_change(old, new)) % MODULUS == digest(new)


@pytest.mark.parametrize("mixin", [tuple, make_dataclass("Size", ["size"], frozen=False)])
def test_a_composite_enum_has_one_digest_however_it_is_reached(mixin: type) -> None:
    make: Any = Enum
    small, large = make("Box", {"SMALL": (1,), "LARGE": (2,)}, type=mixin)
    assert (digest(small) + digest_change(small, large)) % MODULUS == digest(large)


@pytest.mark.parametrize(
    ("one", "other"),
    [
        (frozendict(a=1, b=2), frozendict(b=2, a=1)),
        (frozenset([0, 8]), frozenset([8, 0])),
        (Map[str, int]({"a": 1}), frozendict(a=True)),
        ((0, 2**80), (-0.0, float(2**80))),
    ],
)
def test_equal_values_have_equal_digests(one: Any, other: Any) -> None:
    assert digest(one) == digest(other)


def test_swapped_values_have_different_digests() -> None:
    assert digest(Map({"a": 1, "b": 2})) != digest(Map({"a": 2, "b": 1}))


@pytest.mark.thorough
def test_digests_do_not_depend_on_the_hash_seed() -> None:
    value = "frozenset({'a', 'b', 'c', None, ('d', 1.5)})"
    code = f"from paxiom.impl.runtime.digests import digest; print(digest({value}))"
    found = {
        subprocess.check_output(  # noqa: S603 - ours
            [sys.executable, "-c", code], env={**os.environ, "PYTHONHASHSEED": seed}
        )
        for seed in "123"
    }
    assert len(found) == 1


def period(digests: Digests, answer: Any = None, state: Any = 0) -> Digest:
    """Return the digest of a first period with one answer."""
    digests.begin_entry(1)
    digests.add(answer)
    found = digests.end_period(PeriodEnd(PERIOD, state))
    assert found
    return found


@pytest.mark.parametrize("wrong", [{"answer": 1}, {"state": 1}])
def test_an_outvoted_replica_stops(wrong: dict[str, int]) -> None:
    own, good = Digests(N1, NODES), period(Digests(N2, NODES))
    own.compare(N1, period(own, **wrong))
    own.compare(N2, good)
    assert own.dispute == f"after entry {PERIOD} it has diverged from n2"
    with pytest.raises(DivergedError, match="diverged from n2, n3"):
        own.compare(N3, good)


def test_a_majority_settles_a_dispute() -> None:
    own = Digests(N1, NODES)
    good = period(own)
    for node, each in ((N1, good), (N2, period(Digests(N2, NODES), state=1)), (N3, good)):
        own.compare(node, each)
    assert not own.dispute


def test_the_wording_of_an_exception_does_not_count() -> None:
    one, other, third = (
        period(Digests(N1, NODES), Failure(*each))
        for each in (("KeyError", "a"), ("KeyError", "b"), ("OSError", "a"))
    )
    assert one == other != third


def test_a_replica_that_installs_a_snapshot_agrees_from_the_next_period_on() -> None:
    own = Digests(N1, NODES)
    own.begin_entry(1)
    own.restore(Map({"a": 1}))
    assert own.end_period(PeriodEnd(PERIOD, Map({"b": 1}))) is None
    assert period(own, state=Map({"c": 1})) == period(Digests(N2, NODES), state=Map({"c": 1}))
