"""The command ``paxiom cluster check-history``."""

from pathlib import Path
from typing import Annotated, Literal

from cyclopts import Parameter

from paxiom.model_check.chaos.histories import models
from paxiom.model_check.chaos.histories.history import FORMS, HistoryError, read_history
from paxiom.model_check.chaos.histories.text import history_lines, verdict_on
from paxiom.model_check.cli.exit_codes import INCOMPLETE, SUCCESS, USAGE, VIOLATED, exit_code
from paxiom.model_check.cli.options import OutputFile
from paxiom.model_check.cli.output import notify, show, write_out
from paxiom.model_check.model.model import UserError

WORST_FIRST = (VIOLATED, USAGE, INCOMPLETE, SUCCESS)


def check_history(
    *files: Annotated[Path, Parameter(name="FILE", help="Histories: JSON, EDN, or a log.")],
    form: Annotated[Literal["json", "edn", "log"] | None, Parameter(name="--format")] = None,
    out: Annotated[OutputFile | None, Parameter(alias="-o")] = None,
) -> int:
    """Check recorded histories for linearizability.

    FILE may come from Jepsen or Porcupine. It can describe a register (read, write and
    compare-and-set), a key-value store (get, put, append and delete) or a lock.

    Exit codes: 0 all histories are linearizable; 1 a history is not linearizable; 2 a history is
    malformed, ambiguous or unsupported; 3 a history has no completed operation or is too large to
    check.

    :param form: Convert FILE to this format instead of checking it.
    :param out: Write the converted history to this file instead of standard output.
    """
    if not files:
        raise UserError("no file given")
    if form:
        if len(files) > 1:
            raise UserError("--format converts one file at a time")
        history, lines = read_history(files[0]), []
        for at, event in enumerate(history.events):
            try:
                lines.append(f"{FORMS[form](event)}\n")
            except ValueError as error:
                raise history.error(at, str(error)) from None
        write_out("".join(lines).encode(), out)
        return SUCCESS
    codes = set(map(_check, files))
    return next(code for code in WORST_FIRST if code in codes)


def _check(file: Path) -> int:
    """Print the verdict on one history, and return its exit code.

    Errors are printed rather than raised, so that the remaining files are still checked.
    """
    try:
        history = read_history(file)
        calls, result = models.check_history(history)
    except HistoryError as error:
        notify(f"error: {error}")
        return USAGE
    show(lambda width: history_lines(history, calls, result, width))
    return exit_code(verdict_on(calls, result))
