"""Simulated runs as traces."""

from typing import Any

from paxiom.impl.protocol import Effect
from paxiom.impl.runtime.cluster import Cluster
from paxiom.impl.runtime.server import Server
from paxiom.model_check.chaos.simulated.cluster import Machine, Simulation
from paxiom.model_check.chaos.simulated.schedules import Schedule, run, schedule, shortened
from paxiom.model_check.chaos.tracing import CRASH, Moment, seen, trace_of, watch
from paxiom.model_check.model.model import Status
from paxiom.model_check.semantics.environment import Event, Fail, LocalState, Recover
from paxiom.model_check.traces.format import TraceDocument

OTHERS = 6  # seeds


class TracedMachine(Machine):
    """A machine that records each step of its node; there must be only one group."""

    simulation: "TracedSimulation"

    def boot(self) -> None:
        """Recover the node, and trace its driver."""
        super().boot()
        self.note(Recover())
        watch(
            self.servers[0].driver,
            lambda event, step: self.note(seen(self.name, event), step.effects),
        )

    def cut_power(self) -> None:
        """Crash the node."""
        runs = self.process is not None
        super().cut_power()
        if runs:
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
        self.simulation.moments.append(Moment(self.name, event, local, effects, events))


class TracedSimulation(Simulation):
    """A simulation that records the steps of all nodes."""

    machine = TracedMachine

    def __init__(self, *arguments: Any, **options: Any) -> None:
        self.moments: list[Moment] = []
        super().__init__(*arguments, **options)


def shortened_trace(cluster: Cluster, seed: int, server: type[Server] = Server) -> TraceDocument:
    """Shrink the failing run of ``seed`` to few calls and faults, and return its trace.

    Removing a call shifts the timing of everything after it, so each smaller schedule is also tried
    with other seeds.
    """
    seeds = [seed, *range(OTHERS)]

    def goes_wrong(shorter: Schedule) -> bool:
        for each in seeds:
            if run(cluster, each, shorter, server).judgement.violation:
                seeds[0] = each
                return True
        return False

    shortest = shortened(schedule(cluster.service, seed), goes_wrong)
    found = run(cluster, seeds[0], shortest, server, TracedSimulation).simulation
    assert isinstance(found, TracedSimulation)
    return trace_of(cluster, found.recorder, found.moments)
