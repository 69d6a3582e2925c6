"""The output of ``paxiom learn compare`` and ``paxiom learn quorums``."""

from collections.abc import Iterator, Mapping, Sequence

from rich.text import Text

from paxiom.model_check.explore.result import Verdict
from paxiom.model_check.learn.comparison.fault_tolerance import ToleranceRecord
from paxiom.model_check.learn.comparison.measure import SIZES, MeasuredCost, ProtocolRecord
from paxiom.model_check.learn.comparison.quorums import QuorumRecord
from paxiom.model_check.learn.comparison.reads import ReadRecord
from paxiom.model_check.view.text.layout import HEAD, count, hang, table

DECISION_LEGEND = (
    f"Measured with {SIZES[0]} to {SIZES[-1]} nodes. Message delays are counted until the node "
    "that received the request learns the decision; the client's request and the reply add two "
    "more. Every message between nodes is counted. The third column gives the minimum number of "
    "nodes needed to decide when 1, 2 or 3 of them are initially dead; a Byzantine protocol must "
    "also be designed to tolerate that many faults. Safety is not checked here: use `paxiom check`."
)
ELECTION_LEGEND = (
    "Counting starts when a node campaigns or detects the leader's failure, so timeouts are not "
    "included. Viewstamped Replication starts with a leader and needs no initial election."
)
READ_LEGEND = (
    "Message delays are counted until the node that received the request can respond; a follower "
    "may also have to wait for a heartbeat to learn the commit index. The last column is the "
    "number of nodes that write to disk. Leases assume bounded clock skew."
)
TOLERANCE_LEGEND = (
    "Each search checks that a decision is reachable from every visited state, with up to the "
    "given number of crash-stop failures. Messages are not lost, except when one of Zab's "
    "connections closes. For Byzantine faults, the search checks the protocol's safety properties "
    "instead. Bounds: {}."
)
QUORUM_LEGEND = (
    "An entry such as 1/2 means that reads tolerate one crash and writes tolerate two. An x means "
    "that some quorums do not intersect as required, and a dash that the system does not exist at "
    "that size. In the Byzantine system, f of 3f+1 nodes may be faulty, and any two quorums must "
    "share more than f nodes. Read quorums are checked only against write quorums, which suffices "
    "for the two phases of Paxos; Raft's election quorums must also intersect each other."
)


def protocols_lines(protocols: Sequence[ProtocolRecord], width: int) -> Iterator[Text]:
    """Yield the tables of measurements and of each protocol's terminology."""
    yield from table(
        ("protocol", "faults", "nodes (f = 1, 2, 3)", "delays", "messages"),
        [
            (
                each.name,
                each.fault,
                ", ".join("more" if n is None else str(n) for n in each.nodes_for_faults),
                *_cells(each.value),
            )
            for each in protocols
        ],
    )
    yield Text()
    yield from hang("", DECISION_LEGEND, width)
    yield Text()
    yield from table(
        ("protocol", "election delays", "messages", "failover delays", "messages"),
        [
            (each.name, *_cells(each.leader), *_cells(each.change))
            for each in protocols
            if each.leader and each.change
        ],
    )
    yield Text()
    yield from hang("", ELECTION_LEGEND, width)
    yield Text()
    headers = ("protocol", *protocols[0].concepts)
    yield from table(headers, [(each.name, *each.concepts.values()) for each in protocols])


def _cells(cost: MeasuredCost) -> tuple[str, str]:
    return ", ".join(map(str, cost.delays)), cost.messages


def reads_lines(reads: Sequence[ReadRecord], width: int) -> Iterator[Text]:
    """Yield the table of read costs."""
    yield from table(
        ("a read in Raft", "delays", "messages", "disk writes"),
        [(each.name, *_cells(each.read), each.disks) for each in reads],
    )
    yield Text()
    yield from hang("", READ_LEGEND, width)


def tolerance_lines(
    explored: Mapping[str, Sequence[ToleranceRecord]], width: int
) -> Iterator[Text]:
    """Yield a line for each search; it is red if the verdict contradicts the measurements."""
    rows = [(name, each) for name, searches in explored.items() for each in searches]
    yield from table(
        ("explored", "nodes", "faults", "result"),
        [(name, f"{each.nodes}", f"{each.faults}", _outcome(each)) for name, each in rows],
        [each.verdict is each.expected for _, each in rows],
    )
    yield Text()
    bounds = "; ".join(f"{name} {', '.join(each[0].bounds)}" for name, each in explored.items())
    yield from hang("", TOLERANCE_LEGEND.format(bounds), width)


def _outcome(search: ToleranceRecord) -> str:
    visited = count(search.states, "distinct state" if search.symmetry > 1 else "state")
    if search.verdict is Verdict.INCOMPLETE:
        return f"unknown: {search.stopped} ({visited})"
    if search.steps is None:
        verdict = "safe in" if search.is_byzantine else "a decision is reachable from"
        return f"{verdict} each of {visited}"
    steps = count(search.steps, "step")
    if search.is_byzantine:
        return f"unsafe after {steps}"
    return f"after {steps}, no decision is reachable within the bounds"


def quorums_lines(
    systems: Mapping[str, Sequence[QuorumRecord | None]], width: int
) -> Iterator[Text]:
    """Yield a table of quorum systems by cluster size, then quorums that fail to intersect."""
    sizes = range(1, max(map(len, systems.values())) + 1)
    yield Text("Crashes tolerated, in the worst case", HEAD)
    headers = ("nodes", *map(str, sizes))
    yield from table(
        headers, [(name, *map(_tolerance_cell, records)) for name, records in systems.items()]
    )
    yield Text()
    yield from hang("", QUORUM_LEGEND, width)
    for name, records in systems.items():
        for size, each in zip(sizes, records, strict=True):
            if each and each.counterexample:
                first, second = ("{" + ", ".join(quorum) + "}" for quorum in each.counterexample)
                yield from hang("", f"{name}, {size} nodes: {first} and {second}.", width)
                break


def _tolerance_cell(record: QuorumRecord | None) -> str:
    if record is None:
        return "-"
    if record.counterexample:
        return "x"
    reads, writes = record.read_tolerance, record.write_tolerance
    return f"{reads}" if reads == writes else f"{reads}/{writes}"
