"""The invariant that a node which restarts with its disk takes part again.

A node that has lost its disk retires, and termination asks nothing of a node that has retired. A
protocol that retired after every crash would therefore terminate, although it soon has no quorum.
"""

from collections.abc import Callable
from typing import Any

from paxiom.model_check.model.model import Model
from paxiom.spec.property import Observations, Property, Subject, always


def rejoining(
    model: Model, takes_part: Callable[[Any], bool] = lambda _: True
) -> tuple[Property, ...]:
    """Return the invariant for ``after_gst``, or nothing if the faults do not let it fail.

    It needs ``rounds=``, with which every crashed node has restarted by GST. An observation does
    not say why a node is absent, so the invariant counts: only a crash-stop or a disk loss excuses
    a node.

    Args:
        model: The model before GST.
        takes_part: Whether a node takes part, given its observation after GST. A model that
            observes a retired node as DOWN does not need it.
    """
    excused = model.faults.crash_stops + model.faults.disk_losses
    if not model.faults.allow_recovery_from_disk or excused >= len(model.fallible):
        return ()

    def absent(nodes: Observations) -> list[str]:
        return [name for name in nodes.names if nodes[name] is None or not takes_part(nodes[name])]

    def explain(_names: tuple[str, ...], nodes: Observations) -> str:
        return (
            "Every node that can restart has done so, but these take no part: "
            f"{', '.join(absent(nodes))}. The crash-stops and disk losses with which this model "
            f"was built account for at most {excused}. Check that start() persists a record, and "
            "that recover() resumes from it."
        )

    @always(Subject.NODES, explain=explain)
    def restarted_nodes_take_part(nodes: Observations) -> bool:
        """No more nodes are down or retired than may stop permanently or lose their disks."""
        return len(absent(nodes)) <= excused

    return (restarted_nodes_take_part,)
