"""Options that several commands share, each defined once."""

import os
from dataclasses import dataclass
from pathlib import Path
from typing import Annotated

from cyclopts import Parameter

from paxiom.model_check.model.model import UserError
from paxiom.model_check.protocols import MODELS
from paxiom.model_check.view.text.trace import Detail


def require_writable(_: object, path: Path | None) -> None:
    """Refuse a file that cannot be written: before the search, not after it."""
    if path is None:
        return
    if path.is_dir():
        raise UserError(f"cannot write to {path}: it is a directory")
    if not path.parent.is_dir():
        raise UserError(f"cannot write to {path}: there is no directory {path.parent}")
    if not os.access(path if path.exists() else path.parent, os.W_OK):
        raise UserError(f"cannot write to {path}: permission denied")


OutputFile = Annotated[Path, Parameter(validator=require_writable)]
ModelWords = Annotated[
    str,
    Parameter(
        name="MODEL",
        allow_leading_hyphen=True,  # the options of the model follow its name
        help="A built-in model or FILE.py:NAME, followed by its options.",
    ),
]
HowDetailed = Annotated[
    Detail, Parameter(help="Show the relevant steps, all steps, or every effect and state.")
]
AsJson = Annotated[bool, Parameter(name="--json", help="Print the result as JSON.")]
Quiet = Annotated[bool, Parameter(alias="-q", help="Show no progress.")]
NoSearch = Annotated[bool, Parameter(help="Print only the description, without a search.")]


@Parameter(name="*")
@dataclass(frozen=True, slots=True, kw_only=True)
class TraceOptions:
    """How to show a run, and where to save it."""

    detail: HowDetailed = Detail.LANES
    trace: OutputFile | None = None
    """Save the run to this file, as JSON."""
    html: OutputFile | None = None
    """Save the run to this file, as a page for the browser."""


def require_model(words: tuple[str, ...]) -> tuple[str, tuple[str, ...]]:
    """Split the words of a command into the name of the model and its options."""
    if not words:
        raise UserError(f"no model given: name one of {', '.join(MODELS)}, or your own file")
    return words[0], words[1:]
