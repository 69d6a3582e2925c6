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
    """A machine that notes each step of its node, in the only group."""

    simulation: "TracedSimulation"

    def boot(self) -> None:
        """Begin to run the node, and watch its driver."""
        super().boot()
        self.note(Recover())
        watch(
            self.servers[0].driver,
            lambda event, step: self.note(seen(self.name, event), step.effects),
        )

    def cut_power(self) -> None:
        """End the node."""
        runs = self.process is not None
        super().cut_power()
        if runs:
            self.note(Fail(CRASH.label))

    def note(self, event: Event, effects: tuple[Effect, ...] = ()) -> None:
        """Add what has happened."""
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
    """A simulation with an account of all that happens at nodes."""

    machine = TracedMachine

    def __init__(self, *arguments: Any, **options: Any) -> None:
        self.moments: list[Moment] = []
        super().__init__(*arguments, **options)


def shortened_trace(cluster: Cluster, seed: int, server: type[Server] = Server) -> TraceDocument:
    """Return a run like that of ``seed``, which goes wrong, with few calls and faults.

    Without a call, all that follows happens at slightly different times. So a shorter schedule is
    tried with some other seeds, too.
    """
    seeds = [seed, *range(OTHERS)]

    def goes_wrong(shorter: Schedule) -> bool:
        for each in seeds:
            if run(cluster, each, shorter, server).judgement.unexplained:
                seeds[0] = each
                return True
        return False

    shortest = shortened(schedule(cluster.service, seed), goes_wrong)
    found = run(cluster, seeds[0], shortest, server, TracedSimulation).simulation
    assert isinstance(found, TracedSimulation)
    return trace_of(cluster, found.recorder, found.moments)
