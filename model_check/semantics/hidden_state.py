"""Rejecting models that draw random numbers, read a clock or keep state outside their nodes."""

import random
from collections.abc import Iterator
from contextlib import contextmanager

from paxiom.model_check.model.model import Model, ModelError
from paxiom.model_check.semantics.dependencies import RANDOM, STATE, Dependencies, complaint
from paxiom.model_check.semantics.purity import CallLog, Invocation, Listener, differ, logging_to


def _parts(model: Model) -> Iterator[object]:
    yield from (model.protocol, model.monitor, model.observe, model.rounds, *model.bounds)
    for prop in model.properties:
        yield from (prop.predicate, prop.after)
    if model.calm:
        yield from _parts(model.calm)


@contextmanager
def requiring_purity(model: Model, listener: Listener | None = None) -> Iterator[None]:
    """Raise ModelError, before or after the search in the block, if ``model`` is impure.

    ``listener`` is notified of each call of the model's code that the search makes.
    """
    before, log = Dependencies(_parts(model)), CallLog(listener)
    for source in before.sources:
        raise ModelError(source)
    try:
        with logging_to(log):
            yield
    except Exception as error:  # hidden state may be the cause
        if not isinstance(error, ModelError) or any(each.change() for each in before.variables):
            _require_stateless(model, before, log)
        raise
    _require_stateless(model, before, log)


def _require_stateless(model: Model, before: Dependencies, log: CallLog) -> None:
    """Repeat the calls of a search. A variable that it changed must behave like a memo.

    A memo does not change when calls are repeated, and results are the same whether it is full or
    as it was before the search.
    """
    calls = [*reversed(log.calls.values())]
    changed = {each: change for each in before.variables if (change := each.change())}
    full = Dependencies(_parts(model)).variables if changed else []

    def restore() -> None:
        for each in changed:
            each.restore()

    def differing(*, restoring: bool) -> Iterator[str]:
        for call, result in calls:
            if restoring:
                restore()
            if differ(result, call()):
                yield from changed.values()
                yield complaint(call.function, STATE, "a repeated call gave another result")

    def complaints() -> Iterator[str]:
        generator = random.getstate()
        found = next(differing(restoring=False), None)
        for call, _ in calls if random.getstate() != generator else ():
            if _draws(call) and _draws(call):  # once could be another thread
                yield complaint(call.function, RANDOM, "the random module")
        yield from filter(None, (found, *(each.change() for each in full)))
        yield from differing(restoring=True) if changed else ()

    for found in complaints():
        restore()  # or the next search would take the contents for constants
        raise ModelError(found) from None


def _draws(call: Invocation) -> bool:
    before = random.getstate()
    call()
    return random.getstate() != before
