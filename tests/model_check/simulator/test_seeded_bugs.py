"""Seeded bugs of the runtime: each scenario passes, and fails once its bug is patched in."""

import json
from collections.abc import Callable, Iterator
from dataclasses import dataclass, replace
from itertools import permutations
from typing import Any

import pytest

from paxiom.impl import service
from paxiom.impl.maps import Map
from paxiom.impl.names import node_ids
from paxiom.impl.raft.core import Raft
from paxiom.impl.requests import Client, Request
from paxiom.impl.runtime import client_core, digests
from paxiom.impl.runtime.client_core import Call, ClientCore
from paxiom.impl.runtime.cluster import ValidatedService
from paxiom.impl.runtime.deploy import presets
from paxiom.impl.runtime.digests import PERIOD, DivergedError
from paxiom.impl.runtime.disk.journal import DamagedJournalError, Journal
from paxiom.impl.runtime.encoding.codec import Codec
from paxiom.impl.runtime.peers import Peers, RolledBackError
from paxiom.impl.service import Response, Service, SessionExpired, Sessions, Table
from paxiom.impl.services.kv import Cas, Get, KeyValueStore, Put
from paxiom.model_check.simulator import cluster as simulator
from paxiom.model_check.simulator.cluster import Simulator
from paxiom.model_check.simulator.schedules import run
from paxiom.model_check.simulator.short_logs import ShortJournal
from paxiom.model_check.simulator.world import Action, Process, SlowLink
from support.helpers.seeds import MANY_SEEDS

Patch = pytest.MonkeyPatch


class Scenario(Simulator):
    """Three nodes with a leader ``first`` and fast disks, and two clients."""

    def __init__(self, replicated: Service | None = None) -> None:
        made = presets.cluster(replicated or KeyValueStore(), "service", node_ids(3))
        super().__init__(made, seed=1, clients=2)
        self.delay = 0.001
        for machine in self.machines.values():
            machine.disk.seconds = 0.001
        self.wait_for_leaders()
        self.first = self.leader
        self.second, self.third = (
            each for each in self.machines.values() if each is not self.first
        )

    ask = Simulator.call_and_wait

    def slow_down(self, bandwidth: float, latency: float) -> None:
        """Make all links between the nodes slow."""
        self.slow = {ends: SlowLink(bandwidth, latency) for ends in permutations(self.machines, 2)}

    def check(self, final: Any) -> None:
        """End all faults; ``final`` must be answered, and the history be linearizable."""
        self.heal()
        is_answered = self.ask(final)
        self.recorder.require_linearizable()
        assert not self.failures, f"a node has failed: {self.failures}"
        assert is_answered


@pytest.fixture
def no_random_loss(monkeypatch: Patch) -> None:
    monkeypatch.setattr(simulator, "LOSS_RATE", 0)


# --- states and requests ------------------------------------------------------------------------


@dataclass(frozen=True)
class Account:
    """A balance in whole cents."""

    cents: int


class Halving:
    """Stores a float where the hint says int."""

    initial = Account(5)

    def apply(self, state: Account, operation: int) -> tuple[Account, None]:
        return Account(state.cents / operation), None  # the user's bug


class Sorting:
    """Leaves a list in its state."""

    initial: tuple[int, ...] = ()

    def apply(self, state: Any, operation: int) -> tuple[Any, None]:
        return sorted((*state, operation)), None


def restart_from_a_snapshot(replicated: Service) -> None:
    scenario = Scenario(replicated)
    scenario.ask(2)
    scenario.first.restart_after_snapshot()
    scenario.ask(2)
    assert not scenario.failures, f"a node has failed: {scenario.failures}"
    scenario.check(2)


def a_state_violates_its_hint() -> None:
    restart_from_a_snapshot(Halving())


def hints_are_enforced_only_when_decoding(patch: Patch) -> None:
    states_are_not_checked(patch)
    patch.setattr(
        "paxiom.impl.runtime.cluster.Codec", lambda *own, unchecked: Codec(*own, *unchecked)
    )


def a_state_cannot_be_stored() -> None:
    restart_from_a_snapshot(Sorting())


