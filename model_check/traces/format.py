"""The trace format: one record class for each kind of JSON object in a trace file.

docs/traces/format.md explains the fields. Files are validated against these records, and
``msgspec.json.schema(TraceDocument)`` returns the JSON Schema. A ``Json`` field holds a value from
the protocol, encoded as described in :mod:`paxiom.model_check.base.json_values`.
"""

from typing import Annotated, Final, Literal

from msgspec import UNSET, Meta, Struct, UnsetType
from msgspec.structs import force_setattr

from paxiom.impl.protocol import Fairness
from paxiom.model_check.base.json_values import Change, Json
from paxiom.model_check.model.environment import Delivery, Status
from paxiom.model_check.semantics.declarations import Alternative
from paxiom.spec.property import Kind, Subject

VERSION: Final = 6


def paxiom_version() -> str:
    """Return the installed version of paxiom."""
    from importlib.metadata import PackageNotFoundError, version  # noqa: PLC0415 - slow to import

    try:
        return version("paxiom")
    except PackageNotFoundError:
        return "unknown"


# --- the model ---------------------------------------------------------------------------------


class NetworkSummary(Struct, frozen=True, kw_only=True, omit_defaults=True):
    """The network model. If ``senders`` is false, messages do not identify their sender.

    If ``newest`` is true, a new message replaces any message in flight that differs from it only
    in its round numbers.

    The two nodes of each pair in ``partitioned`` cannot reach each other.
    """

    delivery: Delivery
    lossy: bool
    drops: int | None
    senders: bool
    resets: int | None = None
    newest: bool = False
    partitioned: list[list[str]] = []
    keeps_ignored: bool = False


class RequestsSummary(Struct, frozen=True, kw_only=True):
    """The nodes that receive client requests, their commands, and the request limit per node."""

    nodes: list[str]
    commands: list[Json]
    per_node: int | None


class RoleSummary(Struct, frozen=True, kw_only=True):
    """A role, the class of its protocol, and its nodes."""

    name: str
    protocol: str
    nodes: list[str]


class ModelSummary(Struct, frozen=True, kw_only=True):
    """The model that was checked, and its bounds."""

    name: str
    protocol: str
    nodes: list[str]
    network: NetworkSummary
    faults: dict[str, int | Literal["unlimited"]]
    skew: int | None
    requests: list[RequestsSummary]
    scope: list[str]
    bounds: list[str]
    symmetry: list[list[Json]]
    roles: list[RoleSummary] = []
    fallible: list[str] | None = None  # the nodes that may fail, if the faults are confined
    empty_at_gst: bool = False
    network_after_gst: NetworkSummary | None = None
    transition_system: bool = False  # if true, the only node holds the whole state
    assumptions: dict[str, str] = {}  # keyed by topic, such as fairness or GST
    facts: dict[str, Json] = {}  # all of this and the constants, by identifier: see facts.py


class Origin(Struct, frozen=True, kw_only=True, omit_defaults=True):
    """How to rebuild the model: a target and its options, among which may be "mutant".

    ``defaults`` has the values that the other options had.
    """

    target: str | None = None
    options: dict[str, Json] = {}
    defaults: dict[str, Json] = {}


class PropertySummary(Struct, frozen=True, kw_only=True):
    """A property of the model."""

    name: str
    description: str
    kind: Kind
    subject: Subject


class TypeRecord(Struct, frozen=True, kw_only=True, omit_defaults=True):
    """The unions in an annotation.

    Attributes:
        members: The number of types that it allows, other than None.
        optional: Whether it allows None.
        parts: The annotation of a collection's items, those of its keys and values, or one for each
            position of a tuple.
    """

    members: int = 1
    optional: bool = False
    parts: list[TypeRecord] = []


class ClassRecord(Struct, frozen=True, kw_only=True):
    """A class of records, with the annotation of each field."""

    name: str
    fields: dict[str, TypeRecord]


