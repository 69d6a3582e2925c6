"""The transport of a simulated client, which runs the same ``ClientCore`` as a real client."""

from collections.abc import Hashable
from dataclasses import dataclass
from functools import partial
from typing import TYPE_CHECKING, NoReturn

from paxiom.impl.names import NodeId
from paxiom.impl.requests import Request
from paxiom.impl.runtime.client_core import AddressBook, ClientCore
from paxiom.impl.runtime.cluster import Cluster
from paxiom.impl.runtime.messages import Status, Welcome
from paxiom.impl.runtime.server import Server
from paxiom.model_check.simulator.world import Process

if TYPE_CHECKING:
    from paxiom.model_check.simulator.cluster import Machine, Simulator


def reraise(error: Exception) -> NoReturn:
    """End the run: an exception in a client is a bug, whatever faults were injected."""
    raise error


class SimulatedClient:
    """A client of one consensus group, on a simulated network where addresses are node names."""

    def __init__(self, simulator: Simulator, name: str, group: int) -> None:
        self.simulator = simulator
        self.name = name
        self.group = group
        self.connections: dict[str, SimulatedConnection] = {}
        clock = Process(simulator.world, ahead=0, rate=1, on_error=reraise)
        random = simulator.world.random
        book = AddressBook(simulator.cluster.log.nodes)
        self.core = ClientCore(book, clock, self, lambda: f"{random.getrandbits(48):012x}")

    @property
    def is_free(self) -> bool:
        """Return whether no call is pending."""
        return not self.core.calls

    def connect(self, address: str) -> None:
        """Open a connection."""
        connection = SimulatedConnection(self, self.simulator.machines[NodeId(address)])
        self.connections[address] = connection
        self.simulator.transmit(self.name, address, None, connection.accept, is_reliable=True)

    def send(self, address: str, message: Hashable) -> None:
        """Send a request or a probe."""
        connection = self.connections[address]
        arrive = partial(connection.machine.do, partial(connection.handle, message), self.group)
        if not self.simulator.transmit(self.name, address, message, arrive):
            connection.close()

    def close(self, address: str) -> None:
        """End a connection."""
        self.connections[address].close()


@dataclass(eq=False)
class SimulatedConnection:
    """A connection that ends when it loses a message. Unlike TCP, it may reorder messages."""

    client: SimulatedClient
    machine: Machine
    is_open: bool = True

    @property
    def cluster(self) -> Cluster:
        """The cluster that the machine belongs to."""
        return self.machine.simulator.cluster

    def accept(self) -> None:
        """Accept the connection at the machine, or refuse it if the node is down."""
        self.machine.connections.append(self)
        self.machine.do(self.welcome, self.client.group)
        if not self.machine.process:
            self.close()

    def welcome(self, server: Server) -> None:
        """Complete the handshake."""
        members = tuple((node, str(node)) for node, _ in server.driver.members)
        self.respond(Welcome(self.cluster.name, members))

    def handle(self, message: Hashable, server: Server) -> None:
        """Pass a request to the server, or answer a probe, as the real ``GroupHandler`` does."""
        if self.is_open and isinstance(message, Request):
            operation = self.cluster.codec.encode(message.operation)
            server.request(message, self, len(operation) + len(message.client))
        elif self.is_open:
            self.respond(_status_of(server))

    def respond(self, message: Hashable) -> None:
        """Send a message to the client."""
        endpoints = (self.machine.name, self.client.name)
        arrive = partial(self.receive, message)
        simulator = self.client.simulator
        is_reliable = isinstance(message, Welcome)
        if not simulator.transmit(*endpoints, message, arrive, is_reliable=is_reliable):
            simulator.world.call_at(simulator.world.now, self.close)  # after the server's step

    def receive(self, message: Hashable) -> None:
        """Pass a message to the client's core."""
        if self.is_open:
            self.client.core.receive(self.machine.name, message)

    def close(self) -> None:
        """Drop the messages in flight, and notify both ends."""
        if self.is_open:
            self.is_open = False
            client = self.client
            node = self.machine.name
            self.machine.do(lambda server: server.disconnect(self), client.group)
            reset = partial(client.core.disconnected, node, "connection reset")
            client.simulator.transmit(node, client.name, None, reset, is_reliable=True)


def _status_of(server: Server) -> Status:
    """Return the answer to a probe, in which a client reads none of the numbers."""
    return Status(
        server.node,
        server.leader,
        term=0,
        applied=0,
        waiting=0,
        completed_requests=0,
        elections_won=0,
        leader_changes=0,
        lost_messages=0,
        syncs=0,
        last_sync=0,
        busy=0,
        up=0,
    )