def states_are_not_checked(patch: Patch) -> None:
    patch.setattr(
        ValidatedService, "apply", lambda self, *arguments: self.service.apply(*arguments)
    )


class Parser:
    """Parses what clients send."""

    initial = 0

    def apply(self, state: int, operation: str) -> tuple[int, int]:
        return len(json.loads(operation)), state


def a_poison_request() -> None:
    scenario = Scenario(Parser())
    scenario.ask("[" * 100_000)
    scenario.check("[]")


def recursion_errors_are_reraised(patch: Patch) -> None:
    patch.setattr(service, "attempt", lambda applied, *arguments: applied.apply(*arguments))


@pytest.fixture(autouse=True)
def process_salt(monkeypatch: Patch) -> None:
    """Let ``Queue.salt`` differ between processes, as the seed of a hash function does."""
    do = Process.do

    def salted(process: Process, action: Action) -> None:
        before, Queue.salt = Queue.salt, int(process.ahead)
        do(process, action)
        Queue.salt = before

    monkeypatch.setattr(Process, "do", salted)


class Queue:
    """Takes the first job; the operation "take" also returns it."""

    initial = Map(dict.fromkeys(range(2 * PERIOD), ""))
    salt = 0

    def apply(self, state: Map[int, str], operation: str) -> tuple[Map[int, str], int | None]:
        job = next(iter(state))
        return state.remove(job), job if operation == "take" else None


def a_service_iterates_over_a_map() -> None:
    scenario = Scenario(Queue())
    scenario.ask("take")
    scenario.first.cut_power()
    scenario.ask("take")
    scenario.check("take")


def maps_iterate_in_hash_order(patch: Patch) -> None:
    def by_hash(jobs: Map[int, str]) -> Iterator[int]:
        return iter(sorted((job for job, _ in jobs.items()), key=lambda job: job ^ Queue.salt))

    patch.setattr(Map, "__iter__", by_hash)


def states_diverge_while_answers_agree() -> None:
    with Patch.context() as patch:
        maps_iterate_in_hash_order(patch)
        scenario = Scenario(Queue())
        for _ in range(PERIOD):
            scenario.ask("drop", timeout=0.5)
    assert {type(error) for _, error in scenario.failures} == {DivergedError}, "not detected"


def digests_cover_only_answers(patch: Patch) -> None:
    patch.setattr(digests, "digest_change", lambda *_: 0)


# --- disks --------------------------------------------------------------------------------------


def a_bit_flips_in_the_last_record() -> None:
    """Two nodes have a write. After an outage, one of them starts beside the third."""
    scenario = Scenario()
    scenario.ask(Get("x"))
    scenario.third.cut_power()
    scenario.ask(Put("x", "a"))
    scenario.first.cut_power()
    scenario.second.flip_bit(-1)
    scenario.third.start()
    scenario.ask(Get("x"))
    scenario.check(Get("x"))


def a_wrong_checksum_is_a_torn_write(patch: Patch) -> None:
    read_entry = Journal.read_entry

    def lenient(journal: Journal, file: bytes) -> bytes | None:
        try:
            return read_entry(journal, file)
        except DamagedJournalError:
            return None

    patch.setattr(Journal, "read_entry", lenient)


def a_node_is_restored_from_an_old_copy() -> None:
    """It forgets a write that the third node lacks; but that one has seen its later stamps."""
    scenario = Scenario()
    scenario.ask(Get("x"))
    backup = scenario.second.disk.content
    scenario.cuts.add((scenario.first.name, scenario.third.name))
    scenario.ask(Put("x", "a"))
    scenario.world.run(0.3)
    scenario.first.cut_power()
    scenario.second.restore_disk(backup)
    scenario.ask(Get("x"))
    is_stopped = scenario.second.process is None
    scenario.check(Get("x"))
    assert is_stopped


def peers_ignore_stamps(patch: Patch) -> None:
    patch.setattr(Peers, "admit", lambda *_: True)


# --- sessions -----------------------------------------------------------------------------------