class InFlightRecord(Struct, frozen=True, kw_only=True):
    """A message in flight, with its multiplicity."""

    source: str
    to: str
    message: Json
    copies: Annotated[int, Meta(ge=1, le=9_999)]


class ViolatedProperty(PropertySummary, frozen=True, kw_only=True):
    """The property that is violated or, in an inconclusive trace, still pending.

    ``parts`` are the entries of the history variable that contradict each other. ``message`` is the
    message in flight for which a ``Subject.MESSAGE`` property is false.
    """

    explanation: str | None
    parts: list[Json]
    message: InFlightRecord | None = None
    error: str | UnsetType = UNSET  # what the predicate raised, and where
    false_after: int | UnsetType = UNSET  # the step of the evidence, unless that is the last


# --- states and steps --------------------------------------------------------------------------


class LocalRecord(Struct, frozen=True, kw_only=True):
    """The local state of a node; ``state`` is null while it is down."""

    status: Status
    state: Json
    disk: Json


class NodeRecord(LocalRecord, frozen=True, kw_only=True):
    """A node in the initial state; ``shows`` is its observation, the part that properties read."""

    node: str
    shows: Json
    alternative: Alternative | None = None  # set if ``start`` offers several steps


class FoundQuorumRecord(Struct, frozen=True, kw_only=True):
    """A quorum that a handler found; ``field`` names the protocol's quorum-system field."""

    field: str
    members: list[str]


class SourceRecord(Struct, frozen=True, kw_only=True):
    """The text of a function that a step executed; ``first`` is the number of its first line."""

    file: str
    function: str
    first: int
    text: str


class LinesRecord(Struct, frozen=True, kw_only=True):
    """The line that decided a step, and all the lines that its handler executed."""

    file: str
    line: int
    function: str
    own: bool  # whether that line is the user's or a mutant's
    executed: list[tuple[int, int]]  # an index into the document's sources, and a line number


class InitialRecord(Struct, frozen=True, kw_only=True):
    """The initial state."""

    nodes: Annotated[list[NodeRecord], Meta(min_length=1)]
    flight: list[InFlightRecord]
    history: Json
    violates: list[str]
    examples: list[str]


class EventRecord(Struct, frozen=True, kw_only=True):
    """An event at a node. ``discards`` is true if the node takes a message without handling it."""

    node: str
    action: str
    event: dict[str, Json]
    source: str | None
    message: Json
    discards: bool | UnsetType = UNSET

    def __post_init__(self) -> None:
        if self.discards is UNSET:  # an older file of this version has only the name of the action
            is_delivery = self.event.get("$") == "Deliver"
            force_setattr(self, "discards", is_delivery and self.action.startswith("discard "))


class StepRecord(EventRecord, frozen=True, kw_only=True):
    """A step, and the state after it.

    ``after`` is null if the handler raised. ``untrusted`` is true if the source is Byzantine.
    """

    number: int
    effects: list[dict[str, Json]]
    fault: str | None
    error: str | None
    raised_at: str | None = None
    changes: list[Change]
    after: LocalRecord | None
    flight: list[InFlightRecord]
    history: Json
    shows: Json
    quorums: list[FoundQuorumRecord]
    violates: list[str]
    examples: list[str]
    untrusted: bool = False
    alternative: Alternative | None = None  # set if the handler offers several steps
    lines: LinesRecord | None = None
    process: str | UnsetType = UNSET  # in a transition system, the process that takes the step
    logged: list[str] | UnsetType = UNSET  # the lines of a log that the step explains


class FairnessRecord(EventRecord, frozen=True, kw_only=True):
    """A fairness constraint on the cycle of a lasso.

    The cycle satisfies the constraint either because it takes the action at step ``taken``, or
    because the action is disabled after step ``disabled``. If ``fairness`` is "none", the action
    need never be taken.
    """

    fairness: Fairness
    taken: int | None
    disabled: int | None
    reset: int | None = None  # the step at which a heartbeat resets this election timer


