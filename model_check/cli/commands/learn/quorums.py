"""The command ``paxiom learn quorums``."""

from typing import Annotated

from paxiom.model_check.cli.options import AsJson
from paxiom.model_check.cli.output import show_result
from paxiom.model_check.learn.comparison.quorums import MAX_NODES, quorum_systems
from paxiom.model_check.learn.comparison.text import quorums_lines
from paxiom.model_check.targets.search import within


def quorums(
    *, nodes: Annotated[int, within(1, MAX_NODES)] = MAX_NODES, as_json: AsJson = False
) -> None:
    """Compare quorum systems: which quorums intersect, and how many failures are tolerated.

    Every set of nodes is tried. To check whether a protocol is safe with such quorums, use the
    options --phase1, --phase2 and --grid-rows when you run "paxiom check" on a Paxos model.

    :param nodes: Largest number of nodes.
    """
    systems = quorum_systems(nodes)
    show_result({"systems": systems}, lambda width: quorums_lines(systems, width), as_json=as_json)
