"""The FLP impossibility result, computed on Ben-Or's protocol with three nodes.

    python examples/consensus/flp.py

Source: Fischer, Lynch and Paterson, "Impossibility of Distributed Consensus with One Faulty
Process", JACM 1985. A state is *bivalent* if both decisions are still reachable. Some initial state
is bivalent (lemma 2), and any node can take a step, possibly after others, that leaves the state
bivalent (lemma 3). Hence some behaviour delivers every message and never decides.
"""

from collections import defaultdict
from collections.abc import Iterator
from dataclasses import replace
from itertools import pairwise
from math import inf
from typing import Any

import networkx as nx

from paxiom import NodeId, Send, Step, Value, node_ids
from paxiom.impl.ben_or import VALUES, Awaited, BenOr, Node, Proposal, Report, WithoutCoin

NODES = node_ids(3)
Envelope = tuple[NodeId, NodeId, Any]  # sender, receiver, message
State = tuple[tuple[Node, ...], frozenset[Envelope]]


def is_stale(node: Node, message: Report | Proposal) -> bool:
    """Whether ``node`` has finished the phase that ``message`` belongs to."""
    phases = list(Awaited)
    phase = Awaited.REPORTS if isinstance(message, Report) else Awaited.PROPOSALS
    return (message.round, phases.index(phase)) < (node.round, phases.index(node.awaits))


def after(state: State, *steps: Step[Node]) -> State:
    """Apply steps, drop stale messages, and renumber rounds so that the slowest node is in 1."""
    nodes = {node.id: node for node in state[0]}
    flight = set(state[1])
    for step in steps:
        nodes[step.state.id] = step.state
        flight |= {(step.state.id, e.to, e.message) for e in step.effects if isinstance(e, Send)}
    past = min(node.round for node in nodes.values()) - 1
    return tuple(replace(node, round=node.round - past) for node in nodes.values()), frozenset(
        (source, to, replace(message, round=message.round - past))
        for source, to, message in flight
        if not is_stale(nodes[to], message)
    )


def moves(protocol: BenOr, state: State) -> Iterator[tuple[NodeId, str, State]]:
    """Yield each node's next steps and where they lead. Both sides of a coin are one move."""
    nodes, flight = state
    for node in nodes:
        for coin in protocol.timers(node):
            yield node.id, f"{node.id} tosses a coin", after(state, protocol.fire(node, coin))
        for source, to, message in sorted(flight, key=str):
            if to == node.id and (step := protocol.receive(node, source, message)):
                verb = "reports" if isinstance(message, Report) else "proposes"
                move = f"{to} hears that {source} {verb} {message.value or 'nothing'}"
                yield to, move, after((nodes, flight - {(source, to, message)}), step)


def explore(inputs: str, kind: type[BenOr] = WithoutCoin, max_gap: float = inf) -> nx.DiGraph:
    """Return the graph of all states up to the first decision. The initial state comes first."""
    protocol = kind(nodes=NODES, stops=1)
    reports = (protocol.report(Node(n), Value(v)) for n, v in zip(NODES, inputs, strict=True))
    queue = [after(((), frozenset()), *reports)]
    graph = nx.DiGraph({queue[0]: []})
    for state in queue:  # the list grows during the loop
        for node, move, successor in moves(protocol, state):
            is_end = any(peer.decided or peer.round > 1 + max_gap for peer in successor[0])
            if successor not in graph and not is_end:
                queue.append(successor)
            graph.add_edge(state, successor, node=node, move=move)
    graph.graph["undecided"] = queue
    return graph


def reaching(graph: nx.DiGraph, goal: set[State], silent: NodeId | None = None) -> set[State]:
    """Return the states that can reach ``goal`` without a step of the node ``silent``."""
    back = nx.DiGraph((to, state) for state, to, node in graph.edges(data="node") if node != silent)
    back.add_nodes_from(goal)
    return {state for layer in nx.bfs_layers(back, list(goal)) for state in layer}


def can_decide(graph: nx.DiGraph, value: Value, silent: NodeId | None = None) -> set[State]:
    """Return the states from which ``value`` can be decided."""
    decided = {state for state in graph if any(node.decided == value for node in state[0])}
    return reaching(graph, decided, silent) - decided


def stays_within(graph: nx.DiGraph, region: set[State], node: NodeId) -> set[State]:
    """Return the states from which ``node`` can step into ``region``, possibly after the others."""
    ready = {state for state, to, by in graph.edges(data="node") if by == node and to in region}
    return reaching(graph, ready, silent=node)


def trap(graph: nx.DiGraph, region: set[State]) -> set[State]:
    """Return the part of ``region`` that the network need never leave, whatever the coins show."""
    outcomes = defaultdict(set)
    for state, to, move in graph.out_edges(region, data="move"):
        outcomes[state, move].add(to)
    kept = {state for (state, _), ends in outcomes.items() if ends <= region}
    return region if kept == region else trap(graph, kept)


def main() -> None:
    """Print the argument."""
    print("Ben-Or's protocol without its coin, among n1, n2 and n3")
    for inputs in ("000", "001", "011", "111"):  # up to symmetry
        graph = explore(inputs)
        states = graph.graph["undecided"]
        valency = " or ".join(value for value in VALUES if states[0] in can_decide(graph, value))
        print(f"  inputs {inputs}: {len(states)} states, can decide {valency}")

    graph = explore("011")
    start, *_ = states = graph.graph["undecided"]
    cycle = min((nx.shortest_path(graph, start, last) for last in graph.pred[start]), key=len)
    print("\nWith inputs 011, every message is delivered, and no node ever decides")
    for number, edge in enumerate(pairwise([*cycle, start]), start=1):
        print(f"  {number}. {graph.edges[edge]['move']}")
    print("  and again from step 1, a round later")

    zero, one = VALUES
    bivalent = can_decide(graph, zero) & can_decide(graph, one)
    preserved = bivalent.intersection(*(stays_within(graph, bivalent, node) for node in NODES))
    tolerant = set.intersection(
        *(can_decide(graph, zero, silent) | can_decide(graph, one, silent) for silent in NODES)
    )
    print("\nWhy such a behaviour always exists")
    print(
        f"  any two nodes can decide without the third in {len(tolerant)} of {len(states)} states"
    )
    print(f"  {len(bivalent)} states are bivalent")
    print(f"  {len(preserved)} of them can stay bivalent, whichever node must take a step")

    graph = explore("011", BenOr, max_gap=1)  # or two nodes could toss forever without the third
    undecided = set(graph.graph["undecided"])
    deciding = can_decide(graph, zero) | can_decide(graph, one)
    certain = deciding - reaching(graph, trap(graph, undecided))
    print("\nWith the coin, as long as no node is more than a round ahead")
    print(f"  states       {len(undecided):,}")
    print(f"  will decide  {len(certain):,} of them, with probability 1, in any order of messages")


if __name__ == "__main__":
    main()
