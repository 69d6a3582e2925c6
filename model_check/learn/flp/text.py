"""The output of ``paxiom learn flp``, and descriptions of Ben-Or's steps."""

from collections.abc import Iterator
from typing import Any

from rich.text import Text

from paxiom.impl.ben_or import Awaited, Node, Proposal, Report
from paxiom.model_check.explore.liveness.graph import Behaviour
from paxiom.model_check.learn.flp.valency import ValencyMap, acting_node
from paxiom.model_check.semantics.global_state import round_free_key
from paxiom.model_check.view.text.layout import HEAD, row, rows, table

VERBS = {Awaited.REPORTS: "reports", Awaited.PROPOSALS: "proposes"}


def last_sent(node: Node) -> str:
    """Describe the last message that a node sent."""
    (sent_value,) = (value for sender, value in node.heard if sender == node.id)
    return f"{VERBS[node.awaits]} {sent_value or 'nothing'}"


def description(valency: ValencyMap, state: int, action: Any, to: int) -> str:
    """Describe the delivery that leads from one state to another."""
    messages = [
        each.message
        for each, _ in valency.global_states[state].flight
        if round_free_key(each) == action
    ]
    message: Report | Proposal = min(messages, key=lambda each: each.round)
    verb = VERBS[Awaited.REPORTS if isinstance(message, Report) else Awaited.PROPOSALS]
    (node,) = (
        each.state
        for each in valency.global_states[to].locals
        if each.state.id == acting_node(action)
    )
    response = f"decides {node.decided}" if node.decided else last_sent(node)
    return f"{node.id} hears that {action[0]} {verb} {message.value or 'nothing'}, and {response}"


def flp_lines(maps: list[ValencyMap], with_coin: ValencyMap, width: int) -> Iterator[Text]:
    """Illustrate the FLP theorem; ``maps`` has one entry for each choice of inputs."""
    yield Text("Ben-Or's protocol without its coin, among n1, n2 and n3", HEAD)
    yield Text()
    yield from table(
        ("inputs", "states", "can decide"),
        [
            (" ".join(each.inputs), f"{len(each.undecided):,}", " or ".join(each.possible[0]))
            for each in maps
        ],
    )
    for each in maps:
        if lasso := each.nondeciding_lasso():
            yield from _lasso_lines(each, lasso, width)
    yield Text()
    yield Text("With the coin", HEAD)
    fields = {
        "states": f"{len(with_coin.undecided):,}, with no node more than a round ahead",
        "can decide": f"{len(with_coin.can_decide):,} of them",
        "will decide": f"{len(with_coin.will_decide):,} of them, with probability 1, whatever the "
        "order of messages",
    }
    yield from rows(fields.items(), width)


def _lasso_lines(valency: ValencyMap, lasso: Behaviour, width: int) -> Iterator[Text]:
    """Yield a fair behaviour that never decides, and the reason why one always exists."""
    steps = lasso.stem + (lasso.cycle or ())
    targets = [*(state for state, _ in steps[1:]), lasso.end]
    yield Text()
    yield Text("Every message is delivered, and no node ever decides", HEAD)
    initial = (
        f"{each.state.id} {last_sent(each.state)}" for each in valency.global_states[0].locals
    )
    yield from row("start", ", ".join(initial), width)
    for number, ((state, action), to) in enumerate(zip(steps, targets, strict=True), start=1):
        yield from row(str(number), description(valency, state, action, to), width)
    yield from row("cycle", f"from step {len(lasso.stem) + 1} on, a round later", width)
    yield Text()
    yield Text("Why such a behaviour always exists", HEAD)
    preserved = valency.bivalent.intersection(*map(valency.stays_bivalent, valency.nodes))
    stuck = frozenset[int]().union(*map(valency.stuck_without, valency.nodes))
    fields = {
        "two suffice": f"in {len(valency.undecided - stuck):,} of {len(valency.undecided):,} "
        "states: if one node is silent, the other two can decide, so no node waits for all three",
        "bivalent": f"{len(valency.bivalent):,} states, from which either value can be decided",
        "stay bivalent": f"{len(preserved):,} of them: for any given node, the other nodes can "
        "take steps first, so that the state after the given node's step is still bivalent",
    }
    yield from rows(fields.items(), width)
