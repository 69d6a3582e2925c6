"""Bounds that lead the search to lost writes B and C of docs/cases/pysyncobj.md.

They were written with the bugs in mind. A hint only removes behaviours, so a counterexample is
also one of the model without hints.
"""

from dataclasses import replace

from model import TCP, model

from paxiom import Bound, Model, node_ids

n1, n2, n3, n4, n5 = node_ids(5)


def hinted(plain, *bounds, candidates, partitioned, capacity):
    """Let one node stand in each term, and send requests only to the last of them."""

    def may_stand(node):
        name = node.raft.selfNode.id
        term = node.raft.raftCurrentTerm
        return node.raft._SyncObj__votedForNodeId != name or name in candidates[term - 1 : term]

    return replace(
        plain,
        network=replace(plain.network, partitioned=partitioned, capacity=capacity),
        requests=replace(plain.requests, nodes=candidates[-1:]),
        bounds=(*plain.bounds, Bound(f"the candidates are {candidates}", may_stand), *bounds),
        symmetry=(),
    )


def snapshot() -> Model:
    """Lost write B: the first chunk of a snapshot commits an entry of a deposed leader."""
    network = replace(TCP, resets=1)
    plain = model(
        nodes=3, requests=1, network=network, compaction=True, only="state machine safety"
    )
    return hinted(plain, candidates=(n1, n2), partitioned=((n1, n3),), capacity=2)


def stale_reply() -> Model:
    """Lost write C: a leader counts a reply from its earlier term."""
    # For each node and term, the terms of the entries that its log may have.
    logs = {
        (n1, 1): {(0,), (0, 1), (0, 1, 1)},
        (n1, 2): {(0, 1, 1), (0, 2)},
        (n1, 3): {(0, 2), (0, 2, 3)},
        (n2, 1): {(0,), (0, 1), (0, 1, 1)},
        (n3, 2): {(0,), (0, 2)},
        (n3, 3): {(0, 2), (0, 2, 3)},
    }

    def has_listed_log(node):
        allowed = logs.get((node.raft.selfNode.id, node.raft.raftCurrentTerm), {(0,)})
        return tuple(term for term, _ in node.log()) in allowed

    return hinted(
        model(nodes=5, terms=3, requests=1, heartbeats=1, only="durability"),
        Bound("the logs are as listed", has_listed_log),
        candidates=(n1, n3, n1),
        partitioned=((n2, n3), (n2, n4), (n2, n5), (n1, n5), (n4, n5)),
        capacity=None,
    )
