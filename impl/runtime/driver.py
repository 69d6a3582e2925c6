"""The driver: runs a node of any protocol, using the protocol object that the checker explores.

The driver handles all queued events as one *batch*, and then writes only the batch's last record.
This is safe because no effect that depends on an earlier record of the batch has been executed yet.
Every effect other than Persist waits until all records that precede it are synced. Further batches
run during a write, and their records share the next write (group commit).

Effects are executed in the order in which the handlers emitted them. So batching only delays
effects, and the model checker already explores arbitrary delays.
"""

import math
from collections import deque
from collections.abc import Callable, Hashable, Iterable
from dataclasses import dataclass
from functools import partial
from itertools import count
from typing import Any, assert_never

from paxiom.impl.log_protocol import LogProtocol
from paxiom.impl.names import NodeId
from paxiom.impl.protocol import (
    SNAPSHOT,
    Effect,
    Lead,
    Persist,
    Send,
    Step,
    at_most_one,
    exactly_one,
)
from paxiom.impl.requests import Members
from paxiom.impl.runtime.disk.journal import Journal
from paxiom.impl.runtime.disk.shared_journal import GroupJournal
from paxiom.impl.runtime.messages import Probe, ProbeReply
from paxiom.impl.runtime.ports import NO_SPACE, Clock, Network, Random
from paxiom.impl.runtime.timing import Timing

PAUSE = 1.0  # seconds between two checks of a full disk


@dataclass(frozen=True, slots=True)
class Receive:
    """A message has arrived."""

    source: NodeId
    message: Hashable


@dataclass(frozen=True, slots=True)
class ClientCommand:
    """A client has a command."""

    command: Hashable


@dataclass(frozen=True, slots=True)
class TimerFired:
    """A timer has expired."""

    timer: Hashable


@dataclass(frozen=True, slots=True)
class Tick:
    """The clock has ticked."""


Event = Receive | ClientCommand | TimerFired | Tick


@dataclass(frozen=True, slots=True)
class Ignored(Effect):
    """The protocol has ignored a client's ``command``, as a follower does, for example."""

    command: Hashable


@dataclass(frozen=True, slots=True)
class LeaderChanged(Effect):
    """The node's view of the leader has changed to ``leader``, which may be itself or None."""

    leader: NodeId | None


@dataclass(frozen=True, slots=True)
class MembersChanged(Effect):
    """The configuration has changed to these members."""

    members: Members


@dataclass(frozen=True, slots=True)
class Synced(Effect):
    """All records on which ``state`` depends are on the disk."""

    state: Any


@dataclass(slots=True)
class InFlight:
    """An unacknowledged cumulative message, which becomes overdue at ``deadline``.

    A *cumulative* message supersedes all earlier ones to the same peer; see ``Timing``.
    """

    number: int
    has_data: bool
    deadline: float


