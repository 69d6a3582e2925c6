"""From a step to the code: call its handler once more, under a tracer or under the debugger.

A trace shows one source line beside most steps: the one that *decided* the step. A handler may call
many functions, so :func:`_call_to_show` chooses one call, and the line is usually the one at which
that call returned or raised. The handler's *offers* are its alternative steps.

"Own" code is the user's, or a mutant's. Of paxiom's code, only the methods of protocols and
services are recorded. Under an adapter, all code but paxiom's and the standard library's is own.

The user may edit a file while its code runs. The text in a trace is that of the code which ran: see
loaded.py.
"""

import sys
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, nullcontext, suppress
from dataclasses import dataclass, field
from functools import partial
from inspect import getargvalues, isgeneratorfunction
from itertools import pairwise
from operator import is_
from pathlib import Path
from traceback import walk_tb
from types import CodeType, FrameType
from typing import Any

from paxiom.impl.interruptions import exhaustion, reraise_stop_request
from paxiom.impl.protocol import Effect, Protocol, Step
from paxiom.impl.service import Service
from paxiom.impl.transition_system import arguments_of
from paxiom.model_check.adapters.running import is_exempt, module_name, tracing
from paxiom.model_check.base.errors import UserError
from paxiom.model_check.base.json_values import unwrapped
from paxiom.model_check.model.environment import Status
from paxiom.model_check.model.model import Model
from paxiom.model_check.model.one_copy import OneCopy
from paxiom.model_check.model.source import layers, overrides
from paxiom.model_check.semantics.adapter import Adapter
from paxiom.model_check.semantics.declarations import (
    ClientRequest,
    Deliver,
    Fire,
    LocalState,
    Recover,
)
from paxiom.model_check.semantics.effects import sort_concurrent
from paxiom.model_check.semantics.interning import sorted_alternatives
from paxiom.model_check.semantics.outcomes import handler_call_for
from paxiom.model_check.semantics.purity.user_code import is_standard, is_user_module
from paxiom.model_check.semantics.states import Transition
from paxiom.model_check.semantics.trace import Trace
from paxiom.model_check.traces.format import LinesRecord, SourceRecord
from paxiom.model_check.traces.loaded import text_of

Sources = dict[CodeType, SourceRecord]  # the functions that a trace has executed, in order


def handler_of(model: Model, local: LocalState, step: Transition) -> partial[Any] | None:
    """Return the call that computed a step from the state ``local`` of its node, if any."""
    node = step.node
    event = step.event
    if local.status is Status.BYZANTINE and isinstance(event, Deliver):
        receive = model.adversary(node).byzantine_receive
        envelope = event.envelope
        return partial(receive, local.state, node, envelope.source, envelope.message)
    is_running = local.status is Status.UP or isinstance(event, Recover)
    call = handler_call_for(model, node, local, event) if is_running else None
    return partial(call.handler, *call.arguments) if call else None


def _adapter_of(handler: partial[Any]) -> Adapter[Any] | None:
    owner = getattr(handler.func, "__self__", None)
    return owner if isinstance(owner, Adapter) else None


def _rerunning(
    model: Model, step: Transition, handler: partial[Any]
) -> AbstractContextManager[Callable[[], Any] | None]:
    """Return a context that yields a function which runs the code of a step, or None.

    That function is usually the handler. But an adapter's handler would only look up the result
    that it has stored, so the adapter is asked to run the existing code again.
    """
    if (adapter := _adapter_of(handler)) is None:
        return nullcontext(handler)
    offers = [] if step.outcome.error else handler()
    taken = offers[_taken(model, step, offers)] if offers else None
    return adapter.rerunning(handler.func.__name__, handler.args, taken)


