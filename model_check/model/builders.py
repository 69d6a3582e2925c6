"""Which of the user's functions and files have built a model.

A model cannot show that its function has ignored a parameter, or that its file declares a further
property. Only that source code can, and a test such as ``model_check(model(crashes=1))`` never
passes the function to paxiom. So each model notes who has created it, as a warning notes its line.
explore/diagnostics/ignored.py reads the source.
"""

import inspect
from collections.abc import Callable
from functools import partial
from itertools import dropwhile, islice, takewhile
from traceback import walk_stack
from types import FrameType
from typing import NamedTuple

MAX_DEPTH = 4  # a model function may leave the work to helpers, which may have helpers too
# The modules that create a model only on behalf of their caller, as raft() and after_gst() do.
ON_BEHALF = (
    "dataclasses",
    "paxiom.model_check.model.builders",
    "paxiom.model_check.model.derivation",
    "paxiom.model_check.model.gst",
    "paxiom.model_check.model.model",
    "paxiom.model_check.parameters.functions",
    "paxiom.model_check.protocols",
    "paxiom.model_check.refinement",
    "paxiom.model_check.service",
)


class Builder(NamedTuple):
    """A function, or the top level of a module, that was running while a model was created.

    Attributes:
        line: The first line of the function, with its decorators, or 0 for the top level.
        caller: The module that has called the function.
        call_end: The line and the column at which its running call ends, if it was running.
        inner: The builder that this call has run, unless the call created the model directly.
    """

    module: str
    file: str
    line: int
    caller: str
    call_end: tuple[int | None, int | None] | None = None
    inner: Builder | None = None


def running_builders() -> list[Builder]:
    """Return the innermost callers outside paxiom; none if paxiom needs the model for itself."""
    frames = (frame for frame, _ in walk_stack(inspect.currentframe()))
    callers = dropwhile(lambda frame: _module_of(frame).startswith(ON_BEHALF), frames)
    outside = takewhile(lambda frame: not _module_of(frame).startswith("paxiom."), callers)
    builders: list[Builder] = []
    for frame in islice(outside, MAX_DEPTH):
        code = frame.f_code
        line = 0 if code.co_name == "<module>" else code.co_firstlineno
        _, end_line, _, end_column = next(islice(code.co_positions(), frame.f_lasti // 2, None))
        place = _module_of(frame), code.co_filename, line, _module_of(frame.f_back)
        builders.append(Builder(*place, (end_line, end_column), builders[-1] if builders else None))
        if not line:  # whoever imports a module has no part in its models
            break
    return builders


def builders_of(function: Callable[..., object]) -> list[Builder]:
    """Describe a model function that paxiom calls, unless it is one of paxiom's own."""
    while isinstance(function, partial):
        function = function.func
    function = inspect.unwrap(function)
    if not inspect.isfunction(function):
        return []
    module = function.__globals__.get("__name__", "")
    code = function.__code__
    builder = Builder(module, code.co_filename, code.co_firstlineno, __name__)
    return [] if module.startswith("paxiom.") else [builder]


def _module_of(frame: FrameType | None) -> str:
    return str(frame.f_globals.get("__name__", "")) if frame else ""
