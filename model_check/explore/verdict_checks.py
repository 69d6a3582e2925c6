"""The checks around every search and random walk, without which its verdict could be wrong."""

from collections.abc import Callable
from functools import wraps
from typing import Concatenate, ParamSpec, TypeVar

from paxiom.model_check.explore.diagnostics.confirmation import audited, confirm
from paxiom.model_check.explore.diagnostics.coverage import Coverage
from paxiom.model_check.explore.result import Result
from paxiom.model_check.model.model import Model
from paxiom.model_check.semantics.purity.hidden_state import requiring_purity

Arguments = ParamSpec("Arguments")
Found = TypeVar("Found", bound=Result)


def with_verdict_checks(
    explore: Callable[Concatenate[Model, Arguments], Found],
) -> Callable[Concatenate[Model, Arguments], Found]:
    """Decorate an explorer, so that its result is checked in three steps.

    1. An impure model is rejected.
    2. What it has left unexercised is recorded. That gives warnings, and may fail a sweep.
    3. For existing code, a violation is confirmed on live nodes. A complete search is audited, and
       its HOLDS becomes PASSED.
    """

    @wraps(explore)
    def checked(model: Model, /, *arguments: Arguments.args, **options: Arguments.kwargs) -> Found:
        coverage = Coverage(model)
        with requiring_purity(model, coverage.record) as log:
            result = explore(model.without_caches(), *arguments, **options)
            if result.stopped and result.is_exhaustive:  # it proves nothing, so save the time
                log.calls.clear()
        result = coverage.added_to(result)
        if result.is_exhaustive:
            return audited(model, result, coverage.handled)
        confirm(model, result.violation)
        return result

    return checked
