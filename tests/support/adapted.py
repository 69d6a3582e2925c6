"""Models of the nodes in :mod:`support.voters`, under either adapter."""

import sys
from functools import cache
from typing import Annotated, Any

from paxiom import (
    Explanation,
    Faults,
    Model,
    Node,
    NodeId,
    Objects,
    Processes,
    Subject,
    Vary,
    always,
    node_ids,
)
from paxiom.model_check.semantics.adapter import Adapter
from support import voters
from support.checkout import SOURCE

ADAPTERS = "objects", "processes"
PROGRAM = sys.executable, "-S", "-I", str(SOURCE / "tests" / "support" / "voters.py")


@cache
def _node_class(name: str) -> type:
    return type(name, (getattr(voters, name), Node), {"__module__": __name__})


def adapted(adapter: str, node: str, nodes: tuple[NodeId, ...] = node_ids(3)) -> Adapter[Any]:
    """Return an adapter for the class with the name ``node``."""
    if adapter == "objects":
        return Objects(_node_class(node), nodes)
    return Processes([*PROGRAM, node], nodes)


def _both_lead(names: tuple[str, ...], one: Any, other: Any) -> Explanation:
    return Explanation(f"{names[0]} voted for {one.voted}, and {names[1]} for {other.voted}.")


@always(Subject.PAIR, explain=_both_lead)
def one_leader(one: Any, other: Any) -> bool:
    """No two nodes lead."""
    return not (one.leads and other.leads)


def election(
    *,
    adapter: str = "objects",
    node: str = "Hasty",
    live: str = "",
    crashes: Annotated[int, Vary(0, 1)] = 1,
) -> Model:
    """An election among three nodes. If ``live`` is given, the live nodes are of that class."""
    protocol = adapted(adapter, node)
    if live:
        object.__setattr__(protocol, "launch", adapted(adapter, live).launch)
    return Model(
        name="election", protocol=protocol, properties=(one_leader,), faults=Faults(crashes=crashes)
    )
