"""The properties of Multi-Paxos, VR, Zab, PBFT and services mean what their docstrings say."""

from collections.abc import Iterable
from functools import partial
from itertools import combinations, product
from typing import Any

from paxiom.spec.properties import multi_paxos, pbft, services, vr, zab
from paxiom.spec.properties.multi_paxos import Commands, Leadership, MultiPaxosReplica
from paxiom.spec.properties.replicated_log import CommittedEntry, LogHistory
from paxiom.spec.properties.services import Sent, ServiceReplica
from paxiom.spec.properties.vr import VrReplica
from paxiom.spec.properties.zab import Transaction, ZabReplica
from support.helpers.truth_tables import (
    BOOLEANS,
    assert_means,
    entry,
    instances,
    is_prefix,
    sequences,
    subsets,
)

# --- Multi-Paxos -------------------------------------------------------------------------------

# In each of two slots there is nothing, a command or a no-op.
SLOTS: list[Commands] = [
    chosen
    for chosen in subsets(product((1, 2), ("x", None)))
    if len({slot for slot, _ in chosen}) == len(chosen)
]


def paxos_replicas(**fields: Iterable[Any]) -> list[MultiPaxosReplica]:
    blank = partial(MultiPaxosReplica, promised=None, decided=frozenset(), applied=0)
    return instances(blank, **fields)


def test_no_two_nodes_learn_different_commands_in_a_slot() -> None:
    def sentence(one: MultiPaxosReplica, other: MultiPaxosReplica) -> bool:
        for (slot, command), (other_slot, other_command) in product(one.decided, other.decided):
            if slot == other_slot and command != other_command:
                return False
        return True

    nodes = paxos_replicas(decided=SLOTS, applied=range(3))
    assert_means(multi_paxos.agreement_in_a_slot, sentence, nodes, nodes)


def test_every_slot_up_to_the_applied_one_is_decided() -> None:
    def sentence(node: MultiPaxosReplica) -> bool:
        return all(slot in dict(node.decided) for slot in (1, 2, 3) if slot <= node.applied)

    nodes = paxos_replicas(decided=SLOTS, applied=range(4))
    assert_means(multi_paxos.applied_without_gaps, sentence, nodes)


def test_a_leader_has_a_proposal_or_a_decision_in_every_slot_before_its_next() -> None:
    def sentence(node: MultiPaxosReplica) -> bool:
        if node.leading is None:
            return True
        filled = dict(node.decided | node.leading.open)
        return all(slot in filled for slot in (1, 2, 3) if slot < node.leading.next)

    leaderships = instances(Leadership, round=(1,), proposer="a", next=range(1, 5), open=SLOTS)
    nodes = paxos_replicas(decided=SLOTS, leading=[None, *leaderships])
    assert_means(multi_paxos.leader_leaves_no_gap, sentence, nodes)


def test_a_leader_has_each_command_that_was_applied_in_its_ballot_or_a_lower_one() -> None:
    def sentence(node: MultiPaxosReplica, history: Any) -> bool:
        if node.leading is None:
            return True
        for commit in history.committed:
            proposers = [name for number, name in history.leaders if number == commit.term]
            ballot = (commit.term, max(proposers, default=""))
            command = (commit.index, commit.entry)
            is_known = command in node.decided or command in node.leading.open
            if ballot <= (node.leading.round, node.leading.proposer) and not is_known:
                return False
        return True

    commands = subsets([(1, "x"), (2, None)], 1)
    leaderships = instances(Leadership, round=(1, 2), proposer="ab", next=(3,), open=commands)
    nodes = paxos_replicas(decided=commands, leading=[None, *leaderships])
    commits = instances(CommittedEntry, index=(1,), entry=("x", None), term=(1, 2))
    commits.append(CommittedEntry(2, None, 1))
    leaders = subsets(product((1, 2), "ab"))
    histories = instances(LogHistory, leaders=leaders, committed=subsets(commits, 2))
    assert_means(multi_paxos.leader_has_applied_commands, sentence, nodes, histories)


def test_a_running_acceptor_neither_lowers_nor_forgets_its_promise() -> None:
    ascending = [None, 0, 1, 2]

    def sentence(before: MultiPaxosReplica | None, after: MultiPaxosReplica | None) -> bool:
        if before is None or after is None:
            return True
        return ascending.index(before.promised) <= ascending.index(after.promised)

    nodes = [None, *paxos_replicas(promised=ascending)]
    assert_means(multi_paxos.monotone_promise, sentence, nodes, nodes)


def test_a_running_node_keeps_its_decisions_and_its_applied_slot() -> None:
    def sentence(before: MultiPaxosReplica | None, after: MultiPaxosReplica | None) -> bool:
        if before is None or after is None:
            return True
        forgotten = before.decided - after.decided
        return not (forgotten or after.applied < before.applied)

    nodes = [None, *paxos_replicas(decided=SLOTS, applied=range(3))]
    assert_means(multi_paxos.stable_decisions, sentence, nodes, nodes)