@dataclass(eq=False)
class _Call:
    """One call of a function; for a generator, coroutine or thread, one stretch until it waits."""

    frame: FrameType
    arguments: list[object]
    is_own: bool
    started: int  # how many calls had ended before
    lines: list[int] = field(default_factory=list)  # the last is the one at which it returned
    result: object = None

    def makes_step(self) -> bool:
        """Whether this runs several lines and returns a Step, but is given no step or effect."""
        return (
            isinstance(self.result, Step)
            and not any(isinstance(argument, Step | Effect) for argument in self.arguments)
            and len(set(self.lines)) > 1
        )

    def delegates_to(self, other: _Call) -> bool:
        """Whether this only passes its arguments to ``super()``, and hands back the result."""
        if other.result is not self.result or not all(map(is_, other.arguments, self.arguments)):
            return False
        code = self.frame.f_code
        kinds = type(next(iter(self.arguments), None)).__mro__
        methods = (
            f"{kind.__qualname__}.{code.co_name}" for kind in kinds if code.co_name in vars(kind)
        )
        return (code.co_qualname, other.frame.f_code.co_qualname) in pairwise(methods)


def _tracer(calls: list[_Call], frame: FrameType, *_event: object) -> Callable[..., Any] | None:
    """Follow a function that starts, and append it to ``calls`` when it ends."""
    code = frame.f_code
    module = module_name(frame)
    if code.co_name.startswith(("<", "__")):
        return None
    names, rest, _, values = getargvalues(frame)
    arguments = [*map(values.get, names), *values.get(rest or "", ())]
    is_ours = module.startswith(("paxiom.impl.", "paxiom.model_check.protocols."))
    is_own = "mutants" in module if is_ours else is_user_module(module)
    is_method = is_ours and bool(arguments) and isinstance(arguments[0], Protocol | Service)
    is_framework = module in (Protocol.__module__, arguments_of.__module__)
    if is_framework or not (is_own or is_method):
        return None
    call = _Call(frame, arguments, is_own, len(calls))

    def follow(frame: FrameType, event: str, result: object) -> Callable[..., Any]:
        call.lines.append(frame.f_lineno or code.co_firstlineno)
        if event == "return":
            call.result = result
            calls.append(call)
        return follow

    return follow


def _adapted_tracer(calls: list[_Call], frame: FrameType, *_event: object) -> Any:
    """Append a function to ``calls`` when it starts or resumes: a blocked thread never returns."""
    if is_standard(module_name(frame)) or frame.f_code.co_name.startswith("<") or is_exempt():
        return None
    call = _Call(frame, [], is_own=True, started=len(calls))
    calls.append(call)

    def follow(frame: FrameType, event: str, _result: object) -> Callable[..., Any]:
        # Python returns to the line of a `with` as it leaves the block. Each line is recorded only
        # once, so that the last line of the call remains the one inside the block.
        if event != "exception" and frame.f_lineno not in call.lines:
            call.lines.append(frame.f_lineno or frame.f_code.co_firstlineno)
        return follow

    return follow


@dataclass
class _Execution:
    """What a handler did when it was called again.

    Attributes:
        is_adapted: Whether it ran existing code, under an adapter.
        calls: The calls that the tracer followed.
        offers: Each step that the handler yielded, with the number of calls until then.
        traceback: If it raised, the line of each frame, outermost first.
    """

    is_adapted: bool
    calls: list[_Call] = field(default_factory=list)
    offers: list[tuple[Any, int]] = field(default_factory=list)
    traceback: dict[FrameType, int] = field(default_factory=dict)


def record_lines(
    model: Model, step: Transition, handler: partial[Any], sources: Sources | None
) -> LinesRecord | None:
    """Call a step's handler; unless ``sources`` is None, trace it and add to ``sources``."""
    execution = _execute(model, step, handler, is_traced=sources is not None)
    if sources is None or bool(execution.traceback) != bool(step.outcome.error):
        return None
    try:
        return _record_execution(model, step, execution, sources)
    except Exception as error:  # noqa: BLE001 - lines are an aid, and must never cost the verdict
        reraise_stop_request(error)
    return None


