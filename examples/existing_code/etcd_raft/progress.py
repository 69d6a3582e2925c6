"""After random faults, every node of etcd's raft library catches up: ``pytest progress.py``."""

from dataclasses import replace
from typing import Any

from hypothesis import settings
from model import model

from paxiom import Faults, Network, Processes
from paxiom.testing import ProtocolMachine

FAULTY = model(requests=1, snapshots=True, network=Network(lossy=True), faults=Faults(crashes=1))
assert isinstance(FAULTY.protocol, Processes)


class Etcd(Processes):
    """The same nodes, with the library's rule for heartbeats."""

    def is_heartbeat(self, state: Any, source: str, message: Any) -> bool:
        """A node restarts its election timer only for the leader of its own term."""
        return message.type in ("MsgHeartbeat", "MsgApp", "MsgSnap") and message.term == state.term


def has_caught_up(nodes: dict[str, Any]) -> bool:
    """Whether every node has applied the whole log of a leader."""
    lengths = [len(node.log) for node in nodes.values() if node.role == "StateLeader"]
    return any(all(node.applied == length for node in nodes.values()) for length in lengths)


@settings(max_examples=200, stateful_step_count=10, deadline=None)
class Progress(ProtocolMachine):
    """Tests only progress. The suite of the model tests safety."""

    model = replace(FAULTY, protocol=Etcd(FAULTY.protocol.command, FAULTY.nodes), properties=())
    bounded = False
    # Of the built-in rules, only `phase` is left, which changes the leader most often.
    step = None  # type: ignore[assignment]
    burst = None  # type: ignore[assignment]
    branch = None  # type: ignore[assignment]

    def teardown(self) -> None:
        """End the faults, and wait for the nodes to catch up."""
        self.run.settle(has_caught_up, timeouts=10, election_timers=("election",))


TestProgress = Progress.TestCase
