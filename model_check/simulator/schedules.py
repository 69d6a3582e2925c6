"""Schedules of client calls and faults, generated from a seed."""

from dataclasses import dataclass
from functools import partial
from itertools import islice
from random import Random
from typing import Any, NamedTuple

from paxiom.impl.names import NodeId
from paxiom.impl.runtime.cluster import Cluster
from paxiom.impl.runtime.server import Server
from paxiom.impl.service import Service, read_only
from paxiom.impl.services.kv import Get, KeyValueStore
from paxiom.model_check.simulator.cluster import EVERYWHERE, FAULTS, STEP, TIMEOUT, Simulator
from paxiom.model_check.simulator.workloads import KEYS, calls_of
from paxiom.spec.properties.histories import LinearizabilityResult, Recorded, overlap

CLIENTS = 5
CALLS = 200
FAULT_COUNT = 7
SECONDS = 20.0  # the duration of the fault phase
RECOVERY = 5.0  # seconds in the recovery phase, which follows it
FINAL_TIMEOUT = 30.0  # seconds within which a call must be answered after recovery
JITTER = 0.005  # the largest random delay of a call, in seconds
RETRY_DELAY = 0.01  # seconds until a busy client is tried again
SHORT_TIMEOUT = (0.5, 2.0)  # the range of an impatient client's timeout, in seconds
IMPATIENT_CALLS = 10  # that client must get a response to one of so many calls


@dataclass(frozen=True, slots=True)
class ScheduledCall:
    """A client's call. It starts at time ``at``, or later if the previous call is pending."""

    at: float
    client: int
    operation: Any


@dataclass(frozen=True, slots=True)
class FaultEvent:
    """A fault that lasts for ``seconds``, at the node with index ``node``.

    If ``node`` is None, the leader is affected. The fault is injected just after the next response
    to a client, because an acknowledged write is most likely to be lost at that moment.
    """

    at: float
    fault: str
    node: int | None
    seconds: float


@dataclass(frozen=True, slots=True)
class SilentLeader:
    """After all other entries, the leader falls silent, and clients call ``operation``.

    This fault lasts until the calls are over, so a client cannot just wait for it to heal.
    """

    operation: Any
    timeout: float  # the seconds that the impatient client waits


Schedule = tuple[ScheduledCall | FaultEvent | SilentLeader, ...]


def schedule(service: Service, seed: int) -> Schedule:
    """Generate a schedule, with at least one power cut of all machines."""
    random = Random(f"schedule {seed}")  # noqa: S311 - must be reproducible
    calls = _draw_calls(service, random)
    faults = _draw_faults(random)
    silence = SilentLeader(calls[-1].operation, random.uniform(*SHORT_TIMEOUT))
    return (*calls, *faults, silence)


def _draw_calls(service: Service, random: Random) -> list[ScheduledCall]:
    """Draw rounds in which all clients call at about the same time, and then the final calls."""
    operations = calls_of(service, random)
    interval = SECONDS * CLIENTS / CALLS
    calls = []
    for number, operation in enumerate(islice(operations, CALLS)):
        round_number, client = divmod(number, CLIENTS)
        time = round_number * interval + random.uniform(0, JITTER)
        calls.append(ScheduledCall(time, client, operation))
    is_store = isinstance(service, KeyValueStore)  # final reads detect lost writes
    final_operations = map(Get, KEYS) if is_store else islice(operations, CLIENTS)
    for number, operation in enumerate(final_operations):
        calls.append(ScheduledCall(SECONDS + RECOVERY, number % CLIENTS, operation))
    return calls


def _draw_faults(random: Random) -> list[FaultEvent]:
    other_faults = [name for name in FAULTS if name != "outage"]
    faults = ["outage", *random.sample(other_faults, FAULT_COUNT - 1)]
    return [
        FaultEvent(
            at=random.uniform(SECONDS / 10, SECONDS * 9 / 10),
            fault=fault,
            node=random.choice([None, None, 0, 1, 2]),
            seconds=random.uniform(0.5, 4),
        )
        for fault in faults
    ]


class InjectedFault(NamedTuple):
    """A fault that has occurred."""

    time: float
    fault: str
    node: NodeId


