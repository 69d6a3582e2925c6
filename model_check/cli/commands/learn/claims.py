"""The command ``paxiom learn claims``."""

import shlex
from typing import Annotated

from cyclopts import Parameter
from rich.text import Text

from paxiom.model_check.cli.app import run
from paxiom.model_check.cli.exit_codes import INCOMPLETE, SUCCESS, USAGE, VIOLATED
from paxiom.model_check.cli.options import AsJson
from paxiom.model_check.cli.output import notify, show, show_result
from paxiom.model_check.learn import claims as catalogue
from paxiom.model_check.learn.claims.text import claim_lines, topics_lines


def claims(
    *args: Annotated[str, Parameter(name="WORD", allow_leading_hyphen=True)],
    as_json: AsJson = False,
) -> int:
    """List common claims about consensus with their verdicts, or check one of them.

    Exit codes: 0 success, 2 unknown claim, 3 the evidence is incomplete, 130 interrupted.

    :param args: Words to search for, or the number of a claim. Options after the number, such as
        --html run.html, are passed to the command that checks the claim.
    """
    if not args or not args[0].isdecimal():
        topics = catalogue.find(" ".join(args))
        show_result({"topics": topics}, lambda width: topics_lines(topics, width), as_json=as_json)
        return SUCCESS
    number, *options = args
    claim = catalogue.claim(int(number))
    show_result(claim, lambda width: claim_lines(claim, width), as_json=as_json)
    if as_json:
        return SUCCESS
    show(lambda _: [Text()])
    code = run([*shlex.split(claim.run), *options])
    if code == INCOMPLETE:
        notify(f"claim {number} is not settled here: the evidence is incomplete")
    if code == USAGE and "examples/" in claim.run:
        notify("this claim needs the directory examples/: run the command in a checkout of paxiom")
    return SUCCESS if code == VIOLATED else code  # a violation is the expected evidence