# --- Viewstamped Replication -------------------------------------------------------------------

VR_REPLICAS = instances(
    partial(VrReplica, commit=0, applied=0),
    term=(1, 2),
    log=sequences("xy", 2),
    normal=(0, 1),
    primary=BOOLEANS,
    recovering=BOOLEANS,
)
VR_COMMITS = instances(CommittedEntry, index=(1, 2), entry="xy", term=(0, 1))
VR_HISTORIES = instances(LogHistory, committed=subsets(VR_COMMITS, 2))


def test_of_two_logs_from_the_same_normal_view_one_is_a_prefix_of_the_other() -> None:
    def sentence(one: VrReplica, other: VrReplica) -> bool:
        if one.normal == other.normal:
            return is_prefix(one.log, other.log) or is_prefix(other.log, one.log)
        return True

    assert_means(vr.one_log_in_a_view, sentence, VR_REPLICAS, VR_REPLICAS)


def test_no_request_is_executed_at_two_indexes() -> None:
    def sentence(history: LogHistory) -> bool:
        pairs = combinations(history.committed, 2)
        return not any(
            one.entry == other.entry and one.index != other.index for one, other in pairs
        )

    histories = []
    for commits in sequences(VR_COMMITS, 3):
        history = LogHistory()
        for commit in commits:
            history = history.apply(commit.index, commit.entry, commit.term)
        histories.append(history)
    assert_means(vr.executed_once, sentence, histories)


def test_recovery_is_complete_if_the_replica_is_not_recovering() -> None:
    assert_means(vr.recovery_completes, lambda node: node.recovering is False, VR_REPLICAS)


def test_the_goals_of_vr_need_a_commit_and_a_later_view() -> None:
    def is_applied_late(history: LogHistory) -> bool:
        return bool({commit.term for commit in history.committed} - {0})

    def inherits(node: VrReplica, history: LogHistory) -> bool:
        for commit in history.committed:
            has_it = entry(node.log, commit.index) == commit.entry
            if node.primary and has_it and commit.term < node.term:
                return True
        return False

    assert_means(vr.a_commit_in_a_later_view, is_applied_late, VR_HISTORIES)
    assert_means(vr.a_primary_inherits_a_commit, inherits, VR_REPLICAS, VR_HISTORIES)


# --- Zab ---------------------------------------------------------------------------------------

TRANSACTIONS = instances(Transaction, epoch=(1, 2), counter=(1, 2), command="x")


def zab_replicas(**fields: Iterable[Any]) -> list[ZabReplica]:
    return instances(partial(ZabReplica, term=1, log=(), commit=0, applied=0, promised=0), **fields)


DELIVERING = zab_replicas(log=sequences(TRANSACTIONS, 3), applied=range(4))


def test_a_delivered_transaction_was_requested_and_its_epoch_had_a_leader() -> None:
    def sentence(history: Any) -> bool:
        for commit in history.committed:
            has_leader = (commit.entry.epoch, "a") in history.leaders
            if not has_leader or commit.entry.command not in history.proposed:
                return False
        return True

    transactions = instances(Transaction, epoch=(1, 2), counter=(1,), command="xy")
    commits = instances(CommittedEntry, index=(1,), entry=transactions, term=(1, 2))
    histories = instances(
        LogHistory,
        leaders=subsets([(1, "a"), (2, "a")]),
        proposed=subsets("xy"),
        committed=subsets(commits, 2),
    )
    assert_means(zab.integrity, sentence, histories)


def test_each_delivered_transaction_is_the_next_one_of_its_primary() -> None:
    def sentence(node: ZabReplica) -> bool:
        epochs: list[int] = []
        for transaction in node.log[: node.applied]:
            epochs.append(transaction.epoch)
            if transaction.counter != epochs.count(transaction.epoch):
                return False
        return True

    assert_means(zab.local_primary_order, sentence, DELIVERING)


def test_no_transaction_is_delivered_before_one_of_an_earlier_primary() -> None:
    def sentence(node: ZabReplica) -> bool:
        pairs = combinations(node.log[: node.applied], 2)
        return not any(first.epoch > second.epoch for first, second in pairs)

    assert_means(zab.global_primary_order, sentence, DELIVERING)


