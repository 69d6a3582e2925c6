"""Two leaders of one term in oxidedb 0.1.0, on real threads and without paxiom.

    PYTHONPATH=build/oxidedb/0.1.0 python examples/existing_code/oxidedb_raft/two_leaders.py

Nothing is patched. The nodes have the library's own threads and clock. In place of gRPC, they get
a network client that delays one reply, and loses all calls but the requests for node 3's vote.
"""

import sys
import threading
import time

from oxidedb.raft.node import MemoryRaftNode, NodeState
from oxidedb.raft.state_machine import MVCCStateMachine

SLOW = 1
FAST = 2
VOTER = 3
ELECTION_TIMEOUTS = {SLOW: 1_000, FAST: 150, VOTER: 3_600_000}  # milliseconds
TIMEOUT = 10  # seconds, for each step of the schedule

nodes = {}
voted = threading.Event()
released = threading.Event()


class Client:
    """The network. The library takes None for a call that has failed."""

    def request_vote(self, peer, request):
        is_delayed = (request.candidate_id, request.term) == (SLOW, 1)
        if peer != VOTER or not (is_delayed or request.candidate_id == FAST):
            return None
        reply = nodes[peer].request_vote(request)
        if is_delayed:
            voted.set()
            released.wait()
        return reply

    def append_entries(self, peer, request):
        return None

    def shutdown(self):
        pass


def start(name):
    """Start a node."""
    nodes[name] = MemoryRaftNode(
        name,
        [other for other in ELECTION_TIMEOUTS if other != name],
        MVCCStateMachine(),
        election_timeout_min=ELECTION_TIMEOUTS[name],
        election_timeout_max=ELECTION_TIMEOUTS[name],
        network_client=Client(),
    )
    return nodes[name]


def wait_until(condition):
    """Wait for a step of the schedule, or exit."""
    deadline = time.monotonic() + TIMEOUT
    while not condition():
        if time.monotonic() > deadline:
            sys.exit("The schedule was missed; run it again.")
        time.sleep(0.01)


try:
    start(VOTER)
    slow = start(SLOW)
    wait_until(voted.is_set)  # for SLOW, in term 1
    fast = start(FAST)
    wait_until(lambda: fast.state is NodeState.LEADER)  # in term 2
    wait_until(lambda: slow.current_term == fast.current_term)
    released.set()
    wait_until(lambda: slow.state is NodeState.LEADER)
    for name, node in sorted(nodes.items()):
        print(f"node {name}: {node.state.value} in term {node.current_term}")
finally:
    released.set()
    for node in nodes.values():
        node.shutdown()