def _execute(
    model: Model, step: Transition, handler: partial[Any], *, is_traced: bool
) -> _Execution:
    execution = _Execution(is_adapted=_adapter_of(handler) is not None)
    tracer = partial(_adapted_tracer if execution.is_adapted else _tracer, execution.calls)
    traced = tracing(tracer) if is_traced else nullcontext()
    try:
        with _rerunning(model, step, handler) as run, traced:
            result = run() if run else None
            if isinstance(result, Iterator):
                for offer in result:
                    execution.offers.append((offer, len(execution.calls)))
    except BaseException as error:  # noqa: BLE001 - the step already says what its handler raised
        reraise_stop_request(error)
        # After an exhaustion, the call contradicts the step, so that no lines are recorded.
        is_hidden = step.outcome.error and exhaustion(error)
        execution.traceback = {} if is_hidden else dict(walk_tb(error.__traceback__))
    return execution


def _record_execution(
    model: Model, step: Transition, execution: _Execution, sources: Sources
) -> LinesRecord | None:
    """Add the functions that led to a step to ``sources``, and return the record of their lines."""
    start, end = _stretch(model, step, execution)
    for call in execution.calls[:end]:
        _add_source(call.frame, sources)
    known = [call for call in execution.calls[:end] if call.frame.f_code in sources]
    recent = [call for call in execution.calls[start:end] if call in known]
    if not recent:
        return None
    chosen = _call_to_show(model, step, execution, recent)
    source = sources[chosen.frame.f_code]
    return LinesRecord(
        file=source.file,
        line=execution.traceback.get(chosen.frame) or chosen.lines[-1],
        function=source.function,
        own=chosen.is_own,
        executed=_distinct_lines(known, sources),
    )


def _call_to_show(
    model: Model, step: Transition, execution: _Execution, calls: list[_Call]
) -> _Call:
    """Choose the innermost call that raised, preferring own code, or else the one that decided."""
    frames = reversed(execution.traceback)
    raised = [call for frame in frames for call in calls if call.frame is frame]
    if raised:
        return max(raised, key=lambda call: call.is_own)
    return max(calls, key=_work) if execution.is_adapted else _deciding(model, step, calls)


def _distinct_lines(calls: list[_Call], sources: Sources) -> list[tuple[int, int]]:
    """Return each executed line once, as an index into ``sources`` and a line number."""
    codes = list(sources)
    latest_first = calls[::-1]  # if two calls have the same start, the outer one ended later
    by_start = sorted(latest_first, key=lambda call: call.started)
    lines = ((codes.index(call.frame.f_code), line) for call in by_start for line in call.lines)
    return list(dict.fromkeys(lines))


def _taken(model: Model, step: Transition, offers: list[Step[Any]]) -> int:
    """Return the index of the alternative that was taken."""
    if len(offers) == 1:
        return 0
    steps = [Step(offer.state, sort_concurrent(model.nodes, offer.effects)) for offer in offers]
    alternative = step.outcome.alternative
    number = alternative.number if alternative else 1
    return steps.index(sorted_alternatives(model, set(steps))[number - 1])


def _stretch(model: Model, step: Transition, execution: _Execution) -> tuple[int, int]:
    """Return the range of the calls that led to the alternative that was taken."""
    if execution.traceback or not execution.offers:
        return 0, len(execution.calls)
    taken = _taken(model, step, [offer for offer, _ in execution.offers])
    ends = [end for _, end in execution.offers]
    start = ends[taken - 1] if taken else 0
    end = ends[taken]
    return (start, end) if start < end else (0, end)


def _work(call: _Call) -> tuple[bool, int]:
    """Rank a call of existing code; the call with the highest rank is shown.

    The checked library comes before the harness that connects it to paxiom. A harness is recognised
    by a ``Node`` class in its module, which has ``__live__``. Then the number of lines decides.
    """
    classes = (value for value in call.frame.f_globals.values() if isinstance(value, type))
    return not any(hasattr(kind, "__live__") for kind in classes), len(call.lines)