def test_a_primary_that_broadcasts_has_delivered_all_that_came_before_its_epoch() -> None:
    def sentence(node: ZabReplica, history: Any) -> bool:
        epochs = [transaction.epoch for transaction in node.log]
        if not node.primary or node.term not in epochs:
            return True
        inherited = node.log[: epochs.index(node.term)]
        for commit in history.committed:
            if commit.entry.epoch < node.term and entry(inherited, commit.index) != commit.entry:
                return False
        # The docstring omits this clause, but the explanation of a violation names it.
        return node.applied >= len(inherited)

    transactions = TRANSACTIONS[:3]
    logs = sequences(transactions, 3)
    nodes = zab_replicas(term=(2,), log=logs, applied=range(3), primary=BOOLEANS)
    commits = instances(CommittedEntry, index=(1, 2), entry=transactions, term=(2,))
    histories = instances(LogHistory, committed=subsets(commits, 2))
    assert_means(zab.primary_integrity, sentence, nodes, histories)


def test_an_equal_zxid_implies_equal_histories_up_to_there() -> None:
    def sentence(one: ZabReplica, other: ZabReplica) -> bool:
        pairs = list(zip(one.log, other.log, strict=False))
        for position, (mine, theirs) in enumerate(pairs):
            has_same_zxid = mine.epoch == theirs.epoch and mine.counter == theirs.counter
            if has_same_zxid and any(x != y for x, y in pairs[: position + 1]):
                return False
        return True

    nodes = zab_replicas(log=sequences([*TRANSACTIONS[:3], Transaction(1, 1, "y")], 3))
    assert_means(zab.one_history_for_a_zxid, sentence, nodes, nodes)


def test_a_promised_epoch_covers_the_current_one_and_never_decreases() -> None:
    def keeps_its_promise(before: ZabReplica | None, after: ZabReplica | None) -> bool:
        return not (before and after and after.promised < before.promised)

    nodes = zab_replicas(term=range(3), promised=range(3), primary=BOOLEANS)
    assert_means(zab.joined_epoch_was_promised, lambda node: not node.term > node.promised, nodes)
    assert_means(zab.monotone_promise, keeps_its_promise, [None, *nodes], [None, *nodes])


# --- PBFT --------------------------------------------------------------------------------------

EXECUTED = sequences("xyz", 3)


def test_of_two_sequences_of_executed_requests_one_is_a_prefix_of_the_other() -> None:
    def sentence(one: pbft.Executed, other: pbft.Executed) -> bool:
        return is_prefix(one, other) or is_prefix(other, one)

    assert_means(pbft.same_order, sentence, EXECUTED, EXECUTED)


def test_a_replica_executes_no_request_twice() -> None:
    def sentence(executed: pbft.Executed) -> bool:
        return all(executed.count(request) == 1 for request in executed)

    assert_means(pbft.executed_once, sentence, EXECUTED)


def test_a_running_replica_only_adds_to_what_it_has_executed() -> None:
    def sentence(before: pbft.Executed | None, after: pbft.Executed | None) -> bool:
        return before is None or after is None or is_prefix(before, after)

    assert_means(pbft.execution_is_final, sentence, [None, *EXECUTED], [None, *EXECUTED])


def test_a_replica_has_terminated_once_it_has_executed_every_request() -> None:
    def sentence(executed: pbft.Executed) -> bool:
        return "x" in executed and "y" in executed

    assert_means(pbft.termination_of("xy"), sentence, EXECUTED)


# --- services ----------------------------------------------------------------------------------

REQUESTS = [Sent("a", 1, "x"), Sent("a", 2, "y"), Sent("b", 1, "z")]
SERVICES = instances(
    partial(ServiceReplica, index=0, state=()), queue=EXECUTED, requests=sequences(REQUESTS, 3)
)


def test_no_request_takes_effect_twice_although_it_may_be_logged_twice() -> None:
    def takes_effect_once(node: ServiceReplica) -> bool:
        return all(node.queue.count(operation) == 1 for operation in node.queue)

    def has_duplicate(node: ServiceReplica) -> bool:
        return any(node.requests.count(request) > 1 for request in node.requests)

    assert_means(services.at_most_once, takes_effect_once, SERVICES)
    assert_means(services.some_duplicate_request, has_duplicate, SERVICES)


def test_a_request_may_lack_an_effect_only_if_its_client_has_sent_a_later_one() -> None:
    def sentence(node: ServiceReplica) -> bool:
        for request in node.requests:
            numbers = [other.number for other in node.requests if other.client == request.client]
            if request.number == max(numbers) and request.operation not in node.queue:
                return False
        return True

    assert_means(services.latest_takes_effect, sentence, SERVICES)
    assert_means(services.some_session_expires, lambda node: not sentence(node), SERVICES)


def test_replicas_at_the_same_index_have_the_same_state() -> None:
    def sentence(one: ServiceReplica, other: ServiceReplica) -> bool:
        return not (one.index == other.index and one.state != other.state)

    states = sequences("xy", 1)
    nodes = instances(ServiceReplica, index=range(3), state=states, queue=states, requests=[()])
    assert_means(services.replicas_agree, sentence, nodes, nodes)
