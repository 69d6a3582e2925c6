"""Options that several commands share."""

import os
from dataclasses import dataclass
from pathlib import Path
from typing import Annotated

from cyclopts import Parameter

from paxiom.model_check.model.errors import UserError
from paxiom.model_check.protocols import MODELS
from paxiom.model_check.report.trace.text import Detail
from paxiom.model_check.targets.search import OUTPUT


def require_writable(_: object, path: Path | None) -> None:
    """Raise UserError if ``path`` is not writable, so that a command fails before it searches."""
    if path is None:
        return
    if path.is_dir():
        raise UserError(f"cannot write to {path}: it is a directory")
    if not path.parent.is_dir():
        raise UserError(f"cannot write to {path}: there is no directory {path.parent}")
    if not os.access(path if path.exists() else path.parent, os.W_OK):
        raise UserError(f"cannot write to {path}: permission denied")


OutputFile = Annotated[Path, Parameter(validator=require_writable)]
ModelArgs = Annotated[
    str,
    Parameter(
        name="MODEL",
        allow_leading_hyphen=True,  # the options of the model follow its name
        help="A built-in model or FILE.py:NAME, followed by its options.",
    ),
]
DetailOption = Annotated[
    Detail, OUTPUT, Parameter(help="Show the relevant steps, all steps, or every effect and state.")
]
AsJson = Annotated[bool, OUTPUT, Parameter(name="--json", help="Print the result as JSON.")]
Quiet = Annotated[bool, OUTPUT, Parameter(alias="-q", help="Show no progress.")]


@Parameter(name="*")
@dataclass(frozen=True, slots=True, kw_only=True)
class TraceOptions:
    """How to show a trace, and where to save it."""

    detail: DetailOption = Detail.LANES
    trace: Annotated[OutputFile | None, OUTPUT] = None
    """Save the trace to this file as JSON."""
    html: Annotated[OutputFile | None, OUTPUT] = None
    """Save the trace to this file as an interactive HTML page."""


def require_model(args: tuple[str, ...]) -> tuple[str, tuple[str, ...]]:
    """Split a command's arguments into the name of the model and its options."""
    if not args:
        raise UserError(f"no model given: specify one of {', '.join(MODELS)}, or your own file")
    return args[0], args[1:]
