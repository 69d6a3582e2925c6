"""The command ``paxiom learn claims``."""

import shlex
from typing import Annotated

from cyclopts import Parameter
from rich.text import Text

from paxiom.model_check.cli.app import run
from paxiom.model_check.cli.exit_codes import INCOMPLETE, SUCCESS, USAGE, VIOLATED
from paxiom.model_check.cli.options import AsJson
from paxiom.model_check.cli.output import say, show, show_result
from paxiom.model_check.learn import claims as known
from paxiom.model_check.learn.claims.text import claim_lines, topics_lines


def claims(
    *words: Annotated[str, Parameter(name="WORD", allow_leading_hyphen=True)],
    as_json: AsJson = False,
) -> int:
    """List what is said about consensus, with verdicts; or run the evidence for one of them.

    Exit codes: 0 success, 2 there is no such claim, 3 the evidence is incomplete, so that the claim
    is not settled here, 130 interrupted.

    :param words: What to look for; or the number of a claim, and options of the command that is its
        evidence, such as --html run.html.
    """
    if not words or not words[0].isdecimal():
        topics = known.find(" ".join(words))
        show_result({"topics": topics}, lambda w: topics_lines(topics, w), as_json=as_json)
        return SUCCESS
    number, *options = words
    claim = known.claim(int(number))
    show_result(claim, lambda w: claim_lines(claim, w), as_json=as_json)
    if as_json:
        return SUCCESS
    show(lambda _: [Text()])
    code = run([*shlex.split(claim.run), *options])
    if code == INCOMPLETE:
        say(f"claim {number} is not settled here: the evidence is incomplete")
    if code == USAGE and "examples/" in claim.run:
        say("examples/ is in the checkout of paxiom: run this command there")
    return SUCCESS if code == VIOLATED else code  # a violation is what shows that it is false
