"""Rejecting models that draw random numbers, read a clock or keep state outside their nodes."""

import random
from collections.abc import Iterable, Iterator
from contextlib import contextmanager

from paxiom.model_check.model.model import Model, ModelError
from paxiom.model_check.semantics.dependencies import (
    RANDOM,
    STATE,
    Bindings,
    Container,
    Dependencies,
    complaint,
    describe,
    runs_user_code,
)
from paxiom.model_check.semantics.purity import CallLog, Invocation, Listener, differ, logging_to
from paxiom.model_check.semantics.user_code import module_of, never_returns
from paxiom.spec.property import Subject

MAX_WRITERS, MAX_READERS = 32, 2000  # calls that are tried in pairs

Calls = list[tuple[Invocation, object]]  # each with the result that the search got


def require_no_observations_needed(model: Model) -> None:
    """Reject a model whose ``observe`` returns only None, if a property reads the nodes."""
    needed = any(prop.subject is not Subject.HISTORY for prop in model.all_properties)
    if needed and (runs_user_code(model.observe) or module_of(model.observe) == "operator"):
        raise ModelError(
            f"observe={describe(model.observe)} returns None for every state, so properties see "
            "nothing of the nodes. Add the missing return, or raise the bounds"
        )


def _parts(model: Model) -> Iterator[object]:
    yield from (
        model.protocol,
        model.monitor,
        model.observe,
        model.requests,
        model.rounds,
        *model.bounds,
    )
    for prop in model.properties:
        yield from (prop.predicate, prop.after)
    if model.after_gst:
        yield from _parts(model.after_gst)


@contextmanager
def requiring_purity(model: Model, listener: Listener | None = None) -> Iterator[CallLog]:
    """Raise ModelError, before or after the search in the block, if ``model`` is impure.

    ``listener`` is notified of each call of the model's code that the search makes. The calls
    that are in the yielded log at the end of the block are repeated.
    """
    before, log = Dependencies(_parts(model)), CallLog(listener)
    if before.sources:
        raise ModelError(before.sources[0])
    if never_returns(model.observe):
        require_no_observations_needed(model)
    try:
        with logging_to(log):
            yield log
    except Exception as error:  # hidden state may be the cause
        if not isinstance(error, ModelError) or any(each.change() for each in before.variables):
            _require_stateless(model, before, log)
        raise
    _require_stateless(model, before, log)


def _require_stateless(model: Model, before: Dependencies, log: CallLog) -> None:
    """Repeat the calls of a search. A variable that it changed must behave like a memo."""
    calls = [*log.calls.values()]
    changed = {each: change for each in before.variables if (change := each.change())}
    full = Dependencies(_parts(model)).variables if changed else []
    try:
        generator, differing = random.getstate(), _first_differing(calls[::-1])
        for call, _ in calls if random.getstate() != generator else ():
            if _draws(call) and _draws(call):  # once could be another thread
                raise ModelError(complaint(call.function, RANDOM, "the random module"))
        for variable in full:
            if change := variable.change():  # a full memo does not change
                raise ModelError(change)
        if changed and (differing or not _are_memos([*changed], calls)):
            raise ModelError("\n".join(dict.fromkeys(changed.values())))
        if differing:
            raise ModelError(complaint(differing.function, STATE, "a repeated call differs"))
    finally:
        _restore(changed)  # or the next search would take their contents for constants


def _are_memos(variables: list[Container | Bindings], calls: Calls) -> bool:
    """Whether results stay the same if the variables are reset, or hold what one call wrote."""
    writers, readers = Calls(), Calls()
    for call in calls:
        _restore(variables)
        if _first_differing([call]):
            return False
        (writers if any(each.change() for each in variables) else readers).append(call)
    for writer in writers[:MAX_WRITERS]:
        _restore(variables)
        if _first_differing([writer, *readers[:MAX_READERS]]):
            return False
    return True


def _restore(variables: Iterable[Container | Bindings]) -> None:
    for each in variables:
        each.restore()


def _first_differing(calls: Calls) -> Invocation | None:
    return next((call for call, result in calls if differ(result, call())), None)


def _draws(call: Invocation) -> bool:
    before = random.getstate()
    call()
    return random.getstate() != before
