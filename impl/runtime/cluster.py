"""The configuration that all nodes of a cluster share, and the codecs derived from it."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from functools import cached_property
from hashlib import sha256
from inspect import signature
from typing import Any, Union

from paxiom.impl.hints import type_hints
from paxiom.impl.log_protocol import LogProtocol
from paxiom.impl.protocol import exactly_one
from paxiom.impl.runtime.digests import Digest, DigestedReplicated
from paxiom.impl.runtime.encoding.codec import Codec, UnsupportedTypeError
from paxiom.impl.runtime.encoding.differences import Difference
from paxiom.impl.runtime.fingerprint import fingerprint
from paxiom.impl.runtime.messages import (
    MAX_RESULT,
    Greeting,
    OtherGroup,
    SyncStamp,
    ToClient,
    ToNode,
    ToPeer,
)
from paxiom.impl.runtime.timing import Timing
from paxiom.impl.service import (
    Batch,
    Close,
    Failure,
    Open,
    Replicated,
    Service,
    SessionExpired,
    Sessions,
)

LIFETIME = 3_600  # seconds without a request in the log, after which a client's session expires


@dataclass(frozen=True, kw_only=True)
class Cluster:
    """A ``service`` replicated by the protocol ``log``, and the settings of its nodes.

    ``name`` is the name of the service, and ``protocol`` is the name of the protocol. Keys are
    sharded over ``groups`` independent logs. If the protocol or ``sessions`` is a mutant,
    ``mutant`` is its name. A node rejects peers and data directories whose cluster description,
    ``str(cluster)``, differs from its own. ``constants`` has a digest of each constant that the
    service reads, by its name. ``admitted`` is the service in the form in which its scan lets it
    run. The fingerprint and the type hints are always those of ``service``.
    """

    name: str
    service: Service
    protocol: str
    log: LogProtocol[Any, Any]
    timing: Timing
    mutant: str | None = None
    sessions: type[Sessions] = Sessions
    groups: int = 1
    constants: Mapping[str, str] = field(default_factory=dict)
    admitted: Service | None = None

    def __str__(self) -> str:
        mutant = f" with the mutant {self.mutant}" if self.mutant else ""
        groups = f" in {self.groups} groups" if self.groups > 1 else ""
        nodes = ", ".join(self.log.nodes)
        return f"{self.name} on {self.protocol}{mutant}{groups}, nodes {nodes}"

    @cached_property
    def replicated(self) -> Replicated:
        """The protocol that nodes run: the log, combined with the service and client sessions."""
        validated = ValidatedService(self.admitted or self.service, self.codec_of_service)
        return DigestedReplicated(
            log=self.log, service=self.sessions(service=validated, lifetime=LIFETIME)
        )

    @property
    def message(self) -> Any:
        """The type of the messages between nodes."""
        types = type_hints(self.log.receive)["message"] | Digest | ToPeer
        return tuple[SyncStamp, types]  # type: ignore[valid-type]  # it depends on the protocol

    @cached_property
    def codec_of_service(self) -> Codec:
        """The codec for the service's values; an unsupported type raises UnsupportedTypeError."""
        codec = Codec(unchecked=hints_of(self.service))
        codec.check(self.service.initial)
        return codec

    @cached_property
    def codec(self) -> Codec:
        """The codec for the journal and for messages between nodes."""
        state = type(exactly_one(self.log.start(self.log.nodes[0])).state)
        sessions = (
            *type_hints(Sessions.apply).values(),
            Batch,
            Open,
            Close,
            Failure,
            SessionExpired,
        )
        types = self.message, state, *sessions, Difference, Greeting
        return Codec(*types, unchecked=hints_of(self.service))

    @cached_property
    def codec_of_clients(self) -> Codec:
        """The codec for messages between clients and nodes."""
        return codec_of_clients(*hints_of(self.service))

    @cached_property
    def code(self) -> str:
        """The fingerprint of the service."""
        self.codec_of_service  # noqa: B018 - evaluated to validate the service
        return fingerprint(self.service)

    @property
    def version(self) -> str:
        """What must be the same on all nodes: the service's fingerprint, and its constants."""
        digests = " ".join(f"{name}={digest}" for name, digest in sorted(self.constants.items()))
        return f"{self.code} {sha256(digests.encode()).hexdigest()[:16]}" if digests else self.code


@dataclass(frozen=True, slots=True)
class ValidatedService:
    """A ``service`` whose operations fail if the new state or the result cannot be serialized."""

    service: Service
    codec: Codec

    @property
    def initial(self) -> Any:
        """The state before any operation."""
        return self.service.initial

    def apply(self, state: Any, operation: Any) -> tuple[Any, Any]:
        """Apply ``operation``, and validate its result and the changed parts of the state."""
        after, result = self.service.apply(state, operation)
        require_storable(self.codec, state, after, result)
        return after, result


def require_storable(codec: Codec, before: Any, after: Any, result: Any) -> None:
    """Reject a state or a result of ``apply`` that a node could not store or send.

    Raises:
        UnsupportedTypeError: If a value has no place in ``codec``.
        ValueError: If the result is too large.
    """
    codec.check(after, before)
    codec.check(result)
    if result is not None and (size := len(codec.encode(result))) > MAX_RESULT:
        raise ValueError(f"the result has {size:,} bytes; the limit is {MAX_RESULT:,}")


def operation_decoder(hints: tuple[Any, ...]) -> Callable[[bytes], Any]:
    """Return the function by which a node reads an operation, given the hints of its service.

    That function raises MalformedError or UnsupportedTypeError if the operation contradicts a hint.
    """
    codec = Codec(*hints, Open, Close)
    decode = codec.decoder(Union[hints[0], Open, Close])  # noqa: UP007 - Any has no |

    def decode_and_check(payload: bytes) -> Any:
        operation = decode(payload)
        codec.check(operation)
        return operation

    return decode_and_check


def hints_of(service: Service) -> tuple[Any, ...]:
    """Return the type hints of the service's ``apply``, starting with the operation's type."""
    try:
        hints = type_hints(service.apply)
        _, operation = signature(service.apply).parameters
    except (NameError, ValueError) as error:
        remedy = f"write apply(self, state, operation) with hints that can be resolved ({error})"
        raise UnsupportedTypeError(f"the values of {type(service).__name__}", remedy) from None
    return hints.pop(operation, Any), *hints.values()


def codec_of_clients(*hints: Any) -> Codec:
    """Return a codec for the messages between nodes and the clients of a service."""
    types = Open, Close, Failure, SessionExpired, OtherGroup, Greeting, ToNode, ToClient
    return Codec(*types, unchecked=hints)
