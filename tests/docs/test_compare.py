"""compare.py: its measurements, against values derived in closed form from the papers."""

from collections.abc import Callable, Mapping
from itertools import count

import pytest

from compare import PROTOCOLS, READS, SIZES, Cost, Lockstep, polynomial, read
from paxiom.impl.byzantine.pbft import Pbft
from paxiom.impl.names import Value, node_ids
from paxiom.impl.protocol import Decide, Reply
from support.helpers.command import script

pytestmark = pytest.mark.thorough

# Per decision: delays, and messages among n nodes, excluding those to self. Paxos: two round trips.
# Multi-Paxos, Zab: one, plus a commit message. Raft, VR: one; the commit is piggybacked.
# PBFT: a proposal, then two all-to-all phases; with request and reply, five delays for a client.
# HotStuff: four round trips, of which the first leads to the proposal and the last only informs.
VALUE: Mapping[str, tuple[int, Callable[[int], int]]] = {
    "Paxos": (4, lambda n: 4 * (n - 1)),
    "Multi-Paxos": (2, lambda n: 3 * (n - 1)),
    "Flexible Multi-Paxos, n-1 and 2": (2, lambda n: 3 * (n - 1)),
    "Raft": (2, lambda n: 2 * (n - 1)),
    "Viewstamped Replication": (2, lambda n: 2 * (n - 1)),
    "Zab": (2, lambda n: 3 * (n - 1)),
    "PBFT": (3, lambda n: 2 * n * (n - 1)),
    "HotStuff": (7, lambda n: 8 * (n - 1)),
}

# Failover: delays, and messages, sent to the n - 2 surviving peers or to all n - 1.
# Multi-Paxos: phase 1, then a value and its decision. Raft: votes, the no-op, the value.
# VR: each broadcasts START-VIEW-CHANGE; with three nodes, the first makes a quorum. Then the
# logs, START-VIEW and its acknowledgements, and the value.
# Zab: six messages with each follower until it has joined, and three for the value.
CHANGE: Mapping[str, tuple[Callable[[int], int], Callable[[int], int]]] = {
    "Multi-Paxos": (lambda _: 4, lambda n: 3 * (n - 1) + 2 * (n - 2)),
    "Flexible Multi-Paxos, n-1 and 2": (lambda _: 4, lambda n: 3 * (n - 1) + 2 * (n - 2)),
    "Raft": (lambda _: 4, lambda n: 3 * (n - 1) + 3 * (n - 2)),
    "Viewstamped Replication": (
        lambda n: 4 if n == 3 else 5,
        lambda n: (n - 1) ** 2 + 2 * (n - 1) + 3 * (n - 2),
    ),
    "Zab": (lambda _: 7, lambda n: 9 * (n - 2)),
}


@pytest.mark.parametrize(
    ("name", "count"),
    [(name, count) for name in PROTOCOLS for count in SIZES[name in {"PBFT", "HotStuff"} :]],
)
def test_what_a_value_costs(name: str, count: int) -> None:
    delays, messages = VALUE[name]

    assert PROTOCOLS[name].decide(count) == Cost(delays, messages(count))


@pytest.mark.parametrize("count", SIZES)
@pytest.mark.parametrize("name", CHANGE)
def test_what_it_costs_to_lose_a_leader(name: str, count: int) -> None:
    delays, messages = CHANGE[name]

    assert PROTOCOLS[name].failover(count) == Cost(delays(count), messages(count))


@pytest.mark.parametrize("name", ["Multi-Paxos", "Flexible Multi-Paxos, n-1 and 2", "Raft"])
def test_a_leader_takes_a_round_trip(name: str) -> None:
    assert {PROTOCOLS[name].elect(count)[1].delays for count in SIZES} == {2}
    assert PROTOCOLS["Multi-Paxos"].elect(5)[1].messages == 8


def test_a_leader_of_zab_takes_two_round_trips_and_a_half() -> None:
    """CEPOCH; NEWEPOCH and ACK-E; NEWLEADER and ACK-LD."""
    assert PROTOCOLS["Zab"].elect(5)[1] == Cost(5, 6 * 4)