class Driver[State: Hashable]:
    """Runs one ``node`` of ``protocol``.

    ``perform`` executes the effects other than Persist and Send: those for clients and the
    application. ``state`` may be ahead of the disk, and may thus have applied an entry that is not
    committed. Clients may see only ``synced_state``.
    """

    def __init__(
        self,
        protocol: LogProtocol[State, Any],
        node: NodeId,
        timing: Timing,
        *,
        clock: Clock,
        network: Network,
        journal: Journal | GroupJournal,
        random: Random,
        perform: Callable[[Effect], object],
    ) -> None:
        """Start the node, or recover it from the journal."""
        self.protocol = protocol
        self.node = node
        self.timing = timing
        self.clock = clock
        self.network = network
        self.journal = journal
        self.random = random
        self.perform = perform
        self.events: list[Event] = []
        self.deadlines: dict[Hashable, float] = {}
        self.next_alarm = math.inf
        # Each pending effect is paired with the number of the write that it waits for.
        self.effects: deque[tuple[int, Effect]] = deque()
        self.queued_cumulative: dict[NodeId, Hashable] = {}  # the latest message for each peer
        self.in_flight: dict[NodeId, InFlight] = {}
        self.numbers = count()
        self.record: Hashable = None  # the latest record, which may not be written yet
        # The unwritten records. There is more than one only if a step has several Persist effects.
        self.records: list[Hashable] = []
        self.started_writes = self.synced_writes = 0
        self.required_write = 0  # the write that the next effect waits for
        self.has_space = True
        self.leader: NodeId | None = None
        self.members: Members = tuple((node, "") for node in protocol.nodes)
        self.busy = 0.0  # seconds spent handling events
        self.next_tick = clock.now() + timing.tick
        self.restart()
        self.synced_state: State = self.state
        self.finish_batch()
        if timing.tick < math.inf:
            clock.call_at(self.next_tick, self.tick)

    def restart(self) -> None:
        """Start the node if the journal is new; otherwise recover it from the journal's record."""
        self.record = self.journal.record
        if self.journal.is_new:
            self.apply_step(exactly_one(self.protocol.start(self.node)))
        else:
            self.apply_step(exactly_one(self.protocol.recover(self.node, self.journal.record)))

    # Batches.

    def add(self, event: Event) -> None:
        """Queue ``event`` for the next batch."""
        if not self.events:
            self.clock.call_at(self.clock.now(), self.run_batch)
        self.events.append(event)

    def run_batch(self) -> None:
        """Handle all queued events."""
        start = self.clock.now()
        events = self.events
        self.events = []
        for event in events:
            self.deliver_ticks()
            self.process(event)
        self.finish_batch()
        self.busy += self.clock.now() - start

    def tick(self) -> None:
        """Deliver ticks even when there are no other events."""
        self.deliver_ticks()
        self.finish_batch()
        self.clock.call_at(self.next_tick, self.tick)

    def deliver_ticks(self) -> None:
        """Deliver all overdue ticks; there may be many if the process was paused."""
        while self.next_tick <= self.clock.now():
            self.next_tick += self.timing.tick
            self.process(Tick())

    def finish_batch(self) -> None:
        """Start a write, execute the effects that are ready, and set the timers."""
        leader = self.protocol.leader_hint(self.state)
        if leader != self.leader:
            self.leader = leader
            self.effects.append((self.required_write, LeaderChanged(leader)))
        members = self.protocol.members(self.state)
        if members != self.members:
            self.members = members
            self.perform(MembersChanged(members))  # before anything is sent to the new members
        self.effects.append((self.required_write, Synced(self.state)))
        self.write()
        self.execute_effects()
        self.set_timers()

    def process(self, event: Event) -> None:
        """Handle an event."""
        step = self.handle(event)
        if step and not self.has_space:
            step = self.passive(event, step)
        if step:
            self.apply_step(step)

    def handle(self, event: Event) -> Step[State] | None:
        """Call the handler of an event."""
        match event:
            case Receive(source, message):
                if isinstance(message, self.timing.acknowledgements):
                    self.acknowledge(source)
                step = at_most_one(self.protocol.receive(self.state, source, message))
                if self.protocol.is_heartbeat(step.state if step else self.state, source, message):
                    self.reset_election_timeout()
                return step
            case ClientCommand(command):
                step = (
                    at_most_one(self.protocol.request(self.state, command))
                    if self.has_space
                    else None
                )
                return step or Step(self.state, (Ignored(command),))
            case TimerFired(timer) if timer == SNAPSHOT:
                return at_most_one(self.protocol.fire(self.state, timer))
            case TimerFired(timer) if self.is_due(timer):
                del self.deadlines[timer]
                return at_most_one(self.protocol.fire(self.state, timer))
            case TimerFired():
                return None
            case Tick():
                return exactly_one(self.protocol.tick(self.state))
        assert_never(event)

    def apply_step(self, step: Step[State]) -> None:
        """Adopt a step's state, and queue its records and effects."""
        self.state: State = step.state
        # The step's first record replaces the last queued one; its further records are appended.
        position = -1
        for effect in step.effects:
            if isinstance(effect, Persist):
                self.record = effect.record
                self.records[position:] = [effect.record]
                position = len(self.records)
                self.required_write = self.started_writes + position
            else:
                self.effects.append((self.required_write, effect))

    # Effects.

    def write(self) -> None:
        """Write the next record, unless another write is in progress."""
        if self.records and self.started_writes == self.synced_writes:
            if self.journal.is_full and SNAPSHOT in self.timers():
                self.process(TimerFired(SNAPSHOT))
            self.started_writes += 1
            self.journal.write(self.records.pop(0), self.on_written)

    def on_written(self, error: OSError | None) -> None:
        """Start the next write, and execute the effects that waited for this one."""
        self.synced_writes = self.started_writes
        if error is None:
            self.write()
            self.execute_effects()
        elif error.errno in NO_SPACE and not self.journal.is_new:
            self.on_disk_full()
        else:  # earlier writes may be lost too, so a retry would be unsafe
            raise error

    def execute_effects(self) -> None:
        """Execute, in order, the effects whose records are synced."""
        while self.effects and self.effects[0][0] <= self.synced_writes:
            _, effect = self.effects.popleft()
            if isinstance(effect, Synced):
                self.synced_state = effect.state
            elif not isinstance(effect, Send):
                self.perform(effect)
            elif effect.to == self.node:
                self.add(Receive(self.node, effect.message))
            elif isinstance(effect.message, self.timing.cumulative):
                self.queued_cumulative[effect.to] = effect.message
            else:
                self.network.send(effect.to, effect.message)
        self.send_cumulative()

    # Flow control.

    def send_cumulative(self) -> None:
        """Send each peer its latest cumulative message, or a probe if earlier data is overdue.

        On a slow link, a retransmission would queue up behind the message that it repeats.
        """
        now = self.clock.now()
        for node in list(self.queued_cumulative):
            sent = self.in_flight.get(node)
            if sent is None or (sent.deadline <= now and not sent.has_data):
                message = self.queued_cumulative.pop(node)
                has_data = self.timing.has_data(message)
                deadline = now + self.timing.interval
                self.in_flight[node] = InFlight(next(self.numbers), has_data, deadline)
                self.network.send(node, message)
            elif sent.deadline <= now:
                sent.deadline = now + self.timing.interval
                self.network.send(node, Probe(sent.number))

    def acknowledge(self, node: NodeId) -> None:
        """Record that ``node`` has received the last cumulative message."""
        sent = self.in_flight.pop(node, None)
        if sent and sent.has_data:
            self.queued_cumulative.pop(node, None)  # it would repeat the acknowledged data

    def on_probe(self, source: NodeId, probe: Probe | ProbeReply) -> None:
        """Handle a probe or its reply.

        A node sends its reply only after all earlier messages, including acknowledgements. So if
        the probed message is still unacknowledged when the reply arrives, it counts as lost.
        """
        sent = self.in_flight.get(source)
        if isinstance(probe, Probe):
            self.effects.append((self.required_write, Send(source, ProbeReply(probe.number))))
        elif sent and sent.number == probe.number:
            del self.in_flight[source]
        self.execute_effects()

    # A full disk.

    def on_disk_full(self) -> None:
        """Restart from the journal; until there is free space, persist only small records."""
        self.effects.clear()
        self.records.clear()
        self.required_write = self.synced_writes
        self.restart()
        if self.has_space:
            self.has_space = False
            self.check_disk_space()
        self.finish_batch()

    def check_disk_space(self) -> None:
        """Resume normal operation once there is free space."""
        self.has_space = self.journal.disk.has_space()
        if not self.has_space:
            self.clock.call_at(self.clock.now() + PAUSE, self.check_disk_space)

    def passive(self, event: Event, step: Step[State]) -> Step[State] | None:
        """Return what a node with a full disk does in place of ``step``: it votes, but never leads.

        A timeout loses its messages. The node thus forgets a silent leader without campaigning.
        """
        if isinstance(event, TimerFired) and event.timer != SNAPSHOT:
            only_sends = all(isinstance(effect, Send) for effect in step.effects)
            return Step(step.state) if only_sends else None
        if any(isinstance(effect, Lead) for effect in step.effects):
            return None
        records = [effect.record for effect in step.effects if isinstance(effect, Persist)]
        return step if all(map(self.journal.is_small, records)) else None

    # Timers.

    def timers(self) -> Iterable[Hashable]:
        """Return the timers that are set in the current state."""
        return self.protocol.timers(self.state) or ()

    def reset_election_timeout(self) -> None:
        """Reset the election timeout after a heartbeat."""
        regular = self.timing.regular
        self.deadlines = {timer: when for timer, when in self.deadlines.items() if timer in regular}

    def set_timers(self) -> None:
        """Start the timers that have become enabled, and cancel those that no longer are."""
        now = self.clock.now()
        self.deadlines = {
            timer: self.deadlines.get(timer) or now + self.timing.duration(timer, self.random)
            for timer in self.timers()
            if timer != SNAPSHOT  # write() fires the snapshot timer
        }
        earliest = min(self.deadlines.values(), default=math.inf)
        if earliest < self.next_alarm:
            self.next_alarm = earliest
            self.clock.call_at(earliest, partial(self.on_alarm, earliest))

    def on_alarm(self, alarm: float) -> None:
        """Fire the timers that have expired."""
        if alarm != self.next_alarm:
            return  # superseded by an earlier alarm
        self.next_alarm = math.inf
        due = [timer for timer in self.deadlines if self.is_due(timer)]
        for timer in due:
            self.add(TimerFired(timer))
        if not due:
            self.set_timers()

    def is_due(self, timer: Hashable) -> bool:
        """Return whether ``timer`` is still enabled and has expired."""
        is_enabled = timer in self.timers()
        return is_enabled and self.deadlines.get(timer, math.inf) <= self.clock.now()
