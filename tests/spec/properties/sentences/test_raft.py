"""Each property of Raft means what its docstring says, for all small logs and nodes."""

from collections.abc import Callable, Iterable
from functools import partial
from itertools import combinations, product
from typing import Any

import pytest

from paxiom.spec.properties import raft, raft_members, raft_partition, raft_quorums, raft_witnesses
from paxiom.spec.properties.raft import (
    Entry,
    PeerProgress,
    RaftMachine,
    RaftReplica,
    ReplicaWithVoters,
    Transferring,
)
from paxiom.spec.properties.raft_members import ConfigEntry, MemberMachine
from paxiom.spec.properties.raft_recovery import (
    Survivor,
    survivor_can_elect_itself,
    survivor_keeps_its_log,
)
from paxiom.spec.properties.raft_witnesses import Witness
from paxiom.spec.properties.replicated_log import CommittedEntry, LogHistory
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

ENTRIES = instances(Entry, term=(1, 2), command="xy")
OLD = Entry(1, "x")
NEW = Entry(2, "y")
LOGS = sequences([OLD, NEW], 2)
ROLES: list[frozenset[PeerProgress] | None] = [None, frozenset()]  # a follower and a leader
COMMITS = [CommittedEntry(1, OLD, 1), CommittedEntry(1, NEW, 2), CommittedEntry(2, NEW, 2)]
HISTORIES = instances(LogHistory, committed=subsets(COMMITS, 2))
# Of these logs, each is more up to date than those before it (section 5.4.1 of the paper).
RANKED_LOGS = [(), (OLD,), (OLD, OLD), (NEW,), (OLD, NEW)]


def replicas(kind: Callable[..., Any] = RaftReplica, **fields: Iterable[Any]) -> list[Any]:
    return instances(partial(kind, term=1, log=(), commit=0, applied=0), **fields)


def leaders_progress(**fields: Iterable[int]) -> list[frozenset[PeerProgress]]:
    """List what a leader may know about the peers b and c, or about only one of them."""
    peers = subsets(instances(PeerProgress, node="bc", **fields), 2)
    return [chosen for chosen in peers if len({peer.node for peer in chosen}) == len(chosen)]


def is_majority(nodes: Iterable[object], voters: Iterable[object]) -> bool:
    return len(set(voters).intersection(nodes)) > len(set(voters).difference(nodes))


DATA_NODES = replicas(log=RANKED_LOGS)
WITNESSES = replicas(Witness, last=[(1, 1), (1, 2), (2, 1)])


def test_log_matching_means_that_an_equal_term_implies_equal_entries_up_to_there() -> None:
    def sentence(one: RaftReplica, other: RaftReplica) -> bool:
        pairs = list(zip(one.log, other.log, strict=False))
        for position, (mine, theirs) in enumerate(pairs):
            if mine.term == theirs.term and any(x != y for x, y in pairs[: position + 1]):
                return False
        return True

    long_logs = replicas(log=sequences(ENTRIES, 3))
    all_roles = replicas(term=(1, 2), log=LOGS, commit=(0, 1), progress=ROLES)
    assert_means(raft.log_matching, sentence, long_logs, long_logs)
    assert_means(raft.log_matching, sentence, all_roles, all_roles)


def test_log_validity_means_that_every_applied_command_was_requested() -> None:
    def sentence(history: Any) -> bool:
        commands = [commit.entry.command for commit in history.committed]
        return all(command is None or command in history.proposed for command in commands)

    commits = instances(CommittedEntry, index=(1, 2), entry=[*ENTRIES, Entry(1)], term=(2,))
    histories = instances(LogHistory, proposed=subsets("xy"), committed=subsets(commits, 3))
    assert_means(raft.log_validity, sentence, histories)


