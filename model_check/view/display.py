"""``paxiom.check`` and ``paxiom.simulate``: explorers whose results can be printed.

The explorers must not import the renderers, so this module wraps them and attaches a
:class:`ResultDisplay` to each result.
"""

from collections.abc import Callable
from dataclasses import dataclass, replace
from functools import wraps
from html import escape
from typing import Any, Concatenate, ParamSpec, TypeVar

from paxiom.model_check.analyses.record import record_of
from paxiom.model_check.explore import check as checking
from paxiom.model_check.explore.result import Result
from paxiom.model_check.explore.sweep.result import SweepResult
from paxiom.model_check.explore.walks import simulate as walks
from paxiom.model_check.model.model import Model
from paxiom.model_check.report.layout import WIDTH_PIPED, as_text
from paxiom.model_check.report.viewer.page import page_of
from paxiom.model_check.view.text.result import result_lines, verdict_lines

Options = ParamSpec("Options")
AnyModel = TypeVar("AnyModel")
AnyResult = TypeVar("AnyResult", bound=Result)
FRAME_STYLE = "width: 100%; height: 640px; border: 0; resize: vertical"


@dataclass(frozen=True, slots=True)
class ResultDisplay:
    """Renders the results of checking ``model``."""

    model: Model

    def text(self, result: Result) -> str:
        """Return the text that ``paxiom check`` prints."""
        return as_text(result_lines(record_of(self.model, result), WIDTH_PIPED))

    def html(self, result: Result) -> str:
        """Return the verdict and the trace viewer, or the text if there is no trace."""
        record = record_of(self.model, result)
        if record.trace is None:
            return f"<pre>{escape(self.text(result))}</pre>"
        return (
            f"<pre>{escape(as_text(verdict_lines(record, WIDTH_PIPED)))}</pre>"
            f'<iframe title="Trace viewer" sandbox="allow-scripts" style="{FRAME_STYLE}" '
            f'srcdoc="{escape(page_of(record.trace))}"></iframe>'
        )


def printable(
    explore: Callable[Concatenate[AnyModel, Options], AnyResult],
) -> Callable[Concatenate[AnyModel, Options], AnyResult]:
    """Wrap an explorer so that its results render as text and as HTML."""

    @wraps(explore)
    def wrapper(model: Any, /, *args: Options.args, **kwargs: Options.kwargs) -> AnyResult:
        result = explore(model, *args, **kwargs)
        instance = result.instance if isinstance(result, SweepResult) else model
        return replace(result, display=ResultDisplay(instance))

    return wrapper


check = printable(checking.check)
simulate = printable(walks.simulate)
