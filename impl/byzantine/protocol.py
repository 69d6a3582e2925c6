"""The interface of protocols that are checked with Byzantine faults."""

from collections.abc import Hashable, Iterable
from typing import Any, ClassVar

from paxiom.impl.names import NodeId
from paxiom.impl.protocol import Protocol, Step


class ByzantineProtocol[State: Hashable, Message: Hashable](Protocol[State, Message]):
    """A protocol that also defines what a Byzantine node can send.

    ``Faults(byzantine=...)`` requires such a protocol. A Byzantine node sends the messages that
    the two methods below list, and replays those that it has received. A verdict covers no other
    message, so also list the messages that a receiver must reject.

    Attributes:
        broadcast_types: Message types that correct nodes always send to all other nodes. A
            Byzantine node replays these only to their signer, since every other node has already
            been sent them. This reduces the state space. It does not apply with crashes or
            partitions, which can keep a broadcast from some nodes.
    """

    broadcast_types: ClassVar[tuple[type, ...]] = ()

    @property
    def tolerates(self) -> int | None:
        """The number of Byzantine nodes that the protocol tolerates, or None if unspecified."""
        return None

    def byzantine_messages(self, node: NodeId, /) -> Iterable[Message]:
        """Return every message that a Byzantine ``node`` can sign on its own, valid or not.

        The checker sends all of them to every other node. Since each may arrive at any time or
        never, that covers every choice of what to send to whom.
        """
        raise NotImplementedError

    def byzantine_receive(
        self, collected: Any, node: NodeId, source: NodeId, message: Message, /
    ) -> Step[Any] | None:
        """Return a step with the messages that a Byzantine ``node`` can send given ``message``.

        Override this if the protocol has certificates, which are built from the signatures of
        other nodes. ``collected`` is the state of the step that was last returned, initially None.
        Return None if the message is of no use to the node.
        """
        return None