@pytest.mark.parametrize("size", [4, 7])
def test_a_client_of_pbft_waits_for_five_delays(size: int) -> None:
    """Its request, three among the replicas, and the replies: it needs that of an honest one."""
    nodes = node_ids(size)
    protocol = PROTOCOLS["PBFT"].make(nodes)
    assert isinstance(protocol, Pbft)
    request = protocol.request(protocol.start(nodes[0]).state, PROTOCOLS["PBFT"].command(1))
    answered = {
        node: Lockstep(protocol).run({nodes[0]: request}, node, Reply).delays for node in nodes
    }
    first = next(
        delay
        for delay in count()
        if protocol.accept_result(frozenset(node for node in nodes if answered[node] == delay))
    )

    assert 1 + first + 1 == 5


@pytest.mark.parametrize("count", SIZES)
def test_what_a_read_costs(count: int) -> None:
    """A log entry; a heartbeat round; the same after a follower's request; nothing."""
    others = count - 1

    assert {name: read(name, count) for name in READS} == {
        "through the log": (Cost(2, 2 * others), count),
        "ReadIndex, from the leader": (Cost(2, 2 * others), 0),
        "ReadIndex, from a follower": (Cost(4, 2 * others + 2), 0),
        "from the leader, under a lease": (Cost(0, 0), 0),
    }


def test_every_protocol_has_expected_figures() -> None:
    assert list(PROTOCOLS) == list(VALUE)
    assert [name for name, entry in PROTOCOLS.items() if entry.campaign] == list(CHANGE)


@pytest.mark.parametrize("name", ["Paxos", "Multi-Paxos", "Raft", "Viewstamped Replication", "Zab"])
@pytest.mark.parametrize("faults", [1, 2, 3])
def test_2f_plus_1_nodes_survive_f_crashes(name: str, faults: int) -> None:
    """And 2f do not."""
    assert PROTOCOLS[name].tolerates(2 * faults + 1) == faults
    assert PROTOCOLS[name].tolerates(2 * faults) == faults - 1


def test_small_phase_2_quorums_survive_one_crash() -> None:
    """All but one must promise, however many there are."""
    assert [PROTOCOLS["Flexible Multi-Paxos, n-1 and 2"].tolerates(n) for n in (3, 5, 7)] == [
        1,
        1,
        1,
    ]


def test_a_run_without_a_decision_has_no_delay() -> None:
    protocol = PROTOCOLS["Paxos"].make(node_ids(3))
    rounds = Lockstep(protocol, node_ids(3)[1:])

    assert rounds.request(node_ids(3)[0], Value("a"), Decide) == Cost(None, 2)


@pytest.mark.parametrize(
    ("points", "text"),
    [
        ({3: 8, 4: 12, 5: 16, 6: 20}, "4n-4"),
        ({3: 11, 4: 21, 5: 33, 6: 47}, "n²+3n-7"),
        ({2: 1, 4: 6, 6: 15, 7: 21}, "0.5n²-0.5n"),
        ({1: -2, 2: -6, 3: -12, 4: -20}, "-n²-n"),
        ({1: 11, 2: 22, 3: 33}, "11n"),
        ({1: 0, 2: 0, 3: 0}, "0"),
        ({3: 8, 4: 12, 5: 16, 6: 21}, "irregular"),
    ],
)
def test_a_polynomial_goes_through_all_points_or_is_irregular(
    points: Mapping[int, int], text: str
) -> None:
    assert polynomial(points) == text


def test_the_script_prints_the_measurements() -> None:
    ran = script("examples/consensus/compare.py")
    rows = [" ".join(line.split()) for line in ran.out.splitlines()]

    assert ran.code == 0
    assert [row for row in rows if row.startswith("Paxos")] == ["Paxos crash 3, 5, 7 4 4n-4"]
    assert "Raft crash 3, 5, 7 2 2n-2" in rows
    assert "Zab crash 3, 5, 7 2 3n-3" in rows
    assert "PBFT Byzantine 4, 7, 10 3 2n²-2n" in rows
    assert "Viewstamped Replication 0 0 4, 5 n²+3n-7" in rows
