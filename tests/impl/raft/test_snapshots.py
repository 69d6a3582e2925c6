"""Snapshots in Raft, step by step: Ongaro and Ousterhout (2014), section 7, cited as RAFT."""

from dataclasses import replace
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from paxiom.impl import raft
from paxiom.impl.names import node_ids
from paxiom.impl.protocol import SNAPSHOT, Persist, Restore, Send
from paxiom.impl.quorum import majority
from paxiom.impl.raft import AppendEntries, AppendEntriesResponse, Entry, Leader, Peer, Timer
from paxiom.impl.raft.snapshots import (
    CompactedLog,
    CompactedStable,
    InstallSnapshot,
    InstallSnapshotResponse,
    Snapshot,
    SnapshotRaft,
    SnapshotServer,
    compacted,
)
from paxiom.impl.service import Replicated
from paxiom.spec.properties.services import Queue
from support.cluster.scripted_cluster import Cluster

N1, N2, N3 = NODES = node_ids(3)
RAFT = SnapshotRaft(nodes=NODES, quorum=majority(NODES), cut=tuple, join=tuple)
extended: Any = raft.extended  # also for logs that are not tuples
E1, E2, E3 = Entry(1, "a"), Entry(1, "b"), Entry(2, "c")


def server(log: CompactedLog, commit: int, term: int = 2) -> SnapshotServer:
    return SnapshotServer(N1, CompactedStable(term, None, log), commit=commit, applied=commit)


AB = Snapshot(2, 1, ("a", "b"))
SHORT = CompactedLog(2, 1, (E3,), AB)


# --- the log -------------------------------------------------------------------------------------


@given(st.lists(st.builds(Entry, st.integers(1, 3))), st.data())
def test_a_compacted_log_behaves_like_a_tuple_without_its_prefix(
    entries: list[Entry], data: st.DataObject
) -> None:
    whole = tuple(entries)
    gone, at = (data.draw(st.integers(0, len(whole))) for _ in "xy")
    log = CompactedLog(gone, whole[gone - 1].term if gone else 0, whole[gone:])

    assert len(log) == len(whole)
    assert extended(log, E1) == replace(log, entries=(*whole[gone:], E1))
    assert log[at : len(log)] == whole[max(at, gone) :]
    assert log[:at] == replace(log, entries=whole[gone : max(at, gone)])
    for index in range(gone, len(whole)):
        assert log[index] == whole[index]
    if gone:
        assert log[gone - 1].term == whole[gone - 1].term


# --- compaction ----------------------------------------------------------------------------------


def test_a_snapshot_replaces_what_is_applied() -> None:
    step = RAFT.compact(server(CompactedLog(entries=(E1, E2, E3)), commit=2), ("a", "b"))

    assert compacted(step.state.log) == SHORT
    assert step.effects == (Persist(step.state.stable),)


def test_a_server_may_keep_entries_for_followers_that_are_a_little_behind() -> None:
    step = replace(RAFT, trailing_entries=1).compact(
        server(CompactedLog(entries=(E1, E2, E3)), commit=2), ("a", "b")
    )

    assert compacted(step.state.log) == CompactedLog(1, 1, (E2, E3), AB)


def test_a_snapshot_is_taken_when_there_is_enough_to_discard() -> None:
    def is_due(log: CompactedLog, commit: int) -> bool:
        return SNAPSHOT in replace(RAFT, snapshot_every=2).timers(server(log, commit))

    assert not is_due(CompactedLog(entries=(E1, E2)), commit=1)
    assert is_due(CompactedLog(entries=(E1, E2)), commit=2)
    assert not is_due(SHORT, commit=3)


def test_a_server_restarts_from_its_snapshot() -> None:
    step = RAFT.recover(N1, CompactedStable(2, None, SHORT))

    assert step.effects == (Restore(2, ("a", "b")),)
    assert (step.state.commit, step.state.applied) == (2, 2)


