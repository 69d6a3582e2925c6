"""The steps to a state in which ``observe``, a bound, a goal or a temporal predicate raises.

Such an exception ends a search without a trace. An invariant that raises does have a trace, so the
search is repeated with an invariant that makes the same call.
"""

from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import replace
from functools import partial
from typing import Any

from paxiom.impl.interruptions import reraise_interruption
from paxiom.model_check.base.errors import UserError
from paxiom.model_check.base.layout import WIDTH_PIPED, as_text
from paxiom.model_check.explore.limits import unless_exhausted
from paxiom.model_check.explore.result import Result
from paxiom.model_check.model.environment import Bound
from paxiom.model_check.model.events import NoMonitor
from paxiom.model_check.model.model import Model, observe_state
from paxiom.model_check.refinement.facts import facts_by
from paxiom.model_check.semantics.purity.calls import StateFunction, UserCodeError
from paxiom.model_check.semantics.trace import Trace
from paxiom.spec.property import Kind, Property, Subject

Explore = Callable[[Model], Result]


def showing_steps_to_error(explore: Explore, model: Model, repeat: Explore | None = None) -> Result:
    """Run a search or random walks, and add the steps to the message of a UserCodeError.

    If given, ``repeat`` looks for those steps in place of ``explore``.
    """
    try:
        return explore(model)
    except UserCodeError as error:
        # The first error matters more than any of these.
        with suppress(UserError, KeyboardInterrupt), unless_exhausted():
            derived = _derived(model, error)
            has_invariant = any(prop.kind is Kind.ALWAYS for prop in derived.all_properties)
            is_worthwhile = has_invariant and error.may_depend_on_state
            if is_worthwhile and (violation := (repeat or explore)(derived).violation):
                from paxiom.model_check.traces import recording, text  # noqa: PLC0415

                steps = text.step_lines(recording.trace_document(derived, violation), WIDTH_PIPED)
                error.args = (f"{error}\n\n{as_text(steps)}",)
        raise


@contextmanager
def adding_steps_to_error(model: Model, steps: Callable[[], Trace]) -> Iterator[None]:
    """Add the steps that a run has taken to the message of a UserCodeError of the block."""
    try:
        yield
    except UserCodeError as error:
        from paxiom.model_check.traces import recording, text  # noqa: PLC0415

        bare = model.without([prop.name for prop in model.all_properties])
        with suppress(UserError):
            bare = replace(bare, bounds=(), observe=observe_state)
            document = recording.behaviour_document(bare, steps())
            lines = as_text(text.step_lines(document, WIDTH_PIPED))
            error.args = (f"{error}\n\nThe error followed these steps.\n{lines}",)
        raise


def _derived(model: Model, error: UserCodeError) -> Model:
    """Return a model whose only invariants call the function that raised ``error``."""
    after_gst = _derived(model.after_gst, error) if model.after_gst else None
    refinement = model.refinement
    has_subject = not model.has_shared_variables
    subject = Subject.NODES if has_subject else Subject.NODE
    # Temporal properties decide which steps are taken, so they stay, but can no longer fail.
    properties = [
        replace(prop, subject=subject, predicate=partial(_call_all, ()), after=None)
        for prop in model.temporal_properties
    ]
    if not isinstance(error.raised_by, StateFunction):
        for prop in model.properties:
            if prop.name == error.raised_by and not prop.kind.is_safety:
                calls = partial(_call_all, tuple(filter(None, (prop.after, prop.predicate))))
                name = f"no exception in {prop.name}"
                properties.append(replace(prop, name=name, kind=Kind.ALWAYS, predicate=calls))
                if refinement and prop.name in refinement.own:  # it reads the same history
                    refinement = replace(refinement, own=refinement.own | {name})
        return replace(
            model, properties=tuple(properties), after_gst=after_gst, _refinement=refinement
        )

    bounds = []
    for number, role in enumerate(model.roles or [None]):
        within = tuple(bound.within for bound in model.bounds_of(number))
        mappings = (facts_by(refinement.mapping),) if refinement and refinement.mapping else ()
        calls = partial(_call_all, (*within, model.observers[number], *mappings))
        name = "no exception in observe or a bound"
        name += f" of {role}" if role else ""
        name += " after GST" if model.synchrony else ""
        properties.append(
            Property(name, "", Kind.ALWAYS, Subject.NODE, calls, role=role, has_subject=has_subject)
        )
        if within:
            bounds.append(Bound(name, partial(_is_within_or_raises, within), role))
    return replace(
        model,
        properties=tuple(properties),
        bounds=tuple(bounds),
        observe=observe_state,
        monitor=NoMonitor(),
        after_gst=after_gst,
    )


def _call_all(functions: tuple[Callable[..., object], ...], *arguments: object) -> bool:
    for function in functions:
        function(*arguments)
    return True


def _is_within_or_raises(bounds: tuple[Callable[[Any], bool], ...], state: object) -> bool:
    try:
        return all(within(state) for within in bounds)
    except Exception as error:  # noqa: BLE001 - the invariant raises it again
        reraise_interruption(error)
        return True
