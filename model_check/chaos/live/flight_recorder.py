"""Records and replays the events of each process in a live cluster.

A node records only the events that it handles. Handlers are pure, so replaying the events
reproduces its states.
"""

import struct
import time
from bisect import bisect
from collections.abc import Hashable, Iterator, Sequence
from dataclasses import replace
from heapq import merge
from operator import itemgetter
from pathlib import Path
from typing import Any, assert_never

from paxiom.impl.names import NodeId
from paxiom.impl.protocol import Persist, Step, at_most_one, exactly_one
from paxiom.impl.runtime import driver
from paxiom.impl.runtime.cluster import Cluster
from paxiom.impl.runtime.encoding.codec import Codec
from paxiom.impl.runtime.server import Server
from paxiom.impl.service import Replicated
from paxiom.model_check.chaos.short_logs import with_short_log
from paxiom.model_check.chaos.tracing import CRASH, NodeStep, checker_event, watch
from paxiom.model_check.model.model import Status
from paxiom.model_check.semantics.environment import Fail, LocalState

FILE = "flight"  # the name of the recording in the node's data directory
SIZE = struct.Struct("<I")


class FlightRecorder(Server):
    """A server that records its node's events."""

    def __init__(self, cluster: Replicated, *arguments: Any, **ports: Any) -> None:
        super().__init__(with_short_log(cluster), *arguments, **ports)
        self.file = (ports["journal"].disk.directory / FILE).open("ab", buffering=0)
        self.note(None)
        watch(self.driver, lambda event, _: self.note(event))

    def note(self, event: driver.Event | None) -> None:
        """Record an event. If ``event`` is None, record a restart and the recovered state."""
        record: tuple[Hashable, ...]
        match event:
            case driver.Receive(source, message):
                record = "receive", str(source), message
            case driver.ClientCommand(command):
                record = "request", command
            case driver.TimerFired(timer):
                record = "fire", repr(timer)
            case driver.Tick():
                record = ("tick",)
            case None:
                record = "restart", self.driver.journal.record
            case _:
                assert_never(event)
        content = self.codec.encode((time.monotonic(), *record))
        self.file.write(SIZE.pack(len(content)) + content)


def replay_recordings(cluster: Cluster, data: Path, times: Sequence[float]) -> list[NodeStep]:
    """Return the steps of all nodes in time order; their data directories are in ``data``.

    ``times`` are the times of the events in the clients' history.
    """
    nodes = [replay_node(cluster, node, data / node / FILE) for node in cluster.log.nodes]
    return [
        replace(node_step, events=bisect(times, when))
        for when, node_step in merge(*nodes, key=itemgetter(0))
    ]


def replay_node(cluster: Cluster, node: NodeId, file: Path) -> Iterator[tuple[float, NodeStep]]:
    """Replay the recorded events of a node."""
    protocol = with_short_log(cluster.replicated)
    state: Any = None
    disk: Hashable = None
    for when, *record in read_records(file, cluster.codec):
        event: driver.Event | None = None
        step: Step[Any] | None
        match record:
            case "restart", disk:
                if state is not None:
                    yield (
                        when,
                        NodeStep(node, Fail(CRASH.label), LocalState(CRASH.status, None, disk)),
                    )
                step = (
                    exactly_one(protocol.start(node))
                    if disk is None
                    else exactly_one(protocol.recover(node, disk))
                )
            case "receive", source, message:
                event = driver.Receive(NodeId(source), message)
                step = at_most_one(protocol.receive(state, event.source, message))
            case "request", command:
                event = driver.ClientCommand(command)
                step = at_most_one(protocol.request(state, command))
            case ("tick",):
                event, step = driver.Tick(), exactly_one(protocol.tick(state))
            case _:  # a timer
                timers = protocol.timers(state) or ()
                event = driver.TimerFired(
                    next(timer for timer in timers if repr(timer) == record[1])
                )
                step = at_most_one(protocol.fire(state, event.timer))
        if step:
            state = step.state
            for effect in step.effects:
                if isinstance(effect, Persist):
                    disk = effect.record
            local = LocalState(Status.UP, state, disk)
            yield when, NodeStep(node, checker_event(node, event), local, step.effects)


def read_records(file: Path, codec: Codec) -> Iterator[Any]:
    """Read a node's recorded events; skip the last one if it is a torn write."""
    content, decode, at = file.read_bytes(), codec.decoder(Any), 0
    while at + SIZE.size <= len(content):
        (size,) = SIZE.unpack_from(content, at)
        start, at = at + SIZE.size, at + SIZE.size + size
        if at <= len(content):
            yield decode(content[start:at])
