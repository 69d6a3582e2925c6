"""Stateright's other two registers: a single copy, and the one of Attiya, Bar-Noy and Dolev.

Sources: github.com/stateright/stateright at ab8c8be (0.31.0), examples/single-copy-register.rs and
examples/linearizable-register.rs; see :mod:`support.models.stateright.register`.
"""

from dataclasses import dataclass, replace
from typing import Any

from paxiom.impl.protocol import Send, Step, broadcast
from paxiom.model_check.model.environment import Delivery, Network
from paxiom.model_check.model.model import Model
from support.models.stateright.register import (
    Get,
    GetOk,
    Put,
    PutOk,
    RegisterSystem,
    register_model,
)

Stamp = tuple[int, int]  # logical clock, server


@dataclass(frozen=True, slots=True, kw_only=True)
class SingleCopySystem(RegisterSystem):
    """Independent servers with one value each; linearizable only with a single server."""

    def boot(self, number: int) -> tuple[()]:
        """Nothing written."""
        return ()

    def serve(
        self,
        server: tuple[str, ...],
        source: int,
        message: Any,
    ) -> Step[tuple[str, ...]] | None:
        match message:
            case Put(request, value):
                return Step((value,), (Send(self.nodes[source], PutOk(request)),))
            case Get(request):
                value = server[0] if server else None
                return Step(server, (Send(self.nodes[source], GetOk(request, value)),))
        return None


# --- the register of Attiya, Bar-Noy and Dolev -------------------------------------------------


@dataclass(frozen=True, slots=True)
class Query:
    """Request a server's value and timestamp."""

    request: int


@dataclass(frozen=True, slots=True)
class AckQuery:
    """Answer a query."""

    request: int
    stamp: Stamp
    value: str | None


@dataclass(frozen=True, slots=True)
class Record:
    """Ask a server to store a value, unless it has a higher timestamp."""

    request: int
    stamp: Stamp
    value: str | None


@dataclass(frozen=True, slots=True)
class AckRecord:
    """Acknowledge a Record."""

    request: int


@dataclass(frozen=True, slots=True)
class Querying:
    """Phase 1 of a put of ``written``, or of a get: gather the values of a majority."""

    request: int
    client: int
    written: str | None
    answers: frozenset[tuple[int, tuple[Stamp, str | None]]]


@dataclass(frozen=True, slots=True)
class Recording:
    """Phase 2: store the value at a majority, then reply with PutOk or GetOk."""

    request: int
    client: int
    response: PutOk | GetOk
    acks: frozenset[int]


@dataclass(frozen=True, slots=True)
class Replica:
    """A server's value and timestamp, and the client operation in progress."""

    number: int
    stamp: Stamp
    value: str | None = None
    phase: Querying | Recording | None = None

    def keep(self, stamp: Stamp, value: str | None) -> Replica:
        """Adopt a value with a higher timestamp."""
        return replace(self, stamp=stamp, value=value) if stamp > self.stamp else self


@dataclass(frozen=True, slots=True, kw_only=True)
class ReplicatedSystem(RegisterSystem):
    """Servers that replicate the register."""

    def boot(self, number: int) -> Replica:
        """Start unwritten, with this server's lowest timestamp."""
        return Replica(number, (0, number))

    def serve(self, server: Replica, source: int, message: Any) -> Step[Replica] | None:
        """Serve clients one at a time, other servers always."""
        sender = self.nodes[source]
        match message, server.phase:
            case ((Put(request, _) | Get(request)), None):
                written = message.value if isinstance(message, Put) else None
                own = frozenset({(server.number, (server.stamp, server.value))})
                begun = replace(server, phase=Querying(request, source, written, own))
                return Step(begun, broadcast(self.other_servers(server.number), Query(request)))
            case Query(request), _:
                answer = AckQuery(request, server.stamp, server.value)
                return Step(server, (Send(sender, answer),))
            case Record(request, stamp, value), _:
                return Step(server.keep(stamp, value), (Send(sender, AckRecord(request)),))
            case AckQuery(request, stamp, value), Querying(current) if request == current:
                return self._on_answer(server, server.phase, source, (stamp, value))
            case AckRecord(request), Recording(current) if request == current:
                return self._on_ack(server, server.phase, source)
        return None

    def _on_answer(
        self, server: Replica, phase: Querying, source: int, answer: tuple[Stamp, str | None]
    ) -> Step[Replica]:
        """When a majority has answered, have the latest value, or the new one, recorded."""
        answers = frozenset((dict(phase.answers) | {source: answer}).items())
        if len(answers) != self.majority:
            return Step(replace(server, phase=replace(phase, answers=answers)))
        response: PutOk | GetOk
        if phase.written is None:
            stamp, value = max((each for _, each in answers), key=lambda each: each[0])
            response = GetOk(phase.request, value)
        else:
            latest = max(stamp for _, (stamp, _) in answers)
            stamp, value = (latest[0] + 1, server.number), phase.written
            response = PutOk(phase.request)
        own = frozenset({server.number})
        recording = Recording(phase.request, phase.client, response, own)
        record = Record(phase.request, stamp, value)
        return Step(
            replace(server.keep(stamp, value), phase=recording),
            broadcast(self.other_servers(server.number), record),
        )

    def _on_ack(self, server: Replica, phase: Recording, source: int) -> Step[Replica] | None:
        """When a majority has recorded it, answer the client."""
        if source in phase.acks:
            return None
        acks = phase.acks | {source}
        if len(acks) != self.majority:
            return Step(replace(server, phase=replace(phase, acks=acks)))
        answer = Send(self.nodes[phase.client], phase.response)
        return Step(replace(server, phase=None), (answer,))


def single_copy(clients: int = 2, servers: int = 1) -> Model:
    """``single-copy-register check CLIENTS``."""
    system = SingleCopySystem(servers=servers, clients=clients)
    return register_model("Stateright's single copy", system)


def replicated(clients: int = 2, servers: int = 2, *, fifo: bool = False) -> Model:
    """``linearizable-register check CLIENTS``, which has 3 servers; its test has 2.

    ``fifo`` gives the network that Stateright calls ``ordered``.
    """
    system = ReplicatedSystem(servers=servers, clients=clients)
    model = register_model("Stateright's replicated register", system)
    return replace(model, network=Network(delivery=Delivery.FIFO)) if fifo else model
