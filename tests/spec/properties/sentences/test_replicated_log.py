"""Each property of a replicated log means what its docstring says, for all small logs and nodes.

The replicas are those of VR, which adds the least to ``LogReplica``.
"""

from collections.abc import Iterable
from functools import partial
from itertools import combinations
from types import SimpleNamespace
from typing import Any

import pytest

from paxiom.spec.properties import leases, replicated_log
from paxiom.spec.properties.replicated_log import (
    CommittedEntry,
    LogHistory,
    Misapplied,
    ReplyHistory,
)
from paxiom.spec.properties.vr import VrReplica
from paxiom.spec.property import Observations
from support.helpers.truth_tables import (
    BOOLEANS,
    assert_means,
    clusters,
    entry,
    instances,
    is_prefix,
    running,
    sequences,
    subsets,
)

LOGS = sequences("xy", 2)
COMMITS = instances(CommittedEntry, index=(1, 2), entry="xy", term=(1, 2))
HISTORIES = instances(LogHistory, committed=subsets(COMMITS, 2))
COMMITS_WITH_NO_OPS = instances(CommittedEntry, index=(1, 2), entry=("x", "y", None), term=(1, 2))
LONGER_HISTORIES = instances(
    LogHistory, proposed=subsets("xy"), committed=subsets(COMMITS_WITH_NO_OPS, 3)
)
LEADERS = instances(
    LogHistory, leaders=subsets((term, node) for term in (0, 1, 2) for node in "abc")
)


def replicas(**fields: Iterable[Any]) -> list[VrReplica]:
    return instances(partial(VrReplica, term=1, log=(), commit=0, applied=0, normal=0), **fields)


REPLICAS = replicas(term=(1, 2), log=LOGS, commit=(0, 1, 2), primary=BOOLEANS)
REPLICAS_OR_DOWN = [None, *REPLICAS]


def test_state_machine_safety_means_one_entry_at_each_index() -> None:
    def sentence(history: LogHistory) -> bool:
        pairs = combinations(history.committed, 2)
        return not any(
            one.index == other.index and one.entry != other.entry for one, other in pairs
        )

    assert_means(replicated_log.state_machine_safety, sentence, LONGER_HISTORIES)


def test_what_is_applied_must_be_requested_or_a_no_op() -> None:
    def sentence(history: LogHistory) -> bool:
        commands = [commit.entry for commit in history.committed if commit.entry is not None]
        return all(command in history.proposed for command in commands)

    assert_means(replicated_log.applied_was_requested, sentence, LONGER_HISTORIES)


def test_entries_are_applied_in_order_unless_one_was_misapplied() -> None:
    mistakes = instances(Misapplied, node="a", index=(0, 1, 3), expected=(2,))
    histories = instances(LogHistory, misapplied=[None, *mistakes], committed=subsets(COMMITS, 1))

    assert_means(
        replicated_log.applied_in_order,
        lambda history: history.misapplied not in mistakes,
        histories,
    )


def test_every_acknowledged_request_must_be_committed() -> None:
    def sentence(history: ReplyHistory) -> bool:
        executed = [commit.entry for commit in history.committed]
        return all(request in executed for request in history.acknowledged_early)

    histories = instances(
        ReplyHistory,
        proposed=subsets("xy"),
        committed=subsets(COMMITS, 2),
        acknowledged_early=subsets("xy"),
    )
    assert_means(replicated_log.acknowledged_was_committed, sentence, histories)


def test_the_history_keeps_each_applied_entry_with_its_earliest_term() -> None:
    for commits in sequences(COMMITS, 3):
        history = LogHistory()
        earliest: dict[tuple[int, object], int] = {}
        for commit in commits:
            history = history.apply(commit.index, commit.entry, commit.term)
            key = (commit.index, commit.entry)
            earliest[key] = min(commit.term, earliest.get(key, commit.term))

        assert history.committed == {CommittedEntry(*key, term) for key, term in earliest.items()}