def a_session_outlives_a_restore_of_the_cluster() -> None:
    """As after forcing a new cluster from a backup: a second client opens the "same" session."""
    scenario = Scenario()
    backups = {each: each.disk.content for each in scenario.machines.values()}
    scenario.ask(Get("x"), client=0)
    for machine, backup in backups.items():
        machine.cut_power()
        machine.disk.content = backup
    scenario.heal()
    scenario.ask(Put("y", "a"), client=1)
    scenario.ask(Put("y", "b"), client=1)
    scenario.ask(Put("x", "lost"), client=0)
    scenario.check(Get("x"))


def sessions_are_only_numbered(patch: Patch) -> None:
    open_session = Sessions.open

    def numbered(sessions: Sessions, table: Table, request: Request) -> tuple[Table, Response]:
        table, answer = open_session(sessions, table, replace(request, client=Client("c")))
        return table, replace(answer, client=request.client)

    patch.setattr(Sessions, "open", numbered)


def a_session_expires_before_a_retry() -> None:
    """The write is applied, and its response is lost."""
    scenario = Scenario()
    scenario.ask(Get("x"))
    scenario.cuts.add((scenario.first.name, scenario.clients[0][0].name))
    scenario.call(0, Cas("x", None, "a"))
    scenario.world.run(0.1)
    scenario.first.expire_sessions()
    scenario.check(Get("x"))


def clients_retry_in_a_new_session(patch: Patch) -> None:
    on_response = ClientCore.on_response

    def careless(core: ClientCore, call: Call, operation: Any, answer: Response) -> None:
        if isinstance(answer.value, SessionExpired):
            call.send_count = 1
        on_response(core, call, operation, answer)

    patch.setattr(ClientCore, "on_response", careless)


def a_client_is_closed() -> None:
    scenario = Scenario()
    scenario.ask(Put("x", "a"))
    scenario.clients[0][0].core.close(1, lambda: None)
    scenario.world.run(1)
    for machine in scenario.machines.values():
        assert not machine.servers[0].driver.state.machine.sessions, "a session is left"


def closing_leaves_the_sessions(patch: Patch) -> None:
    patch.setattr(ClientCore, "close", lambda _core, _timeout, done: done())


# --- slow links ---------------------------------------------------------------------------------


def catch_up_at_one_megabit() -> None:
    """Each byte is sent about once."""
    scenario, size = Scenario(), 200_000
    scenario.third.cut_power()
    scenario.ask(Put("x", "a" * size))
    scenario.slow_down(bandwidth=125_000, latency=0.01)
    scenario.third.start()
    scenario.world.run(4)
    assert scenario.third.servers[0].read_stale(Get("x"))
    assert scenario.slow[scenario.first.name, scenario.third.name].sent < 1.2 * size, "flooded"


def data_is_resent_with_every_heartbeat(patch: Patch) -> None:
    timing = replace(presets.RAFT.timing, has_data=lambda _: False)
    patch.setitem(presets.PROTOCOLS, "raft", replace(presets.RAFT, timing=timing))


def failover_with_a_follower_far_behind() -> None:
    """Writes resume within 3 s: 100 entries behind, at a round trip of 50 ms."""
    with Patch.context() as patch:
        patch.setattr(ShortJournal, "min_size", Journal.min_size)  # or a snapshot would catch it up
        scenario = Scenario()
        scenario.third.cut_power()
        for _ in range(100):
            scenario.ask(Put("x", "a"))
        scenario.slow_down(bandwidth=1e9, latency=0.025)
        scenario.first.cut_power()
        scenario.third.start()
        assert scenario.ask(Put("x", "b"), timeout=3), "no answer"


def leaders_back_up_by_one_entry(patch: Patch) -> None:
    patch.setattr(Raft, "conflict_hint", lambda _raft, _server, append: append.prev_index)


def a_round_trip_takes_over_a_second() -> None:
    scenario = Scenario()
    client = scenario.clients[0][0].name
    for node in scenario.machines:
        scenario.slow |= {(client, node): SlowLink(1e9, 0.55), (node, client): SlowLink(1e9, 0.55)}
    assert scenario.ask(Put("x", "a"), timeout=10), "no answer"


