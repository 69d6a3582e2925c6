"""The command ``paxiom learn flp``."""

from paxiom.impl.ben_or import BenOr
from paxiom.model_check.cli.options import OutputFile
from paxiom.model_check.cli.output import save, show
from paxiom.model_check.learn.flp.page import valency_page
from paxiom.model_check.learn.flp.text import flp_lines
from paxiom.model_check.learn.flp.valency import INPUTS, explore


def flp(*, html: OutputFile | None = None) -> None:
    """Demonstrate the impossibility result of Fischer, Lynch and Paterson (FLP).

    No deterministic protocol guarantees consensus in an asynchronous system where one node may
    crash. The demonstration uses Ben-Or's randomized protocol without its coin flips.

    :param html: Save the state graph to this file as an interactive HTML page, on which you can
        choose the order of message delivery.
    """
    valency_maps = [explore(inputs) for inputs in INPUTS]
    (bivalent,) = (each for each in valency_maps if each.bivalent)
    if html:
        save(html, valency_page(bivalent))
    with_coin = explore(bivalent.inputs, BenOr, max_gap=1)
    show(lambda width: flp_lines(valency_maps, with_coin, width))