def _deciding(model: Model, step: Transition, calls: list[_Call]) -> _Call:
    """Choose the call that decided a step, among calls in the order in which they ended.

    Own code comes first, unless it only delegates to ``super()``. Then, in this order: the
    innermost method that overrides a rule of another protocol; the innermost helper that makes a
    Step from the message; the innermost that makes a Step; the outermost function. A helper of one
    line, or one that is given the step or its effects, makes no decision.
    """
    active = [
        call for index, call in enumerate(calls) if not any(map(call.delegates_to, calls[:index]))
    ]
    chosen = [call for call in active if call.is_own] or active
    rules = {
        f"{rule.owner.__qualname__}.{rule.name}"
        for layer in layers(model.protocol_of(step.node))
        for rule in overrides(type(layer))
    }
    for call in chosen:
        if call.is_own and call.frame.f_code.co_qualname in rules:
            return call
    making = [call for call in chosen if call.makes_step()]
    if isinstance(step.event, Deliver):
        message = step.event.envelope.message
        for call in making:
            is_helper = call is not calls[-1]
            if is_helper and any(argument is message for argument in call.arguments):
                return call
    return making[0] if making else chosen[-1]


def _add_source(frame: FrameType, sources: Sources) -> None:
    """Add the function of a frame to ``sources``, if a file or a notebook cell has its text."""
    code = frame.f_code
    if code not in sources and (text := text_of(code)):
        file = Path(code.co_filename).resolve()
        module = frame.f_globals["__name__"]
        if file.is_relative_to(Path.cwd()):
            file = file.relative_to(Path.cwd())
        elif module.startswith("paxiom."):
            file = Path(*module.split(".")).with_suffix(".py")
        sources[code] = SourceRecord(
            file=file.as_posix(),
            function=code.co_qualname,
            first=code.co_firstlineno,
            text=text,
        )


# --- the debugger ------------------------------------------------------------------------------


def debug(model: Model, trace: Trace, number: int) -> None:
    """Call the handler of a step under pdb; raise UserError if that is not possible."""
    if not 1 <= number <= len(trace):
        raise UserError(f"--pdb {number}: choose one of the replay's steps, 1 to {len(trace)}")
    step = trace.steps[number - 1]
    state = Trace(trace.initial, trace.steps[: number - 1]).end
    local = state.locals[model.nodes.index(step.node)]
    handler = handler_of(model, local, step)
    subject = f"--pdb {number}: {step.outcome.action!r} at {step.node}"
    if handler is None:
        raise UserError(f"{subject} calls no handler: choose a step that shows a file and a line")
    _run_in_debugger(model, step, _entry_point(model, local, step, handler), subject)


def _entry_point(
    model: Model, local: LocalState, step: Transition, handler: partial[Any]
) -> partial[Any]:
    """Return the call at which the debugger should start, so that it stops in the step's code."""
    protocol = model.protocol_of(step.node)
    if model.has_shared_variables and isinstance(step.event, Fire):
        method = model.system.actions[type(step.event.timer).__name__].method
        handler = partial(method, protocol, local.state, *arguments_of(step.event.timer))
    if isinstance(protocol, OneCopy) and isinstance(step.event, ClientRequest):
        handler = partial(protocol.service.apply, unwrapped(local.state), step.event.command)
    if isgeneratorfunction(handler):  # its code runs only when it is iterated over
        return partial(list, handler())
    return handler


def _run_in_debugger(model: Model, step: Transition, handler: partial[Any], subject: str) -> None:
    from pdb import Pdb  # noqa: PLC0415 - it imports readline, which may write to a terminal

    debugger = Pdb(nosigint=True, skip=["paxiom.*"] if _adapter_of(handler) else None)
    vars(debugger)["is_skipped_module"] = lambda name: is_standard(str(name))  # used only with skip
    with _rerunning(model, step, handler) as run:
        if run is None:
            raise UserError(f"{subject} runs in another process: log from that code")
        with tracing(sys.gettrace()), suppress(Exception):  # the report says what is raised
            debugger.runcall(run)
