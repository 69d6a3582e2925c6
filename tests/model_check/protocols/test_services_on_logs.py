"""On VR and Zab, every reply of a replicated service is the result of one sequential execution."""

from collections.abc import Hashable
from dataclasses import dataclass, replace

import pytest

from paxiom import Faults, Model, Monitor, Reply, Subject, always, reachable
from paxiom.impl.service import Replicated
from paxiom.model_check.model.events import Emitted, MonitorEvent
from paxiom.model_check.protocols.replicas import of_server
from paxiom.model_check.protocols.zab.model import TCP
from paxiom.protocols import vr, zab
from support.models.mutants import assert_holds

Results = frozenset[tuple[Hashable, ...]]


@dataclass(frozen=True)
class Journal:
    """A service that returns all operations so far."""

    initial: tuple[Hashable, ...] = ()

    def apply(self, state: tuple[Hashable, ...], operation: Hashable) -> tuple[Hashable, Hashable]:
        return (*state, operation), (*state, operation)


class ReplyMonitor(Monitor):
    """Records the results in all replies."""

    def initial(self) -> Results:
        return frozenset()

    def watches(self, event: MonitorEvent) -> bool:
        return isinstance(event, Emitted) and isinstance(event.effect, Reply)

    def record(self, history: Hashable, event: MonitorEvent) -> Hashable:
        assert isinstance(history, frozenset)
        assert isinstance(event, Emitted)
        assert isinstance(event.effect, Reply)
        return history | {event.effect.value}


@always(Subject.HISTORY)
def one_execution(results: Results) -> bool:
    """All results are prefixes of one sequence."""
    longest = max(results, key=len, default=())
    return all(each == longest[: len(each)] for each in results)


@pytest.mark.thorough
@pytest.mark.parametrize(
    "log",
    [
        vr(nodes=2, views=1, operations=2, requests=3, faults=Faults()),
        zab(nodes=2, leaders=1, epochs=1, requests=2, value_count=2, network=TCP, faults=Faults()),
    ],
    ids=["vr with a retry", "zab with a reset"],
)
def test_replies_agree_with_one_execution(log: Model) -> None:
    commands = tuple(log.commands)

    @reachable(Subject.HISTORY)
    def all_are_executed(results: Results) -> bool:
        """The service executes the clients' commands."""
        return commands in results

    assert_holds(
        replace(
            log,
            protocol=Replicated(log=log.log_protocol, service=Journal()),
            properties=(one_execution, all_are_executed),
            monitor=ReplyMonitor(),
            observe=lambda replica: replica.applied,
            bounds=tuple(map(of_server, log.bounds)),
            symmetry=(),
        )
    )