def an_attempt_lasts_one_second(patch: Patch) -> None:
    """And its connection ends with it."""
    retry = ClientCore.retry

    def impatient(core: ClientCore, call: Call, *leader: Any) -> None:
        if call.retry_at <= core.clock.now():
            core.transport.close(call.address)
        retry(core, call, *leader)

    patch.setattr(client_core, "BACKOFF", 1)
    patch.setattr(ClientCore, "attempt_timeout", 1.0)
    patch.setattr(ClientCore, "retry", impatient)


def a_large_write_over_a_slow_uplink() -> None:
    """It takes 4 s to reach the leader, and is sent once."""
    scenario, size = Scenario(), 40_000
    scenario.ask(Put("x", "a"))
    client = scenario.clients[0][0].name
    uplink = SlowLink(bandwidth=10_000, latency=0.01)
    scenario.slow = {(client, node): uplink for node in scenario.machines}
    assert scenario.ask(Put("x", "a" * size), timeout=30)
    assert uplink.sent < 1.2 * size, "flooded"


def a_timeout_sends_a_copy_to_the_next_node(patch: Patch) -> None:
    patch.setattr(ClientCore, "needs_leader", lambda *_: False)


def the_leader_falls_silent() -> None:
    """An election takes up to 1.5 s, and the second timeout comes after 2.5 s."""
    scenario = Scenario()
    scenario.ask(Put("x", "a"))
    scenario.first.pause()
    assert scenario.ask(Put("x", "b"), timeout=3), "no answer"


def clients_ignore_the_answer_to_a_probe(patch: Patch) -> None:
    patch.setattr(ClientCore, "on_status", lambda *_: None)


# --- silent hosts -------------------------------------------------------------------------------


def silence_the_leader(scenario: Scenario) -> None:
    """Let the client find the leader. Then pause that node, and wait for its successor."""
    assert scenario.ask(Put("x", "a"))
    scenario.first.pause()
    scenario.world.run(5)


def a_client_with_a_short_timeout_loses_its_leader() -> None:
    scenario = Scenario()
    silence_the_leader(scenario)
    scenario.ask(Put("x", "b"), timeout=1)
    assert scenario.ask(Put("x", "c"), timeout=1), "no answer"
    scenario.check(Get("x"))


def a_caller_cancels_its_call_to_a_silent_leader() -> None:
    scenario = Scenario()
    silence_the_leader(scenario)
    core = scenario.clients[0][0].core
    call = core.call(Get("x"), 10, lambda *_: None)
    scenario.world.run(0.3)
    core.cancel(call)
    assert scenario.ask(Get("x"), timeout=0.3), "no answer"


def the_first_node_never_completes_a_handshake() -> None:
    scenario = Scenario()
    scenario.machines[min(scenario.machines)].pause()
    scenario.world.run(5)
    scenario.ask(Get("x"), timeout=0.2)
    assert scenario.ask(Get("x"), timeout=0.2), "no answer"


def clients_stay_with_a_silent_node(patch: Patch) -> None:
    patch.setattr(ClientCore, "cancel", ClientCore.release)


def the_leader_falls_silent_after_a_slow_handshake() -> None:
    scenario = Scenario()
    client = scenario.clients[0][0]
    client.core.preferred = scenario.first.name
    scenario.slow[client.name, scenario.first.name] = SlowLink(1e9, 3)
    scenario.ask(Get("x"), timeout=10)
    scenario.heal()
    silence_the_leader(scenario)
    assert scenario.ask(Put("x", "b"), timeout=3), "no answer"


def a_handshake_sets_the_timeout_of_later_calls(patch: Patch) -> None:
    attempt = ClientCore.attempt

    def patient(core: ClientCore, call: Call) -> None:
        call.attempt_timeout = max(call.attempt_timeout, core.attempt_timeout)
        attempt(core, call)

    patch.setattr(ClientCore, "attempt", patient)


# --- the tests ----------------------------------------------------------------------------------

