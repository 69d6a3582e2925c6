"""Find the line at which two executions of the same events first differ."""

from contextlib import suppress
from pathlib import Path
from types import FrameType, FunctionType
from typing import Any, NamedTuple

from paxiom.impl.interruptions import reraise_interruption
from paxiom.model_check.adapters.objects.node import LiveObject, Run
from paxiom.model_check.adapters.replaying import BOOTS, History
from paxiom.model_check.adapters.running import culprit, module_name, tracing
from paxiom.model_check.adapters.states.freezing import Seen
from paxiom.model_check.semantics.adapter import AdapterError
from paxiom.model_check.semantics.purity.calls import Invocation
from paxiom.model_check.semantics.purity.user_code import is_standard, module_of

MAX_SAMPLES = 10_000  # the rest of a longer execution is not compared


class _Sample(NamedTuple):
    """The start of a line, or the end of a function."""

    before: str  # the last line of this function or, at its start, the last line that ran
    place: str
    values: list[object]  # the last effect, the result and the variables, all frozen


def locate(kind: type, nodes: list[LiveObject], history: History) -> str:
    """Give a history to two new nodes; say where they first differ, or else name the handler."""
    first, second = (_take_samples(live, history) for live in nodes)
    for one, other in zip(first, second, strict=False):
        if one != other:
            return f"Two executions first differ after {one.before}. "
    return _point_to_handler(kind, history[-1].handler)


def _point_to_handler(kind: type, handler: str) -> str:
    """Name the user's method that is most likely to have handled an event, if there is one."""
    method_name = "__init__" if handler in BOOTS else handler
    for name in (method_name, "main", "__init__"):
        method = getattr(kind, name, None)
        if isinstance(method, FunctionType) and not is_standard(module_of(method)):
            file = Path(method.__code__.co_filename).name
            line = method.__code__.co_firstlineno
            return f"Look at what {method.__qualname__} ({file}, line {line}) calls. "
    return ""


def _take_samples(live: LiveObject, history: History) -> list[_Sample]:
    samples: list[_Sample] = []
    places: dict[FrameType, str] = {}
    freezer = live.harness.freezer

    def trace(frame: FrameType, event: str, result: object) -> Any:
        is_generated = frame.f_code.co_filename == "<string>"  # by NamedTuple or dataclass
        if is_generated or is_standard(module_name(frame)) or len(samples) >= MAX_SAMPLES:
            return None
        if event in ("line", "return"):
            values = list[object](live.current.effects[-1:])
            seen = Seen()
            for value in (result, *frame.f_locals.values()):
                with suppress(AdapterError):  # in a tuple, so that running tasks are not read
                    values.append(freezer.freeze((value,), "self", seen))
            place = culprit()
            last_place = samples[-1].place if samples else place
            samples.append(_Sample(places.get(frame, last_place), place, values))
            places[frame] = place
        return trace

    try:
        with live.lifetime():
            for event in history:
                arguments = event, event.map_payload(freezer.thaw), Run(freezer, event.choices)
                with tracing(trace):
                    Invocation(live.run, arguments, bool)()  # also catches SystemExit
    except Exception as error:  # noqa: BLE001 - the samples so far are enough
        reraise_interruption(error)
    return samples