class CycleRecord(Struct, frozen=True, kw_only=True):
    """The cycle of a lasso: step ``first`` and all later steps repeat forever.

    If there are no such steps, the behaviour stutters in its last state. ``raises`` is true if
    the round numbers increase with each repetition. ``renumbered`` then pairs each message that is
    in flight after the last step with its counterpart before step ``first``.
    """

    first: Annotated[int, Meta(ge=1)]
    raises: bool
    constraints: list[FairnessRecord]
    renumbered: list[tuple[Json, Json]] = []
    timed_out: list[str] = []  # the nodes whose election timeouts interfere in the cycle


class EvidenceRecord(Struct, frozen=True, kw_only=True):
    """A value that the violated property read: a node's observation, or the history variable."""

    of: str
    value: Json
    before: Json = UNSET


class UnexplainedRecord(Struct, frozen=True, kw_only=True):
    """A line of a log, and what the model could log in its place, each as the text of its JSON."""

    place: str
    text: str
    possible: list[str]


class LogVerdict(Struct, frozen=True, kw_only=True):
    """The verdict on the logs that a trace is to explain."""

    verdict: Literal["PASSED", "VIOLATED", "INCOMPLETE"]
    summary: str
    unexplained: list[UnexplainedRecord] = []
    assumed: str | UnsetType = UNSET  # of the silent steps, if no run explains the logs
    warnings: list[str] = []  # and findings


# --- documents ---------------------------------------------------------------------------------


class TraceDocument(Struct, frozen=True, kw_only=True, tag_field="format", tag="paxiom trace"):
    """A trace of a model, with enough detail to display it without the model."""

    version: Literal[6]
    paxiom: str
    model: ModelSummary
    origin: Origin | None
    verdict: Literal["VIOLATED", "INCOMPLETE", "EXAMPLE"]
    shortest: bool
    property: ViolatedProperty | None
    properties: list[PropertySummary]
    initial: InitialRecord
    steps: list[StepRecord]
    evidence: list[EvidenceRecord]
    goal: str | UnsetType = UNSET  # the ``reachable`` property to which an example leads
    lanes: list[str] | UnsetType = UNSET  # in a transition system, also of processes that never act
    cycle: CycleRecord | None = None
    bound: str | None = None  # the bound that the last step exceeds
    gst: int | None = None  # the step after which GST occurs
    flight_at_gst: list[InFlightRecord] | None = None  # the messages that GST leaves in flight
    confirmed: bool | UnsetType = UNSET  # true if live nodes of existing code reproduced the trace
    sources: list[SourceRecord] = []
    unions: list[ClassRecord] | UnsetType = UNSET  # the classes whose annotations have unions
    within_bounds: bool = True  # false if a counterexample needs the model's bounds lifted
    searched: Annotated[int, Meta(ge=0)] = 0  # the states of the search that found it, if one did
    logs: list[str] | UnsetType = UNSET  # the files, if the trace is to explain logs
    log_verdict: LogVerdict | UnsetType = UNSET  # unless the trace violates a property

    def __post_init__(self) -> None:
        """Check constraints that the types cannot express; ``msgspec`` adds the location."""
        if any(step.number != number for number, step in enumerate(self.steps, start=1)):
            raise ValueError(f"`steps` must be numbered from 1 to {len(self.steps)}")
        if (self.property is None) != (self.verdict == "EXAMPLE"):
            raise ValueError("`property` must be null if the verdict is EXAMPLE, and only then")
        if self.cycle and self.cycle.first > len(self.steps) + 1:
            raise ValueError(f"`cycle` begins after the last step, which is step {len(self.steps)}")
        if self.gst is not None and not 0 <= self.gst <= len(self.steps):
            raise ValueError(
                f"`gst` must be the number of a step (at most {len(self.steps)}), or 0"
            )
