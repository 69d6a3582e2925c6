"""Checks that a model follows the rules: pure handlers, immutable values, valid steps."""

from collections import Counter
from collections.abc import Callable, Hashable
from enum import Enum
from operator import is_
from typing import Any, TypeVar

from paxiom.impl.protocol import Effect, Send, Step
from paxiom.model_check.model.codec import text_or_none
from paxiom.model_check.model.model import Model, ModelError
from paxiom.model_check.semantics.values import difference, rotated
from paxiom.spec.property import truth

MOST_ORDERS = 4  # of the members of a set that a handler is called with

Result = TypeVar("Result")
Value = TypeVar("Value", bound=Hashable)


class UserCodeError(ModelError):
    """A part of the model other than a handler raised an exception."""


def describe_error(error: BaseException) -> str:
    """Return the class and message of ``error``; its ``__str__`` is user code and may raise."""
    text = text_or_none(str, error)
    return f"{type(error).__name__}: {text}" if text else type(error).__name__


def call_user_code(
    what: Callable[[], str], function: Callable[..., Result], *arguments: Any
) -> Result:
    """Call a part of the model that must not raise, unlike a handler, whose errors are results."""
    try:
        return function(*arguments)
    except (ModelError, KeyboardInterrupt):
        raise
    except BaseException as error:
        raise UserCodeError(f"{what()} raised {describe_error(error)}") from error


def evaluate(what: Callable[[], str], predicate: Callable[..., bool], *arguments: Any) -> bool:
    """Evaluate a predicate of the model, which must return True or False."""
    mark = hash(arguments)
    result = call_user_code(what, lambda: truth(predicate(*arguments)))
    _require_unchanged(what, mark, arguments)
    return result


def _require_unchanged(where: Callable[[], str], mark: int, arguments: tuple[Any, ...]) -> None:
    if hash(arguments) != mark:
        raise ModelError(f"{where()} modified its arguments: use frozen dataclasses")


def call_pure(
    where: Callable[[], str],
    function: Callable[..., Any],
    *arguments: Any,
    unordered: Callable[[Any], Any] = lambda result: result,
    orders: int = MOST_ORDERS,
) -> Any:
    """Return the result of ``function``; refuse one that depends on more than the arguments.

    The function is called at least twice and at most ``orders`` times, each time with the members
    of all sets in another order. ``unordered`` removes what may depend on that order from a result.
    """
    mark, first = hash(arguments), function(*arguments)
    for turns in range(1, orders):
        again = [rotated(each, turns) for each in arguments]
        if turns > 1 and all(map(is_, again, arguments)):
            break
        second = function(*again)
        _require_unchanged(where, mark, arguments)
        if differ(first, second) and unordered(first) != unordered(second):
            raise ModelError(
                f"{where()}: the same input gave two outputs. Handlers must be pure functions of "
                f"their arguments, in whatever order the members of a set come, and states must "
                f"compare by value (frozen dataclasses, without nan).\n"
                f"  first:  {first!r}\n  second: {second!r}"
            )
    return first


def differ(one: object, other: object) -> bool:
    """Compare two values by ``==``, which is user code and may raise."""
    return call_user_code(lambda: f"comparing {one!r} and {other!r}", lambda: bool(one != other))


def ignoring_effect_order(result: object) -> object:
    """Return a step without the order of its effects."""
    if isinstance(result, Step) and isinstance(result.effects, tuple):
        return result.state, Counter(result.effects)
    return result


def checked_step(model: Model, where: Callable[[], str], step: object) -> Step[Any]:
    """Return a step of interned values; refuse wrong types, unknown nodes, mutable values."""
    if not isinstance(step, Step):
        hint = "; is there a return?" if step is None else ""
        raise ModelError(f"{where()}: must return a Step, not {step!r}{hint}")
    if not isinstance(step.effects, tuple):
        raise ModelError(f"{where()}: the effects of a step must be a tuple, not {step.effects!r}")
    for effect in step.effects:
        if not isinstance(effect, Effect):
            raise ModelError(
                f"{where()}: {effect!r} is not an Effect: use Send, Persist, Decide or your own"
            )
        if isinstance(effect, Send) and effect.to not in model.nodes:
            known = ", ".join(model.nodes)
            raise ModelError(
                f"{where()}: sends {effect.message!r} to {effect.to!r}, which is none of {known}"
            )
    state = intern(model.memory["state"], lambda: f"{where()}: the new state", step.state)
    effects = (
        intern(model.memory["effect"], lambda: f"{where()}: the effect", each)
        for each in step.effects
    )
    return Step(state, tuple(effects))


def intern(known: dict[Any, Any], what: Callable[[], str], value: Value) -> Value:
    """Return the first value in ``known`` that equals ``value``, or add it.

    Explorers identify values by ``==``. So equal values that are not the same are refused here,
    such as 1 and True, or named tuples of two classes; and so are values that cannot be compared.
    """
    if type(value).__eq__ is object.__eq__ and value is not None and not isinstance(value, Enum):
        raise ModelError(f"{what()} is equal only to itself: use frozen dataclasses.\n  {value!r}")
    try:
        first: Value = known.setdefault(value, value)
    except KeyboardInterrupt:
        raise
    except BaseException as error:
        raise ModelError(
            f"{what()} is not an immutable value ({describe_error(error)}): use frozen "
            "dataclasses, tuples, frozensets and frozendicts instead of lists, sets and dicts.\n"
            f"  {value!r}"
        ) from error
    if first is not value and (parts := call_user_code(what, difference, first, value)):
        one, other = (f"{part!r} of class {type(part).__qualname__}" for part in parts)
        raise ModelError(
            f"{what()} equals another value that is not the same: == does not tell {one} from "
            f"{other}. Use frozen dataclasses and plain Enums, which compare their classes, "
            f"compare all fields, and keep to one type in each.\n  {first!r}\n  {value!r}"
        )
    return first
