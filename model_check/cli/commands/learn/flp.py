"""The command ``paxiom learn flp``."""

from paxiom.impl.ben_or import BenOr
from paxiom.model_check.cli.options import OutputFile
from paxiom.model_check.cli.output import save, show
from paxiom.model_check.learn.flp.page import page_of_map
from paxiom.model_check.learn.flp.text import flp_lines
from paxiom.model_check.learn.flp.valency import INPUTS, explore


def flp(*, html: OutputFile | None = None) -> None:
    """Show the theorem of Fischer, Lynch and Paterson on a protocol.

    No deterministic protocol always decides if messages may take any time and one node may stop.
    The protocol is Ben-Or's, which decides with the help of a coin, without that coin.

    :param html: Save all states to this file, as a page for the browser on which you are the
        network and choose which message arrives next.
    """
    maps = [explore(inputs) for inputs in INPUTS]
    (undecided,) = (each for each in maps if each.bivalent)
    if html:
        save(html, page_of_map(undecided))
    with_coin = explore(undecided.inputs, BenOr, apart=1)
    show(lambda width: flp_lines(maps, with_coin, width))
