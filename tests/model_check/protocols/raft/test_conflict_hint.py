"""Raft at bounds where a conflict hint skips entries.

That takes a leader elected with at least two entries. With no-ops and at most two entries, as in
most other searches, there is none: every hint is the rejected index.
"""

from typing import Any

import pytest

from paxiom.impl.raft import AppendEntries, Raft, Server
from paxiom.model_check.explore.engine import explore
from paxiom.model_check.protocols.parameters import LOW_CAPACITY
from support.models.fault_free import raft
from support.oracles.compare_explorers import both_hold

TWO_ENTRIES: dict[str, Any] = {"max_log": 2, "noop": False, "requests": 2, "network": LOW_CAPACITY}
SHORT_LOG: dict[str, Any] = {**TWO_ENTRIES, "nodes": 2, "terms": 3}
CONFLICTING_TERM: dict[str, Any] = {**TWO_ENTRIES, "nodes": 3, "terms": 3}


class SkipsNoMissingEntry(Raft):
    """Raises when a hint skips entries that the follower lacks."""

    def conflict_hint(self, server: Server, append: AppendEntries) -> int:
        hint = super().conflict_hint(server, append)
        assert not server.last_index < hint < append.prev_index
        return hint


class SkipsNoConflictingEntry(Raft):
    """Raises when a hint skips entries that the follower has."""

    def conflict_hint(self, server: Server, append: AppendEntries) -> int:
        hint = super().conflict_hint(server, append)
        assert not hint < append.prev_index <= server.last_index
        return hint


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("probe", "bounds"),
    [
        pytest.param(SkipsNoMissingEntry, SHORT_LOG, id="short log"),
        pytest.param(
            SkipsNoConflictingEntry, CONFLICTING_TERM, id="conflicting term", marks=pytest.mark.slow
        ),
    ],
)
def test_a_hint_skips_entries_within_the_bounds(probe: type[Raft], bounds: dict[str, Any]) -> None:
    violation = explore(raft(protocol=probe, **bounds)).violation

    assert violation is not None
    assert violation.name == "no handler raises"


@pytest.mark.thorough
def test_engine_and_reference_agree_with_a_short_log() -> None:
    both_hold(raft(**SHORT_LOG))