def test_the_goals_are_reached_by_the_first_leader_and_the_first_commit() -> None:
    histories = LEADERS + LONGER_HISTORIES

    assert_means(replicated_log.some_leader, lambda history: len(history.leaders) > 0, histories)
    assert_means(replicated_log.some_commit, lambda history: len(history.committed) > 0, histories)


def test_election_safety_means_that_no_two_leaders_share_a_term() -> None:
    def sentence(history: LogHistory) -> bool:
        return all(term != other for (term, _), (other, _) in combinations(history.leaders, 2))

    assert_means(replicated_log.election_safety, sentence, LEADERS)


def test_a_node_that_stays_leader_of_its_term_only_appends() -> None:
    def sentence(before: VrReplica | None, after: VrReplica | None) -> bool:
        if before and after and before.primary and after.primary and before.term == after.term:
            return is_prefix(before.log, after.log)
        return True

    assert_means(replicated_log.leader_append_only, sentence, REPLICAS_OR_DOWN, REPLICAS_OR_DOWN)


def test_a_leader_has_every_entry_that_was_committed_in_an_earlier_term() -> None:
    def sentence(replica: VrReplica, history: LogHistory) -> bool:
        for commit in history.committed:
            is_later_leader = replica.primary and replica.term > commit.term
            if is_later_leader and entry(replica.log, commit.index) != commit.entry:
                return False
        return True

    nodes = replicas(term=(1, 2, 3), log=LOGS, commit=(0, 1), primary=BOOLEANS)
    assert_means(replicated_log.leader_completeness, sentence, nodes, HISTORIES)


@pytest.mark.parametrize(("size", "logs"), [(2, LOGS), (3, LOGS), (4, [(), ("x", "y")])])
def test_durability_means_that_only_a_minority_is_known_to_lack_an_entry(
    size: int, logs: list[tuple[str, ...]]
) -> None:
    def sentence(cluster: Observations, history: LogHistory) -> bool:
        for commit in history.committed:
            stored = [entry(node.log, commit.index) for node in running(cluster).values()]
            lacking = len(stored) - stored.count(commit.entry)
            if lacking >= size / 2:
                return False
        return True

    commits = [commit for commit in COMMITS if commit.term == 1]
    histories = instances(LogHistory, committed=subsets(commits, 2))
    assert_means(replicated_log.durability, sentence, clusters(replicas(log=logs), size), histories)


@pytest.mark.parametrize("field", ["term", "commit"])
def test_a_monotone_field_never_decreases_while_the_node_runs(field: str) -> None:
    def sentence(before: VrReplica | None, after: VrReplica | None) -> bool:
        return not (before and after and getattr(after, field) < getattr(before, field))

    nodes = [None, *replicas(term=(0, 1, 2), commit=(0, 1, 2), applied=(0, 1), primary=BOOLEANS)]
    assert_means(getattr(replicated_log, f"monotone_{field}"), sentence, nodes, nodes)


def test_a_running_node_changes_no_entry_up_to_its_commit_index() -> None:
    def sentence(before: VrReplica | None, after: VrReplica | None) -> bool:
        if before is None or after is None:
            return True
        indexes = range(1, before.commit + 1)
        return all(entry(before.log, index) == entry(after.log, index) for index in indexes)

    assert_means(
        replicated_log.stable_committed_prefix, sentence, REPLICAS_OR_DOWN, REPLICAS_OR_DOWN
    )


def test_a_node_applies_only_committed_entries_and_commits_only_stored_ones() -> None:
    def sentence(replica: VrReplica) -> bool:
        return not (replica.applied > replica.commit or replica.commit > len(replica.log))

    nodes = replicas(log=LOGS, commit=range(4), applied=range(4), primary=BOOLEANS)
    assert_means(replicated_log.commit_within_log, sentence, nodes)


def test_a_log_contradicts_no_committed_entry_up_to_its_commit_index() -> None:
    def sentence(replica: VrReplica, history: LogHistory) -> bool:
        for commit in history.committed:
            stored = entry(replica.log, commit.index)  # commit_within_log rejects a missing one
            if commit.index <= replica.commit and stored not in (None, commit.entry):
                return False
        return True

    assert_means(replicated_log.sound_commit_index, sentence, REPLICAS, HISTORIES)


