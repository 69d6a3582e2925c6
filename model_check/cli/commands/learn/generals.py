"""The command ``paxiom learn generals``."""

from collections.abc import Iterator
from typing import Annotated

from cyclopts import Parameter
from rich.text import Text

from paxiom.model_check.cli.exit_codes import SUCCESS, VIOLATED
from paxiom.model_check.cli.options import AsJson
from paxiom.model_check.cli.output import show_result
from paxiom.model_check.learn.generals.strategies import MAX_GENERALS, betrayal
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
    """Ask whether loyal generals can agree, whatever the traitors among them say.

    n1 commands. The algorithms are OM(m) and SM(m) of Lamport, Shostak and Pease. Every strategy of
    the traitors is tried, wherever they are.

    Exit codes: 0 they agree, 1 the traitors can succeed, 2 the command is wrong.

    :param number: Number of generals, with the commander.
    :param traitors: How many of them are traitors.
    :param rounds: How often an order is passed on; by default as often as there are traitors.
    :param signed: Messages are signed, and nobody can change what another one said.
    """
    if traitors > number:
        raise UserError(f"--traitors {traitors}: there are only {count(number, 'general')}")
    relays = traitors if rounds is None else rounds
    found = betrayal(number, traitors, relays, letters=signed)
    algorithm = f"{'SM' if signed else 'OM'}({relays})"
    question = f"{count(number, 'general')}, {count(traitors, 'traitor')}, {algorithm}"

    def lines(width: int) -> Iterator[Text]:
        yield from generals_lines(question, found, width)
        if (number, traitors, signed) == (3, 1, False):
            yield from indistinguishable_lines(width)

    show_result({"algorithm": algorithm, "betrayal": found}, lines, as_json=as_json)
    return VIOLATED if found else SUCCESS
