"""Raft's conflict hint (RAFT §5.3): how many round trips a follower needs to catch up."""

from dataclasses import replace
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from paxiom.impl.quorum import majority
from paxiom.impl.raft import (
    AppendEntriesResponse,
    Entry,
    Leader,
    Log,
    Peer,
    Raft,
    Server,
    Stable,
    term_at,
)
from paxiom.impl.raft.full import FullLeaseRaft, FullRaft
from paxiom.impl.raft.snapshots import CompactedLog, CompactedStable, Snapshot, SnapshotRaft
from support.cluster.raft_servers import (
    N1,
    N2,
    N3,
    NODES,
    RAFT,
    append,
    leader,
    receive,
    sent,
    server,
)

TERM = 9  # of the leader
OPTIONS: dict[str, Any] = {"nodes": NODES, "quorum": majority(NODES), "batch": 1_000}
COMPACTING = [
    SnapshotRaft(**OPTIONS),
    FullRaft(**OPTIONS),
    FullLeaseRaft(**OPTIONS, lease_ticks=10, margin=2),
]
IDS = ["snapshots", "whole", "leases"]


def log_of(*terms: tuple[int, int]) -> Log:
    """Return a log, given each term and its number of entries."""
    return tuple(Entry(term) for term, count in terms for _ in range(count))


def stable_of(raft: Raft, log: Log, last_included_index: int = 0) -> Stable:
    """Return a persisted ``log``, compacted up to ``last_included_index``."""
    if not isinstance(raft, SnapshotRaft):
        return Stable(TERM - 1, None, log)
    term, members = (
        term_at(log, last_included_index),
        raft.members_for_snapshot(raft.start(N1).state),
    )
    snapshot = Snapshot(last_included_index, term, "machine", members)
    return CompactedStable(
        TERM - 1, None, CompactedLog(last_included_index, term, log[last_included_index:], snapshot)
    )


def restarted(raft: Raft, log: Log, last_included_index: int = 0) -> Server:
    return raft.recover(N2, stable_of(raft, log, last_included_index)).state


def catch_up(
    raft: Raft, log: Log, follower: Server, last_included_index: int = 0
) -> tuple[list[int], int]:
    """Elect a leader with ``log``; return the hints and round trips until the follower matches."""
    stable = replace(stable_of(raft, log, last_included_index), term=TERM, vote=N1)
    elected = raft.become_leader(raft.recover(N1, stable).state)
    state, message = elected.state, sent(elected)[N2]
    hints: list[int] = []
    for round_trips in range(1, len(log) + 3):
        answered = raft.receive(follower, N1, message)
        assert answered
        follower, answer = answered.state, sent(answered)[N1]
        if isinstance(answer, AppendEntriesResponse) and not answer.success:
            hints.append(answer.index)
        step = raft.receive(state, N2, answer)
        assert step, "every answer advances the leader"
        state, message = step.state, sent(step).get(N2)
        if message is None:
            assert len(follower.log) == len(state.log)
            start = min(follower.commit, state.commit)
            assert follower.log[start : len(state.log)] == state.log[start : len(state.log)]
            return hints, round_trips
    pytest.fail("the follower does not catch up")


# The leader's log, the follower's, and the hints.
SHAPES = {
    "equal": (log_of((1, 500)), log_of((1, 500)), []),
    "empty": (log_of((1, 500)), (), [1]),
    "one behind": (log_of((1, 500)), log_of((1, 499)), [500]),
    "short": (log_of((1, 200), (2, 300)), log_of((1, 10)), [11]),
    "conflicting suffix": (log_of((1, 10), (3, 490)), log_of((1, 10), (2, 700)), [11]),
    "all conflicting": (log_of((2, 500)), log_of((1, 500)), [1]),
    "later term": (log_of((1, 10), (2, 490)), log_of((1, 10), (3, 490)), [11]),
    "short and conflicting": (log_of((1, 10), (3, 490)), log_of((1, 10), (2, 90)), [101, 11]),
    "several terms": (
        log_of((1, 10), (5, 490)),
        log_of((1, 10), (2, 100), (3, 1), (4, 400)),
        [112, 111, 11],
    ),
    "partly matching term": (log_of((1, 10), (2, 90), (3, 400)), log_of((1, 10), (2, 490)), [11]),
}


