"""The journal recovers the last record, whatever happened to the tail of its file."""

from collections.abc import Hashable
from dataclasses import dataclass, field, replace
from errno import ENOSPC
from itertools import product
from random import Random
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from paxiom.impl.names import NodeId
from paxiom.impl.raft import Entry, Server, Stable
from paxiom.impl.requests import Client, Request
from paxiom.impl.runtime.disk.journal import DamagedJournalError, Journal
from paxiom.impl.runtime.encoding.codec import Codec
from paxiom.impl.runtime.encoding.differences import Difference, difference, patch
from paxiom.impl.runtime.ports import Done

codec = Codec(Server, Difference)


@dataclass
class Memory:
    """A disk whose writes complete immediately; ``sizes`` holds the end offset of each."""

    content: bytes = b""
    sizes: list[int] = field(default_factory=list)

    def read(self) -> bytes:
        return self.content

    def has_space(self) -> bool:
        return True

    def append(self, content: bytes, done: Done) -> None:
        self.replace(self.content + content, done)

    def replace(self, content: bytes, done: Done) -> None:
        self.content = content
        self.sizes.append(len(content))
        done(None)


def journal(disk: Memory) -> Journal:
    return Journal(disk, codec, Random(1))  # noqa: S311 - it shall not be random


def ignore(_: OSError | None) -> None:
    """Ignore the completion of a write."""


entries = st.lists(st.builds(Entry, st.integers(1, 3), st.binary(max_size=9)), max_size=4)
records = st.builds(
    Stable,
    st.integers(0, 3),
    st.none() | st.builds(NodeId, st.sampled_from("ab")),
    entries.map(tuple),
)


@given(st.lists(records, min_size=1, max_size=6), st.integers(0, 200), st.integers(0, 99))
def test_the_file_may_be_truncated_anywhere(written: list[Stable], limit: int, cut: int) -> None:
    """A crash during the last write leaves the previous record, and the journal continues."""
    with pytest.MonkeyPatch.context() as patched:
        patched.setattr(Journal, "min_size", limit)
        disk = Memory()
        first, before = journal(disk), b""
        for record in written:
            before = disk.content
            first.write(record, ignore)
    assert journal(disk).record == written[-1]
    if disk.content.startswith(before) and before:  # and not replaced, which is atomic
        disk.content = disk.content[: len(before) + cut]
        is_whole = len(disk.content) == disk.sizes[-1]
        again = journal(disk)
        assert again.record == written[-1 if is_whole else -2]
        again.write(written[0], ignore)
        assert journal(disk).record == written[0]


def test_a_bit_flip_anywhere_is_corruption_not_a_torn_write() -> None:
    disk = Memory()
    own = journal(disk)
    assert own.is_new
    for term in range(3):
        own.write(Stable(term), ignore)
    whole = disk.content
    for at, bit in product(range(len(whole)), range(8)):
        disk.content = whole[:at] + bytes([whole[at] ^ 1 << bit]) + whole[at + 1 :]
        with pytest.raises(DamagedJournalError):
            journal(disk)


def test_a_zeroed_or_missing_entry_is_corruption() -> None:
    disk = Memory()
    own = journal(disk)
    for term in range(3):
        own.write(Stable(term), ignore)
    whole, (first, second, end) = disk.content, disk.sizes
    for disk.content in (whole[:second] + bytes(end - second), whole[:first] + whole[second:]):
        with pytest.raises(DamagedJournalError):
            journal(disk)


def test_a_torn_write_is_logged(caplog: pytest.LogCaptureFixture) -> None:
    disk = Memory()
    own = journal(disk)
    own.write(Stable(1), ignore)
    own.write(Stable(2), ignore)
    disk.content = disk.content[: disk.sizes[0] + 5]
    assert (journal(disk).record, journal(disk).sequence) == (Stable(1), 1)
    assert "dropping a 5-byte torn write" in caplog.text


def test_clients_cannot_write_entries() -> None:
    """A torn entry is still detected if a command inside it looks like an entry."""
    disk = Memory()
    own = journal(disk)
    own.write(Stable(1), ignore)
    trick = own.entry(Stable(9))
    own.write(Stable(1, None, (Entry(1, trick + trick),)), ignore)
    disk.content = disk.content[:-1]
    assert journal(disk).record == Stable(1)


def test_a_failed_write_changes_nothing(monkeypatch: pytest.MonkeyPatch) -> None:
    disk = Memory()
    own = journal(disk)
    own.write(Stable(1), ignore)
    errors: list[OSError | None] = []
    full = OSError(ENOSPC, "full")
    with monkeypatch.context() as patched:
        patched.setattr(disk, "append", lambda _, done: done(full))
        own.write(Stable(2), errors.append)
    assert errors == [full]
    assert own.record == Stable(1)
    own.write(Stable(3, None, (Entry(3),)), errors.append)
    assert journal(disk).record == Stable(3, None, (Entry(3),))


values: st.SearchStrategy[Any] = st.recursive(
    st.integers(0, 2) | st.text("ab", max_size=1),
    lambda inner: (
        st.lists(inner).map(tuple) | st.frozensets(inner) | st.builds(Entry, inner, inner)
    ),
    max_leaves=9,
)


@pytest.mark.thorough
@given(values, values)
def test_applying_a_delta_gives_the_new_value(old: Hashable, new: Hashable) -> None:
    assert patch(old, difference(old, new)) == new


def test_appending_to_a_log_is_a_small_delta() -> None:
    log = tuple(Entry(1, number) for number in range(1000))
    old = Stable(1, None, log)
    new = replace(old, log=(*log, Entry(2)))
    assert len(codec.encode(difference(old, new))) < 50


def test_equal_values_of_a_service_are_not_conflated() -> None:
    old = Entry(1, Request(Client("c"), 1, (1, frozenset({1}))))
    new = Entry(2, Request(Client("c"), 1, (True, frozenset({1.0}), 3)))
    assert repr(patch(old, difference(old, new))) == repr(new)