NOT_LINEARIZABLE = "which is impossible"
CASES = [  # a scenario, the bug, and the symptom
    (a_state_violates_its_hint, hints_are_enforced_only_when_decoding, "MalformedError"),
    (a_state_cannot_be_stored, states_are_not_checked, "a node has failed"),
    (a_poison_request, recursion_errors_are_reraised, "RecursionError"),
    (a_service_iterates_over_a_map, maps_iterate_in_hash_order, NOT_LINEARIZABLE),
    (states_diverge_while_answers_agree, digests_cover_only_answers, "not detected"),
    (a_bit_flips_in_the_last_record, a_wrong_checksum_is_a_torn_write, NOT_LINEARIZABLE),
    (a_node_is_restored_from_an_old_copy, peers_ignore_stamps, NOT_LINEARIZABLE),
    (a_session_outlives_a_restore_of_the_cluster, sessions_are_only_numbered, NOT_LINEARIZABLE),
    (a_session_expires_before_a_retry, clients_retry_in_a_new_session, NOT_LINEARIZABLE),
    (a_client_is_closed, closing_leaves_the_sessions, "a session is left"),
    (catch_up_at_one_megabit, data_is_resent_with_every_heartbeat, "flooded"),
    (failover_with_a_follower_far_behind, leaders_back_up_by_one_entry, "no answer"),
    (a_round_trip_takes_over_a_second, an_attempt_lasts_one_second, "no answer"),
    (a_large_write_over_a_slow_uplink, a_timeout_sends_a_copy_to_the_next_node, "flooded"),
    (the_leader_falls_silent, clients_ignore_the_answer_to_a_probe, "no answer"),
    (a_client_with_a_short_timeout_loses_its_leader, clients_stay_with_a_silent_node, "no answer"),
    (a_caller_cancels_its_call_to_a_silent_leader, clients_stay_with_a_silent_node, "no answer"),
    (the_first_node_never_completes_a_handshake, clients_stay_with_a_silent_node, "no answer"),
    (
        the_leader_falls_silent_after_a_slow_handshake,
        a_handshake_sets_the_timeout_of_later_calls,
        "no answer",
    ),
]


@pytest.mark.usefixtures("no_random_loss")
@pytest.mark.parametrize("scenario", [scenario for scenario, *_ in CASES])
def test_it_passes_without_the_bug(scenario: Action) -> None:
    scenario()


@pytest.mark.usefixtures("no_random_loss")
@pytest.mark.parametrize(("scenario", "seed_bug", "symptom"), CASES)
def test_it_fails_with_the_bug(
    scenario: Action, seed_bug: Callable[[Patch], None], symptom: str, monkeypatch: Patch
) -> None:
    seed_bug(monkeypatch)

    with pytest.raises(AssertionError, match=symptom.replace(" ", r"\s+")):
        scenario()


@pytest.mark.thorough
@pytest.mark.parametrize(
    "seed_bug",
    [
        a_wrong_checksum_is_a_torn_write,
        pytest.param(clients_retry_in_a_new_session, marks=pytest.mark.slow),
        clients_stay_with_a_silent_node,
    ],
)
def test_a_random_schedule_finds_it_too(
    seed_bug: Callable[[Patch], None], monkeypatch: Patch
) -> None:
    seed_bug(monkeypatch)
    store = presets.cluster(KeyValueStore(), "kv", node_ids(3))

    assert any(run(store, seed).has_failed for seed in MANY_SEEDS)


@pytest.mark.usefixtures("no_random_loss")
def test_a_restore_is_detected_too_late_beside_a_deposed_leader() -> None:
    """The limit of the detection: the two are a quorum in the old term, without any election."""
    scenario = Scenario()
    scenario.ask(Get("x"), client=1)
    old, backups = scenario.first, {each: each.disk.content for each in scenario.machines.values()}
    old.pause()
    old.isolate()
    scenario.ask(Put("x", "a"), timeout=10)
    new = scenario.leader
    (restored,) = set(backups) - {old, new}
    scenario.cuts = {(old.name, new.name), (new.name, old.name)}
    scenario.slow[restored.name, new.name] = SlowLink(1e9, 0.3)
    restored.cut_power()
    restored.restart_with(backups[restored], RolledBackError)
    assert old.process
    old.process.resume()
    scenario.ask(Get("x"), client=1)
    scenario.world.run(1)

    assert scenario.leader is new
    assert restored.process is None
    assert scenario.recorder.check().violation