@pytest.mark.parametrize("raft", [Raft(**OPTIONS), *COMPACTING], ids=["core", *IDS])
@pytest.mark.parametrize("shape", SHAPES)
def test_a_round_trip_skips_all_missing_entries_or_a_whole_term(raft: Raft, shape: str) -> None:
    ours, theirs, hints = SHAPES[shape]

    assert catch_up(raft, ours, restarted(raft, theirs)) == (hints, len(hints) + 1)


@pytest.mark.parametrize("commit", [1, 50, 98, 99])
def test_committed_entries_are_not_resent(commit: int) -> None:
    raft = Raft(**OPTIONS)
    follower = replace(restarted(raft, log_of((1, 200))), commit=commit, applied=commit)

    assert catch_up(raft, log_of((1, 99), (2, 1)), follower) == ([commit + 1], 2)


@pytest.mark.parametrize("raft", COMPACTING, ids=IDS)
@pytest.mark.parametrize(
    ("theirs", "last_included_index", "hints"),
    [
        pytest.param(log_of((1, 300)), 50, [51], id="term starts in the snapshot"),
        pytest.param(log_of((1, 100), (2, 200)), 50, [101], id="term starts after it"),
        pytest.param(log_of((1, 100)), 100, [101], id="no entry is left"),
        pytest.param(log_of((1, 101)), 100, [102, 101], id="one conflicting entry is left"),
    ],
)
def test_the_hint_is_above_what_is_compacted(
    raft: Raft, theirs: Log, last_included_index: int, hints: list[int]
) -> None:
    follower = restarted(raft, theirs, last_included_index)

    assert catch_up(raft, log_of((1, 100), (3, 100)), follower) == (hints, len(hints) + 1)


@pytest.mark.parametrize("raft", COMPACTING[:2], ids=IDS[:2])
def test_a_hint_into_the_leaders_snapshot_starts_its_transfer(raft: Raft) -> None:
    """A rejection, an offer, a chunk, and the entries after the snapshot."""
    follower = restarted(raft, log_of((1, 10)))

    assert catch_up(raft, log_of((1, 500)), follower, last_included_index=400) == ([11], 4)


@given(st.lists(st.integers(1, 4), min_size=1).map(sorted), st.data())
def test_the_hint_is_what_a_linear_search_finds(terms: list[int], data: st.DataObject) -> None:
    rejected = data.draw(st.integers(1, len(terms)))
    commit = data.draw(st.integers(0, rejected - 1))
    follower = server(TERM, tuple(map(Entry, terms)), commit=commit)

    hint = RAFT.conflict_hint(follower, append(TERM, (rejected, 5)))

    assert hint == terms.index(terms[rejected - 1], commit) + 1


def test_a_duplicated_rejection_is_ignored() -> None:
    rejection = AppendEntriesResponse(TERM, success=False, index=11)
    step = receive(leader(TERM, log_of((1, 500)), Peer(N2, 501), Peer(N3, 501)), rejection)

    assert sent(step) == {N2: append(TERM, (10, 1), Entry(1), Entry(1))}
    assert RAFT.receive(step.state, N2, rejection) is None


@pytest.mark.parametrize(
    ("peer", "hint"),
    [
        pytest.param(Peer(N2, 11), 101, id="after a lower hint"),
        pytest.param(Peer(N2, 13, 12), 11, id="after a success"),
        pytest.param(Peer(N2, 13, 12), 101, id="after both"),
    ],
)
def test_a_late_rejection_is_ignored(peer: Peer, hint: int) -> None:
    state = server(TERM, log_of((1, 500)), role=Leader(frozenset({peer, Peer(N3, 501)})))

    assert RAFT.receive(state, N2, AppendEntriesResponse(TERM, success=False, index=hint)) is None
