"""What ``paxiom learn compare`` and ``paxiom learn quorums`` print."""

from collections.abc import Iterator, Mapping, Sequence

from rich.text import Text

from paxiom.model_check.explore.result import Verdict
from paxiom.model_check.learn.comparison.fault_tolerance import ToleranceRecord
from paxiom.model_check.learn.comparison.measure import SIZES, Cost, ProtocolRecord
from paxiom.model_check.learn.comparison.quorums import QuorumRecord
from paxiom.model_check.learn.comparison.reads import ReadRecord
from paxiom.model_check.view.text.layout import HEAD, count, hang, table

MEASURED = (
    f"Measured with {SIZES[0]} to {SIZES[-1]} nodes. Delays: message delays until the node that "
    "took the request learns the decision; a client waits two more, for its request and the "
    "reply. Messages: all that are sent. Nodes: the smallest cluster that decides a value with 1, "
    "2 or 3 nodes down from the start; use paxiom check for safety. For Byzantine faults: the "
    "smallest cluster that the protocol is designed for and that decides with those nodes down."
)
LEADERS = (
    "Counted from when a node campaigns or the leader's failure is detected, so timeouts are not "
    "included. Viewstamped Replication begins with a leader."
)
READS = (
    "Delays: until the node that took the request can respond; a follower may also have to wait "
    "for a heartbeat to learn the commit index. Disks: the nodes that write. Leases assume "
    "bounded clock drift."
)
EXPLORED = (
    "From every state visited, with at most that many crash-stop failures, an execution that "
    "decides was sought. No message is lost, except when one of Zab's connections closes. For "
    "Byzantine faults, the protocol's safety properties were checked instead. Bounds: {}."
)
QUORUMS = (
    "1/2: reads tolerate one crash, writes two. x: some quorums do not intersect as required. "
    "-: no such system. Byzantine: f of 3f+1 nodes may be faulty, and two quorums share over f. "
    "Read quorums are compared only with write quorums, as the two phases of Paxos require; "
    "Raft's election quorums must also intersect each other."
)


def protocols_lines(protocols: Sequence[ProtocolRecord], width: int) -> Iterator[Text]:
    """Yield the tables of measurements and of each protocol's terminology."""
    yield from table(
        ("protocol", "faults", "nodes for 1, 2, 3", "delays", "messages"),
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
    yield from hang("", MEASURED, width)
    yield Text()
    yield from table(
        ("a new leader", "delays", "messages", "leader lost to next value", "messages"),
        [
            (each.name, *_cells(each.leader), *_cells(each.change))
            for each in protocols
            if each.leader and each.change
        ],
    )
    yield Text()
    yield from hang("", LEADERS, width)
    yield Text()
    heads = ("protocol", *protocols[0].concepts)
    yield from table(heads, [(each.name, *each.concepts.values()) for each in protocols])


def _cells(cost: Cost) -> tuple[str, str]:
    return ", ".join(map(str, cost.delays)), cost.messages


def reads_lines(reads: Sequence[ReadRecord], width: int) -> Iterator[Text]:
    """Yield the table of read costs."""
    yield from table(
        ("a read in Raft", "delays", "messages", "disks"),
        [(each.name, *_cells(each.read), each.disks) for each in reads],
    )
    yield Text()
    yield from hang("", READS, width)


def tolerance_lines(
    explored: Mapping[str, Sequence[ToleranceRecord]], width: int
) -> Iterator[Text]:
    """Yield a line for each search, in red if it contradicts the measurements."""
    found = [(name, each) for name, searches in explored.items() for each in searches]
    yield from table(
        ("explored", "nodes", "faults", "found"),
        [(name, f"{each.nodes}", f"{each.faults}", _outcome(each)) for name, each in found],
        [each.verdict is each.expected for _, each in found],
    )
    yield Text()
    bounds = "; ".join(f"{name} {', '.join(each[0].bounds)}" for name, each in explored.items())
    yield from hang("", EXPLORED.format(bounds), width)


def _outcome(search: ToleranceRecord) -> str:
    visited = count(search.states, "distinct state" if search.symmetry > 1 else "state")
    if search.verdict is Verdict.INCOMPLETE:
        return f"unknown: {search.stopped} ({visited})"
    if search.steps is None:
        found = "safe in" if search.is_byzantine else "a decision can follow from"
        return f"{found} each of {visited}"
    found = "unsafe" if search.is_byzantine else "no deciding execution was found"
    return f"{found} after {count(search.steps, 'step')}"


def quorums_lines(
    systems: Mapping[str, Sequence[QuorumRecord | None]], width: int
) -> Iterator[Text]:
    """Yield a table of quorum systems by cluster size, and quorums that do not intersect."""
    sizes = range(1, max(map(len, systems.values())) + 1)
    yield Text("Crashes tolerated, in the worst case", HEAD)
    heads = ("nodes", *map(str, sizes))
    yield from table(heads, [(name, *map(_survived, facts)) for name, facts in systems.items()])
    yield Text()
    yield from hang("", QUORUMS, width)
    for name, facts in systems.items():
        for size, each in zip(sizes, facts, strict=True):
            if each and each.apart:
                one, other = ("{" + ", ".join(quorum) + "}" for quorum in each.apart)
                yield from hang("", f"{name}, {size} nodes: {one} and {other}.", width)
                break


def _survived(facts: QuorumRecord | None) -> str:
    if facts is None:
        return "-"
    if facts.apart:
        return "x"
    reads, writes = facts.reads_survive, facts.writes_survive
    return f"{reads}" if reads == writes else f"{reads}/{writes}"
