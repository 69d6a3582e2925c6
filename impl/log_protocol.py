"""The interface of replicated logs, which the runtime and replicated services require."""

from collections.abc import Hashable
from typing import Any, ClassVar, cast

from paxiom.impl.names import NodeId
from paxiom.impl.protocol import Protocol, Step, at_most_one
from paxiom.impl.requests import ConfChange, Members, Rejection


class LogProtocol[State: Hashable, Message: Hashable](Protocol[State, Message]):
    """A protocol that replicates a log, such as Raft or Multi-Paxos.

    It emits :class:`~paxiom.Apply` for each committed entry, in log order, and
    :class:`~paxiom.Lead` when a node becomes leader. The defaults describe a log with fixed
    membership that is never compacted and that orders reads like writes.
    """

    is_own_service: ClassVar[bool] = False  # whether it executes the commands itself

    def read(self, state: State, command: Any, /) -> Step[State] | None:
        """Handle a read-only ``command``. By default, it is treated like any other request.

        Emit ``Reply(command)`` once the local state machine may serve the command.
        """
        return at_most_one(self.request(state, command))

    def command(self, entry: Any, /) -> Hashable:
        """Return the client command in a log ``entry``, or None if it has none."""
        return cast("Hashable", entry)

    def compact(self, state: State, machine: Any, /) -> Step[State]:
        """Compact the log when the ``SNAPSHOT`` timer fires.

        ``machine`` is a snapshot of the state machine after all entries applied so far.
        """
        raise NotImplementedError

    def members(self, state: State, /) -> Members:
        """Return the members in this node's configuration, with their addresses if known."""
        return tuple((node, "") for node in self.nodes)

    def rejection(self, state: State, change: ConfChange, /) -> Rejection | None:
        """Return the reason to reject a configuration change, or None if it can be proposed."""
        return Rejection("this cluster's protocol does not support membership changes")

    def leader_hint(self, state: State, /) -> NodeId | None:
        """Return the leader, if this node knows it, so that clients can be redirected."""
        return None

    def is_heartbeat(self, state: State, source: NodeId, message: Message, /) -> bool:
        """Any message from the leader resets the election timeout."""
        leader = self.leader_hint(state)
        return leader is not None and leader == source