def test_no_match_index_decreases_within_a_term() -> None:
    def sentence(before: RaftReplica | None, after: RaftReplica | None) -> bool:
        if before and after and before.progress and after.progress and before.term == after.term:
            pairs = product(before.progress, after.progress)
            return not any(old.node == new.node and new.match < old.match for old, new in pairs)
        return True

    progress = [None, *leaders_progress(next=(3,), match=(0, 1, 2))]
    nodes = [None, *replicas(term=(1, 2), progress=progress)]
    assert_means(raft.monotone_match, sentence, nodes, nodes)


def test_the_terms_of_a_log_are_sorted() -> None:
    def sentence(replica: RaftReplica) -> bool:
        terms = [stored.term for stored in replica.log]
        return terms == sorted(terms)

    assert_means(raft.monotone_log_terms, sentence, replicas(log=sequences(ENTRIES, 4)))


def test_every_next_index_exceeds_its_match_index() -> None:
    def sentence(replica: RaftReplica) -> bool:
        if replica.progress is None:
            return True
        return not any(peer.next <= peer.match for peer in replica.progress)

    nodes = replicas(progress=[None, *leaders_progress(next=range(3), match=range(3))])
    assert_means(raft.next_above_match, sentence, nodes)


def test_a_leader_advances_its_commit_index_only_to_an_entry_of_its_term() -> None:
    def sentence(before: RaftReplica | None, after: RaftReplica | None) -> bool:
        if before and after and after.progress is not None and after.commit > before.commit:
            last = entry(after.log, after.commit)
            return last is not None and last.term == after.term
        return True

    nodes = [None, *replicas(term=(1, 2), log=LOGS, commit=range(3), progress=ROLES)]
    assert_means(raft.commits_in_own_term, sentence, nodes, nodes)


def test_no_node_of_any_role_may_be_retired() -> None:
    nodes = replicas(retired=BOOLEANS, progress=ROLES, log=LOGS)

    assert_means(raft.no_node_is_retired, lambda node: node.retired is False, nodes)


def test_a_transferee_in_the_leaders_term_has_its_whole_log() -> None:
    def sentence(leader: Transferring, other: Transferring) -> bool:
        if leader.transferee == other.name and leader.term == other.term:
            return is_prefix(leader.log, other.log)
        return True

    leaders = replicas(Transferring, name="a", term=(1, 2), log=LOGS, transferee=(None, "b", "c"))
    others = replicas(Transferring, name="bc", term=(1, 2), log=LOGS, transferee=(None, "a"))
    assert_means(raft.transferee_has_the_log, sentence, leaders, others)


def test_a_transfer_ends_only_with_a_new_term() -> None:
    def sentence(before: Transferring | None, after: Transferring | None) -> bool:
        if before and after and before.leaving and not after.leaving:
            return after.term > before.term
        return True

    nodes = [None, *replicas(Transferring, term=(1, 2), leaving=BOOLEANS, progress=ROLES)]
    assert_means(raft.transfer_completes, sentence, nodes, nodes)


def test_a_state_machine_holds_exactly_the_applied_entries() -> None:
    def sentence(node: RaftMachine) -> bool:
        count = min(node.applied, len(node.log))  # commit_within_log rejects a larger index
        return len(node.machine) == count and is_prefix(node.machine, node.log)

    nodes = replicas(RaftMachine, log=LOGS, machine=LOGS, commit=range(3), applied=range(3))
    assert_means(raft.state_machine_matches_log, sentence, nodes)


# --- quorums and witnesses ---------------------------------------------------------------------


def recency(node: RaftReplica) -> tuple[int, int]:
    """Return the term and the index of a node's last entry."""
    if isinstance(node, Witness):
        return node.last
    if not node.log:
        return 0, 0
    return node.log[-1].term, len(node.log)


def elects_a_data_node(survivors: list[RaftReplica], size: int) -> bool:
    for candidate in survivors:
        votes = [voter for voter in survivors if recency(voter) <= recency(candidate)]
        if not isinstance(candidate, Witness) and len(votes) > size / 2:
            return True
    return False