@dataclass(frozen=True, slots=True)
class SimulatorResult:
    """A finished run of the simulator, with its faults and the result of checking its history.

    ``final`` holds the calls made after all faults had ended. ``is_client_stuck`` says that a
    client did not find the successor of a silent leader.
    """

    simulator: Simulator
    faults: list[InjectedFault]
    linearizability: LinearizabilityResult
    final: list[Recorded]
    is_client_stuck: bool

    @property
    def is_stuck(self) -> bool:
        """Whether a final read got no response, or no final call got one.

        An unanswered write is not enough on its own: a write legitimately gets no response if its
        session expires first.
        """
        unanswered = [call for call in self.final if call.result is None]
        if unanswered and len(unanswered) == len(self.final):
            return True
        return any(read_only(call.operation) for call in unanswered)

    @property
    def has_failed(self) -> bool:
        """Whether the history is not linearizable, a node has failed, or anything is stuck."""
        if self.is_stuck or self.is_client_stuck:
            return True
        return bool(self.linearizability.violation or self.simulator.failures)

    @property
    def has_failover_and_concurrency(self) -> bool:
        """Whether the run had a failover and concurrent conflicting calls."""
        simulator = self.simulator
        has_failover = len(simulator.elections) > simulator.cluster.groups
        return has_failover and overlap(simulator.recorder.calls.values())


def silence_leader(simulator: Simulator, entry: SilentLeader) -> bool:
    """Pause the leader, and return whether an impatient client is stuck.

    The other nodes may lack a quorum. So the client counts as stuck only if a patient client gets
    a response both before and after its calls.
    """
    ask_patiently = partial(simulator.call_and_wait, entry.operation, 0, TIMEOUT)
    ask_impatiently = partial(simulator.call_and_wait, entry.operation, 1, entry.timeout)
    simulator.leader.pause()
    if not ask_patiently():
        return False
    if any(ask_impatiently() for _ in range(IMPATIENT_CALLS)):
        return False
    return ask_patiently()


def run(
    cluster: Cluster,
    seed: int,
    entries: Schedule | None = None,
    server: type[Server] = Server,
    simulator_class: type[Simulator] = Simulator,
) -> SimulatorResult:
    """Run the schedule of a seed, or the given ``entries``."""
    simulator = simulator_class(cluster, seed, clients=CLIENTS, server=server)
    return _Player(simulator).play(schedule(cluster.service, seed) if entries is None else entries)


class _Player:
    """Carries out one schedule in a simulator."""

    def __init__(self, simulator: Simulator) -> None:
        self._simulator = simulator
        self._world = simulator.world
        self._recorder = simulator.recorder
        self._machines = list(simulator.machines.values())
        self._faults: list[InjectedFault] = []
        self._final: list[int] = []  # the recorder's numbers for the final calls

    def play(self, entries: Schedule) -> SimulatorResult:
        """Run the fault phase, the remaining calls and any silence, and heal after each."""
        simulator = self._simulator
        self._run_fault_phase([entry for entry in entries if not isinstance(entry, SilentLeader)])
        simulator.heal()
        calls = [entry for entry in entries if isinstance(entry, ScheduledCall)]
        while len(self._recorder.calls) < len(calls):
            self._world.run(STEP)
        simulator.heal()
        silences = [entry for entry in entries if isinstance(entry, SilentLeader)]
        is_client_stuck = any(silence_leader(simulator, entry) for entry in silences)
        simulator.heal()
        linearizability = self._recorder.check()
        final = [self._recorder.calls[number] for number in self._final]
        return SimulatorResult(simulator, self._faults, linearizability, final, is_client_stuck)

    def _run_fault_phase(self, entries: list[ScheduledCall | FaultEvent]) -> None:
        for entry in entries:
            if isinstance(entry, ScheduledCall):
                self._world.call_at(entry.at, partial(self._call, entry))
            else:
                inject = partial(self._inject, entry)
                self._world.call_at(entry.at, partial(self._simulator.at_next_response, inject))
        latest = max((entry.at for entry in entries), default=0)
        self._world.run(min(SECONDS, RECOVERY + latest))

    def _call(self, entry: ScheduledCall) -> None:
        if not self._simulator.is_free(entry.client):
            self._world.call_at(self._world.now + RETRY_DELAY, partial(self._call, entry))
            return
        is_final = entry.at >= SECONDS + RECOVERY
        if is_final:
            self._final.append(len(self._recorder.times))
        self._simulator.call(entry.client, entry.operation, FINAL_TIMEOUT if is_final else TIMEOUT)

    def _inject(self, entry: FaultEvent) -> None:
        simulator = self._simulator
        world = self._world
        machines = self._machines
        machine = simulator.leader if entry.node is None else machines[entry.node % len(machines)]
        if not simulator.inject(entry.fault, machine):
            return
        self._faults.append(InjectedFault(world.now, entry.fault, machine.name))
        affected = machines if entry.fault in EVERYWHERE else [machine]
        for target in affected:
            if target is machine or simulator.inject(entry.fault, target):
                world.call_at(world.now + entry.seconds * world.random.uniform(0.8, 1), target.heal)
