"""Read suspended coroutines, generators and threads: their position, variables and operand stack.

This depends on CPython's internals, and a thread's operand stack cannot be read at all. Two frames
that are read alike may therefore differ, so a cycle through them need not be real.
"""

import dis
import gc
import re
import sys
from collections.abc import Iterator
from functools import cache
from itertools import pairwise
from types import (
    AsyncGeneratorType,
    CodeType,
    CoroutineType,
    FrameType,
    GeneratorType,
)
from typing import Any

from paxiom.model_check.adapters.running import module_name, stack
from paxiom.model_check.semantics.purity.user_code import is_standard

NEWEST = 3, 15  # the last version whose frames are tested
UNREADABLE = (
    "The frames of this version of Python cannot be read, so paxiom cannot compare nodes that have "
    "suspended tasks or threads. For a search, use CPython {}.{} or older."
).format(*NEWEST)
ROUTINES = {CoroutineType: "cr", GeneratorType: "gi", AsyncGeneratorType: "ag"}  # their prefixes
# The instructions after which the next one does not run, and those that can end a statement.
STOPS = "RETURN_VALUE", "RETURN_CONST", "RAISE_VARARGS", "RERAISE", "JUMP_FORWARD", "JUMP_BACKWARD"
ENDS = "STORE_", "POP_TOP"
ACCUMULATING = "LIST_APPEND", "SET_ADD", "MAP_ADD", "YIELD_VALUE"  # as in a comprehension
UNBOUND = "<unbound>"
INTROSPECTION = {"locals", "vars", "eval", "exec", "super", "_getframe", "currentframe"}


def are_readable() -> bool:
    """Whether this module knows the frames of the running version of Python."""
    return sys.implementation.name == "cpython" and sys.version_info[:2] <= NEWEST


def frame_of(routine: object) -> FrameType | None:
    """Return the frame of a coroutine or generator; None if it has ended or is something else."""
    prefix = ROUTINES.get(type(routine))
    return getattr(routine, f"{prefix}_frame") if prefix else None


def awaited(coroutine: Any) -> Iterator[Any]:
    """Yield a coroutine, unless it has ended, and those within it that it waits for."""
    while getattr(coroutine, "cr_frame", None):
        yield coroutine
        coroutine = coroutine.cr_await


def place(frame: FrameType) -> str:
    """Name the function and the line of a frame."""
    return f"{frame.f_code.co_name}:{frame.f_lineno}"


def waiting_at(routine: object) -> str:
    """Return the place of a library's coroutine, unless it only waits for another of them."""
    own = [
        frame if frame and not is_standard(module_name(frame)) else None
        for frame in map(frame_of, (routine, getattr(routine, "cr_await", None)))
    ]
    return place(own[0]) if own[0] and not own[1] else ""


def routine_parts(routine: object) -> dict[str, Any]:
    """Return what the future of a coroutine or generator depends on."""
    if (frame := frame_of(routine)) is None:
        return {}
    code = frame.f_code
    variables = frame.f_locals
    if not are_readable():
        return {"$position": 0, **variables}
    own = {
        x: variables[x] for x in code.co_varnames if x in variables and x not in code.co_cellvars
    }
    # Without those variables, it refers to its code, its cells and its operand stack.
    rest = gc.get_referents(routine)
    identities = [*map(id, rest)]
    for identity in map(id, (frame, variables, *own.values())):
        if identity in identities:
            del rest[at := identities.index(identity)], identities[at]
    while rest and rest[-1] is None:  # the exception that is being handled is None or absent
        rest.pop()
    live = _live_variables(code)[frame.f_lasti]
    own = {name: each for name, each in own.items() if name in live}
    return {"$position": frame.f_lasti, **own, "$stack": tuple(rest)}


def trace_resumed(frame: FrameType, event: str, argument: object) -> Any:
    """As the ``f_trace`` of a blocked thread: give the tracer the "call" that a coroutine gives."""
    tracer: Any = sys.gettrace()
    frame.f_trace = local = tracer and tracer(frame, "call", None)
    return local and local(frame, event, argument)


def stack_parts(innermost: FrameType | None) -> Iterator[object]:
    """Yield the code, position and variables of each frame of a blocked thread."""
    for frame in stack(innermost):
        code = frame.f_code
        variables = frame.f_locals
        position, names = _blocked_at(code, frame.f_lasti) if are_readable() else ("", [*variables])
        yield from (code, position, *(variables.get(name, UNBOUND) for name in names))


@cache
def is_accumulating(code: CodeType, offset: int) -> bool:
    """Whether an offset is in a ``for`` loop that builds a result, as a comprehension does."""
    instructions = [*dis.get_instructions(code)]
    return any(
        loop.offset <= min(offset, each.offset) and max(offset, each.offset) < loop.argval
        for loop in instructions
        if loop.opname == "FOR_ITER"
        for each in instructions
        if each.opname.startswith(ACCUMULATING)
    )


@cache
def _blocked_at(code: CodeType, offset: int) -> tuple[str, list[str]]:
    """Return a position in the source, and the variables that matter there.

    The offset of a call changes when CPython specializes it. Variables stand in for the operand
    stack: those of loops for their iterators, and those that the statement has read so far.
    """
    names = {*_live_variables(code)[offset], *code.co_cellvars, *code.co_freevars}
    loaded = set[str]()
    is_target = False
    for previous, each in pairwise(dis.get_instructions(code)):
        if each.offset > offset:
            break
        loaded = set() if each.opname.startswith(ENDS) else loaded
        loaded |= {name for access, name in _accesses(each) if access == "LOAD"}
        is_target = previous.opname == "FOR_ITER" or (is_target and "STORE" in each.opname)
        names |= {name for _, name in _accesses(each) if is_target}
    return str([*code.co_positions()][offset // 2]), sorted(names | loaded)


def _accesses(instruction: dis.Instruction) -> list[tuple[str, str]]:
    """List the local variables that an instruction uses, each after LOAD, STORE or DELETE."""
    kinds = re.findall("([A-Z]+)_FAST", instruction.opname)
    names = instruction.argval
    return [*zip(kinds, names if type(names) is tuple else [names], strict=False)]


@cache
def _live_variables(code: CodeType) -> dict[int, frozenset[str]]:
    """For each offset, return the local variables that may be read before they are assigned.

    Without this, a frame would remember the last message that it has handled.
    """
    offsets = range(0, len(code.co_code), 2)
    if INTROSPECTION.intersection(code.co_names):
        return dict.fromkeys(offsets, frozenset(code.co_varnames))
    bytecode: Any = dis.Bytecode(code)
    instructions = [*bytecode]
    ends = [each.offset for each in instructions[1:]] + [len(code.co_code)]
    live = dict.fromkeys((*offsets, ends[-1]), frozenset[str]())
    before = None
    while live != before:
        before = dict(live)
        for each, end in zip(instructions[::-1], ends[::-1], strict=True):
            names = frozenset() if each.opname.startswith(STOPS) else live[end]
            if each.opcode in dis.hasjrel:
                names |= live[each.argval]
            for access, name in _accesses(each)[::-1]:
                names = names - {name} if access == "STORE" else names | {name}
            for entry in bytecode.exception_entries:
                if entry.start <= each.offset < entry.end:
                    names |= live[entry.target]
            live.update(dict.fromkeys(range(each.offset, end, 2), names))
    return live