@pytest.mark.parametrize("size", [2, 3])
def test_every_running_majority_can_elect_a_server_that_may_campaign(size: int) -> None:
    def sentence(cluster: Observations) -> bool:
        quorums = combinations(running(cluster).values(), size // 2 + 1)
        return all(elects_a_data_node(list(quorum), size) for quorum in quorums)

    assert_means(raft.some_server_is_electable, sentence, clusters(DATA_NODES + WITNESSES, size))


@pytest.mark.parametrize("size", [2, 3])
def test_a_whole_cluster_with_witnesses_can_elect_a_data_node(size: int) -> None:
    def sentence(cluster: Observations) -> bool:
        up = list(running(cluster).values())
        return len(up) < size or elects_a_data_node(up, size)

    nodes = DATA_NODES + WITNESSES
    assert_means(raft_witnesses.some_server_is_electable, sentence, clusters(nodes, size))


@pytest.mark.parametrize(
    ("prop", "quorums"),
    [
        (raft_witnesses.durability, ("ab", "ac", "bc")),
        (raft_quorums.durability_on("abc", [frozenset("a"), frozenset("bc")]), ("a", "bc")),
    ],
    ids=["majorities", "declared quorums"],
)
def test_durability_means_a_quorum_without_a_data_node_that_lacks_the_entry(
    prop: Any, quorums: tuple[str, ...]
) -> None:
    def sentence(cluster: Observations, history: LogHistory) -> bool:
        for commit in history.committed:
            lacking = {
                name
                for name, node in running(cluster).items()
                if not isinstance(node, Witness) and entry(node.log, commit.index) != commit.entry
            }
            if all(lacking.intersection(quorum) for quorum in quorums):
                return False
        return True

    assert_means(prop, sentence, clusters(DATA_NODES + WITNESSES[:1], 3), HISTORIES)


# --- membership --------------------------------------------------------------------------------

CONFIGURATIONS = [(frozenset("ab"),), (frozenset("bc"),), (frozenset("abc"), frozenset("c"))]
CHANGES = [ConfigEntry(1, voters=voters) for voters in CONFIGURATIONS]
Member = partial(MemberMachine, node="a", first=frozenset("abc"))


def latest_voters(node: MemberMachine) -> raft_members.Voters:
    for stored in reversed(node.log):
        if isinstance(stored, ConfigEntry):
            return stored.voters
    return (node.first,)


def test_no_node_that_lacks_a_committed_entry_has_a_majority_of_its_voters() -> None:
    def sentence(cluster: Observations, history: LogHistory) -> bool:
        up = running(cluster)
        for candidate, commit in product(up.values(), history.committed):
            votes = [name for name, voter in up.items() if recency(voter) <= recency(candidate)]
            lacks_it = entry(candidate.log, commit.index) != commit.entry
            if lacks_it and is_majority(votes, candidate.voters):
                return False
        return True

    voters = [frozenset("abc"), frozenset("ab")]
    nodes = replicas(ReplicaWithVoters, log=RANKED_LOGS[2:], voters=voters)
    assert_means(raft_members.electable_nodes_are_complete, sentence, clusters(nodes, 3), HISTORIES)


def test_a_node_uses_the_last_configuration_in_its_log_whether_committed_or_not() -> None:
    nodes = replicas(
        Member,
        log=sequences([OLD, *CHANGES], 3),
        commit=(0, 1),
        voters_in_use=[(frozenset("abc"),), *CONFIGURATIONS],
    )

    assert_means(
        raft_members.uses_latest_configuration,
        lambda node: node.voters_in_use == latest_voters(node),
        nodes,
    )


def test_each_newly_served_read_is_confirmed_by_a_majority_of_each_set_of_voters() -> None:
    def sentence(before: MemberMachine | None, after: MemberMachine | None) -> bool:
        if before is None or after is None:
            return True
        for number, voters in product(after.served, latest_voters(after)):
            peers = [peer for peer, last_round in after.confirmed if number <= last_round]
            if number not in before.served and not is_majority(["a", *peers], voters):
                return False
        return True

    rounds = subsets((1, 2))
    confirmations = [
        frozenset(zip("bc", last, strict=True)) for last in product(range(3), repeat=2)
    ]
    earlier = [None, *replicas(Member, served=rounds)]
    later = replicas(Member, log=sequences(CHANGES, 1), served=rounds, confirmed=confirmations)
    assert_means(raft_members.reads_are_confirmed, sentence, earlier, [None, *later])


def test_a_node_holds_no_lease_after_its_voters_change() -> None:
    def sentence(before: MemberMachine | None, after: MemberMachine | None) -> bool:
        if before and after and latest_voters(before) != latest_voters(after):
            return not after.holds_lease
        return True

    nodes = [None, *replicas(Member, log=sequences([OLD, *CHANGES], 2), holds_lease=BOOLEANS)]
    assert_means(raft_members.lease_ends_with_configuration, sentence, nodes, nodes)


@pytest.mark.parametrize("change", CHANGES, ids=str)
def test_no_server_starts_a_term_while_the_latest_leader_has_its_voters(change: Entry) -> None:
    def sentence(before: Observations, after: Observations) -> bool:
        up = running(before)
        for leader in up.values():
            is_latest = all(node.term <= leader.term for node in up.values())
            followers = [name for name, node in up.items() if node.term == leader.term]
            has_quorum = all(is_majority(followers, voters) for voters in latest_voters(leader))
            if leader.progress is not None and is_latest and has_quorum:
                return not any(node.term > leader.term for node in running(after).values())
        return True

    choices = [
        [None, *replicas(Member, node=name, term=(1, 2), progress=ROLES, log=[(change,)])]
        for name in "abc"
    ]
    later = clusters(replicas(term=(2, 3)), 3)
    assert_means(raft_members.no_disruptive_server, sentence, product(*choices), later)


# --- partitions and recovery -------------------------------------------------------------------


def test_two_nodes_agree_on_every_index_that_both_have_committed() -> None:
    def sentence(one: RaftReplica, other: RaftReplica) -> bool:
        indexes = [index for index in (1, 2) if index <= one.commit and index <= other.commit]
        return all(entry(one.log, index) == entry(other.log, index) for index in indexes)

    nodes = replicas(term=(1, 2), log=LOGS, commit=range(3))
    assert_means(raft_partition.commits_agree, sentence, nodes, nodes)


def test_the_goals_of_a_partition_count_the_leaders_and_compare_the_commits() -> None:
    def leaders(cluster: Observations) -> int:
        return len([node for node in running(cluster).values() if node.progress is not None])

    def has_one_history(cluster: Observations) -> bool:
        prefixes = [node.log[: node.commit] for node in running(cluster).values()]
        is_shared = all(len(prefix) > 0 and prefix == prefixes[0] for prefix in prefixes)
        return leaders(cluster) == 1 and is_shared

    cases = clusters(replicas(log=[(OLD, NEW), (OLD, OLD)], commit=range(3), progress=ROLES), 3)
    assert_means(raft_partition.two_leaders, lambda cluster: leaders(cluster) >= 2, cases)
    assert_means(raft_partition.one_history, has_one_history, cases)


def test_a_survivor_keeps_its_whole_log_whether_committed_or_not() -> None:
    nodes = replicas(Survivor, log=LOGS, log_at_loss=LOGS, commit=range(3))

    assert_means(survivor_keeps_its_log, lambda node: is_prefix(node.log_at_loss, node.log), nodes)


def test_a_survivor_is_the_only_voter_and_campaigns() -> None:
    def sentence(node: Survivor) -> bool:
        return node.campaigns and list(map(list, node.voters_in_use)) == [[node.node]]

    voters = sequences(subsets("ab"), 2)
    nodes = replicas(Survivor, node="ab", campaigns=BOOLEANS, voters_in_use=voters)
    assert_means(survivor_can_elect_itself, sentence, nodes)
