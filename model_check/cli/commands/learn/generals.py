"""The command ``paxiom learn generals``."""

from collections.abc import Iterator
from typing import Annotated

from cyclopts import Parameter
from rich.text import Text

from paxiom.model_check.cli.exit_codes import SUCCESS, VIOLATED
from paxiom.model_check.cli.options import AsJson
from paxiom.model_check.cli.output import show_result
from paxiom.model_check.learn.generals.strategies import MAX_GENERALS, winning_strategy
from paxiom.model_check.learn.generals.text import generals_lines, indistinguishable_lines
from paxiom.model_check.model.model import UserError
from paxiom.model_check.targets.search import within
from paxiom.model_check.view.text.layout import count


def generals(
    *,
    number: Annotated[int, within(2, MAX_GENERALS), Parameter(name="--generals")] = 3,
    traitors: Annotated[int, within(0, MAX_GENERALS)] = 1,
    rounds: Annotated[int | None, within(0, MAX_GENERALS)] = None,
    signed: bool = False,
    as_json: AsJson = False,
) -> int:
    """Check whether the loyal generals agree despite the traitors.

    The algorithms are OM(m) and SM(m) of Lamport, Shostak and Pease. The commander is n1. Every
    choice of traitors is tried, with every strategy that they could follow.

    Exit codes: 0 the loyal generals agree, 1 the traitors can succeed, 2 invalid command.

    :param number: Number of generals, including the commander.
    :param traitors: Number of generals who are traitors.
    :param rounds: Number of relay rounds, m; default: the number of traitors.
    :param signed: Use unforgeable signed messages: SM(m) instead of OM(m).
    """
    if traitors > number:
        raise UserError(f"--traitors {traitors}: there are only {count(number, 'general')}")
    relays = traitors if rounds is None else rounds
    counterexample = winning_strategy(number, traitors, relays, signed_messages=signed)
    algorithm = f"{'SM' if signed else 'OM'}({relays})"
    title = f"{count(number, 'general')}, {count(traitors, 'traitor')}, {algorithm}"

    def lines(width: int) -> Iterator[Text]:
        yield from generals_lines(title, counterexample, width)
        if (number, traitors, signed) == (3, 1, False):
            yield from indistinguishable_lines(width)

    show_result({"algorithm": algorithm, "strategy": counterexample}, lines, as_json=as_json)
    return VIOLATED if counterexample else SUCCESS
