"""Record simulated runs, and convert them to traces."""

from typing import Any

from paxiom.impl.protocol import Effect
from paxiom.impl.runtime.cluster import Cluster
from paxiom.impl.runtime.server import Server
from paxiom.model_check.chaos.simulated.cluster import Machine, Simulation
from paxiom.model_check.chaos.simulated.schedules import Schedule, run, schedule, shrink_schedule
from paxiom.model_check.chaos.tracing import CRASH, NodeStep, checker_event, trace_of, watch
from paxiom.model_check.model.model import Status
from paxiom.model_check.semantics.environment import Event, Fail, LocalState, Recover
from paxiom.model_check.traces.format import TraceDocument

OTHER_SEEDS = 6  # additional seeds to try for each smaller schedule


class TracedMachine(Machine):
    """A machine that records each step of its node. The cluster must have only one group."""

    simulation: "TracedSimulation"

    def boot(self) -> None:
        """Start the node, and record its recovery and all its later steps."""
        super().boot()
        self.note(Recover())
        watch(
            self.servers[0].driver,
            lambda event, step: self.note(checker_event(self.name, event), step.effects),
        )

    def cut_power(self) -> None:
        """Crash the node."""
        was_running = self.process is not None
        super().cut_power()
        if was_running:
            self.note(Fail(CRASH.label))

    def note(self, event: Event, effects: tuple[Effect, ...] = ()) -> None:
        """Record a step."""
        if self.process:
            local = LocalState(
                Status.UP, self.servers[0].driver.state, self.servers[0].driver.journal.record
            )
        else:
            content = self.disk.content if self.intact is None else self.intact
            local = LocalState(CRASH.status, None, self.read(content).record)
        events = len(self.simulation.recorder.events)
        self.simulation.node_steps.append(NodeStep(self.name, event, local, effects, events))


class TracedSimulation(Simulation):
    """A simulation that records the steps of all nodes."""

    machine = TracedMachine

    def __init__(self, *arguments: Any, **options: Any) -> None:
        self.node_steps: list[NodeStep] = []
        super().__init__(*arguments, **options)


def shrunk_trace(cluster: Cluster, seed: int, server: type[Server] = Server) -> TraceDocument:
    """Shrink the failing run of ``seed`` by removing calls and faults, and return its trace.

    Removing a call shifts the timing of everything after it, so each smaller schedule is also tried
    with other seeds.
    """
    seeds = [seed, *range(OTHER_SEEDS)]

    def is_violated(shorter: Schedule) -> bool:
        for each in seeds:
            if run(cluster, each, shorter, server).linearizability.violation:
                seeds[0] = each
                return True
        return False

    shortest = shrink_schedule(schedule(cluster.service, seed), is_violated)
    simulation = run(cluster, seeds[0], shortest, server, TracedSimulation).simulation
    assert isinstance(simulation, TracedSimulation)
    return trace_of(cluster, simulation.recorder, simulation.node_steps)