def has_terminated(cluster: Observations, broken: tuple[str, ...]) -> bool:
    """Whether a stable leader has its log applied, or no connected majority runs."""
    up = running(cluster)
    majority = len(cluster) // 2 + 1
    cut = set(map(frozenset, broken))
    for name, leader in up.items():
        reached = [node for other, node in up.items() if {name, other} not in cut]
        in_term = [node for node in reached if node.term == leader.term]
        is_stable = leader.primary and len(in_term) >= majority
        is_applied = all(node.applied == len(leader.log) for node in reached)
        if is_stable and leader.commit == len(leader.log) and is_applied:
            return True
    majorities = combinations(up, majority)
    return all(any(link.issubset(group) for link in cut) for group in majorities)


@pytest.mark.parametrize("broken", [(), ("ab",), ("ca",), ("ab", "bc")], ids=str)
def test_termination_means_that_a_connected_majority_has_a_leader_whose_log_is_applied(
    broken: tuple[str, ...],
) -> None:
    nodes = replicas(term=(1, 2), log=[("x",)], commit=(0, 1), applied=(0, 1), primary=BOOLEANS)
    sentence = partial(has_terminated, broken=broken)

    assert_means(replicated_log.termination, sentence, clusters(nodes, 3, broken))


def test_termination_compares_each_node_with_the_length_of_the_leaders_log() -> None:
    nodes = replicas(log=sequences("x", 2), commit=range(3), applied=range(3), primary=BOOLEANS)

    assert_means(replicated_log.termination, partial(has_terminated, broken=()), clusters(nodes, 2))


@pytest.mark.parametrize("broken", [(), ("cd",), ("ab", "ac")], ids=str)
def test_termination_takes_half_of_four_nodes_for_no_quorum(broken: tuple[str, ...]) -> None:
    nodes = replicas(term=(1, 2), primary=BOOLEANS)
    sentence = partial(has_terminated, broken=broken)

    assert_means(replicated_log.termination, sentence, clusters(nodes, 4, broken))


@pytest.mark.parametrize("size", [2, 3])
def test_no_node_starts_a_term_while_a_majority_follows_the_latest_leader(size: int) -> None:
    def sentence(before: Observations, after: Observations) -> bool:
        nodes = running(before).values()
        for leader in nodes:
            is_latest = all(node.term <= leader.term for node in nodes)
            followers = [node for node in nodes if node.term == leader.term]
            if leader.primary and is_latest and len(followers) > size / 2:
                return not any(node.term > leader.term for node in running(after).values())
        return True

    earlier = clusters(replicas(term=(1, 2), primary=BOOLEANS), size)
    later = clusters(replicas(term=(1, 2, 3)), size)
    assert_means(replicated_log.no_leader_is_disrupted, sentence, earlier, later)


@pytest.mark.parametrize("size", [2, 3, 4])
def test_only_a_minority_may_be_known_to_lag_two_terms_behind(size: int) -> None:
    def sentence(cluster: Observations) -> bool:
        terms = [node.term for node in running(cluster).values()]
        lagging = [term for term in terms if max(terms) - term > 1]
        return len(lagging) < size / 2

    assert_means(replicated_log.bounded_term_gap, sentence, clusters(replicas(term=range(4)), size))


def test_a_leader_exists_if_any_running_node_leads() -> None:
    def sentence(cluster: Observations) -> bool:
        return True in [node.primary for node in running(cluster).values()]

    nodes = replicas(term=(0, 1), primary=BOOLEANS)
    assert_means(replicated_log.leader_exists, sentence, clusters(nodes, 3))


def test_no_node_leads_a_later_term_than_the_holder_of_a_lease() -> None:
    def sentence(holder: SimpleNamespace, other: SimpleNamespace) -> bool:
        if holder.holds_lease and other.leads:
            return bool(other.term <= holder.term)
        return True

    nodes = instances(SimpleNamespace, holds_lease=BOOLEANS, leads=BOOLEANS, term=(1, 2, 3))
    assert_means(leases.no_election_during_lease, sentence, nodes, nodes)