# --- entries that are gone -----------------------------------------------------------------------


def test_compacted_entries_are_skipped() -> None:
    append = AppendEntries(2, 0, 0, (E1, E2, E3, E3), 0)

    step = RAFT.receive(server(SHORT, commit=2), N2, append)

    assert step
    assert step.state.log == extended(SHORT, E3)
    assert Send(N2, AppendEntriesResponse(2, success=True, index=4)) in step.effects


@pytest.mark.parametrize("following", [1, 2, 3])
def test_a_follower_that_needs_a_compacted_entry_is_offered_the_snapshot(following: int) -> None:
    leader = replace(server(SHORT, 2), role=Leader(frozenset({Peer(N2, following), Peer(N3, 4)})))

    step = RAFT.fire(leader, Timer.HEARTBEAT)

    sent = {each.to: each.message for each in step.effects if isinstance(each, Send)}
    entries = AppendEntries(2, 2, 1, (E3,), 2)
    assert sent[N2] == (InstallSnapshot(2, 2, 1) if following <= 2 else entries)


# --- installing ----------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("log", "left"),
    [
        ((), ()),
        ((E1, E2, E3), (E3,)),
        ((E1, Entry(2, "x"), E3), ()),
    ],
    ids=["behind", "same", "conflict"],
)
def test_entries_after_the_snapshot_stay_if_its_last_entry_is_there(
    log: tuple[Entry, ...], left: tuple[Entry, ...]
) -> None:
    """RAFT Figure 13, steps 6 and 7."""
    follower = server(CompactedLog(entries=log), commit=0)
    first = RAFT.receive(follower, N2, InstallSnapshot(2, 2, 1, 0, "a"))
    assert first

    step = RAFT.receive(first.state, N2, InstallSnapshot(2, 2, 1, 1, "b", done=True))

    assert step
    after, answer = step.state, AppendEntriesResponse(2, success=True, index=2)
    assert compacted(after.log) == CompactedLog(2, 1, left, AB)
    assert (after.commit, after.applied) == (2, 2)
    assert step.effects == (Persist(after.stable), Restore(2, ("a", "b")), Send(N2, answer))


def test_a_late_or_repeated_chunk_is_ignored() -> None:
    """Otherwise each heartbeat during a transfer would start another one."""
    follower = server(CompactedLog(), commit=0)
    first, second = InstallSnapshot(2, 2, 1, 0, "a"), InstallSnapshot(2, 2, 1, 1, "b", done=True)

    late = RAFT.receive(follower, N2, second)
    step = RAFT.receive(follower, N2, first)

    assert late
    assert step
    assert late.effects == ()
    assert step.effects == (Send(N2, InstallSnapshotResponse(2, 2, 1)),)
    again = RAFT.receive(step.state, N2, first)
    assert again
    assert again.effects == ()


def test_an_interrupted_transfer_is_resumed() -> None:
    cluster = Cluster(Replicated(log=RAFT, service=Queue()))
    cluster.is_lost = lambda send: send.to == N3
    cluster.fire(N1, Timer.ELECTION)
    for command in "abcd":
        cluster.request(N1, command)
    cluster.fire(N1, SNAPSHOT)
    chunks = []

    def is_third(send: Send) -> bool:
        """Lose the third chunk when it is sent for the first time."""
        if not isinstance(send.message, InstallSnapshot) or send.message.number is None:
            return False
        chunks.append(send.message.number)
        return chunks == [0, 1, 2]

    cluster.is_lost = is_third
    cluster.fire(N1, Timer.HEARTBEAT)
    assert cluster.nodes[N3].machine == ()
    cluster.fire(N1, Timer.HEARTBEAT)

    assert chunks == [0, 1, 2, 2, 3]
    assert cluster.nodes[N3].machine == tuple("abcd")
    assert cluster.nodes[N3].applied == 5  # the first is a no-op
