"""The binary encoding of transitions, shared by the kernel and by the Python code that feeds it.

A transition is a record of 32-bit words. ``Components.outcomes`` and ``Components.transitions``
both hold such records::

    +--------+------+-------------+-----+-------------+
    | target | info | operation 1 | ... | operation n |
    +--------+------+-------------+-----+-------------+

In ``outcomes``, the *target* is the node's next local state. In ``transitions``, it is the index of
the node's next component. In a RAISED record, it is unused. A PRUNED record has a target too, which
is checked but never stored. Its inbox is left empty, unless a property reads messages.

An *operation* is the transition's effect on one slot: it adds messages to an inbox, extends the
history or charges the budgets. Operations are sorted by descending slot. An operation on the
budgets, which can disable the transition, therefore comes first. Applying an operation to a
component gives a *result*. In ``outcomes``, a *header* precedes the records of each event::

                31    28 27    24 23             16 15                              0
               +-----------------+-----------------+---------------------------------+
    info       |        n        |      flags      |             action              |
               +--------+--------+-----------------+---------------------------------+
    operation  |  slot  |                  number of the operation                   |
               +--------+------------------------------------------------------------+
    result     | flags  |                index of the next component                 |
               +--------+------------------------------------------------------------+
    header     | status |                     number of records                      |
               +--------+------------------------------------------------------------+

Hash tables are keyed by pairs: (local state, event) for outcomes, (component, operation) for
results, and (local state, inbox) for components::

                63                             32 31                                0
               +---------------------------------+-----------------------------------+
    key        |              high               |                low                |
               +---------------------------------+-----------------------------------+

In the kernel, the accessors below are inlined and return uint64. In Python they are ordinary
functions of integers or integer arrays. None of them mutates anything or checks a range.
"""

from collections.abc import Callable
from functools import wraps
from typing import Any

from numba import types
from numba.extending import lower_builtin, type_callable
from numpy import uint32, uint64

ACTION_BITS = 16
FLAG_BITS = 8
INDEX_BITS = 28
HALF_KEY_BITS = 32
MAX_ACTIONS = 1 << ACTION_BITS
MAX_INDICES = 1 << INDEX_BITS  # limits the number of operations, and of components per slot
MAX_RECORD_OPERATIONS = 255

# The positions in a record of its info word and of its first operation. The target is at 0.
INFO = 1
OPERATIONS = 2

_COUNT_SHIFT = ACTION_BITS + FLAG_BITS
_ACTION_MASK = MAX_ACTIONS - 1
_FLAG_MASK = (1 << FLAG_BITS) - 1
_INDEX_MASK = MAX_INDICES - 1
LOW_MASK = (1 << HALF_KEY_BITS) - 1

# Flags of both info words and results.
VISIBLE = uint32(1)  # an observation may change, so the invariants must be checked again
VIOLATION = uint32(2)  # an action property is violated, or user code raised an exception
PRUNED = uint32(4)  # the successor exceeds a bound
# Flags of info words only.
RAISED = uint32(8)  # the handler raised an exception
LOST = uint32(16)  # the message leaves the inbox, even on a duplicating network

# Status bits of a header, for dead-message elimination.
LIVE = uint32(1 << 31)  # the message can still affect the node
ELIMINATED = uint32(1 << 30)  # the message was dropped from some inbox as dead
SPECULATIVE = uint32(1 << 28)  # the event may never occur, and no records are stored for it

# Special values in the key of an outcome.
LOCAL_EVENTS = uint64(LOW_MASK)  # the event that stands for a node's timers, requests and faults
SPECULATIVE_MISS = uint64(1 << 63)  # set in a reported cache miss whose event may never occur


def accessor(function: Callable[..., Any]) -> Callable[..., Any]:
    """Make a Python function callable from the kernel, where it takes and returns uint64.

    It is thus compiled once, and not for each combination of integer types that its callers have.
    """
    signature = types.uint64(*[types.uint64] * function.__code__.co_argcount)

    @wraps(function)  # Numba reads the parameters from here
    def typer(*_: Any) -> Any:
        return signature

    def lower(context: Any, builder: Any, _: Any, words: Any) -> Any:
        return context.compile_internal(builder, function, signature, words)

    type_callable(function)(lambda _: typer)
    lower_builtin(function, *signature.args)(lower)
    return function


@accessor
def make_info(action, flags, count):
    """Encode the info word of a record with ``count`` operations."""
    return action | flags << ACTION_BITS | count << _COUNT_SHIFT


@accessor
def action_of(info):
    """Return the action of an info word."""
    return info & _ACTION_MASK


@accessor
def flags_of(info):
    """Return the flags of an info word."""
    return info >> ACTION_BITS & _FLAG_MASK


@accessor
def operation_count(info):
    """Return the number of operations that follow an info word."""
    return info >> _COUNT_SHIFT


@accessor
def record_size(info):
    """Return the number of words in the record that has this info word."""
    return OPERATIONS + (info >> _COUNT_SHIFT)


@accessor
def make_operation(slot, number):
    """Encode the word that applies operation ``number`` to ``slot``."""
    return slot << INDEX_BITS | number


@accessor
def operation_slot(word):
    """Return the slot that an operation word applies to."""
    return word >> INDEX_BITS


@accessor
def operation_number(word):
    """Return the number of the operation in an operation word."""
    return word & _INDEX_MASK


@accessor
def make_result(index, flags):
    """Encode the result of an operation."""
    return flags << INDEX_BITS | index


@accessor
def result_index(result):
    """Return the index of the next component in a result."""
    return result & _INDEX_MASK


@accessor
def result_flags(result):
    """Return the flags of a result."""
    return result >> INDEX_BITS


@accessor
def outcome_count(header):
    """Return the number of records that follow a header."""
    return header & _INDEX_MASK


@accessor
def make_key(high, low):
    """Pack two 32-bit numbers into a key."""
    return high << HALF_KEY_BITS | low


@accessor
def key_high(key):
    """Return the first number of a key."""
    return key >> HALF_KEY_BITS


@accessor
def key_low(key):
    """Return the second number of a key."""
    return key & LOW_MASK
