"""Calls a function of the model in many states at once.

Take ``if state.pc == "wait": yield replace(state, pc="read")`` in 30,000 states. Their field ``pc``
has perhaps five values, so Python compares five times. The ``if`` selects the states that wait, and
``replace`` runs once for all of them. :mod:`.values` explains lanes, columns and opened objects.

The evaluator *follows* a function by walking its syntax tree. In each lane, the result is that of a
plain call, or else the evaluator gives up and says so. That is true for these reasons:

1. It follows only the syntax that :mod:`.sources` lists, and only if that source compiles to the
   code that runs. Each lane passes through the statements and expressions in Python's order, and
   through no others, with its own variables (:mod:`.frames`).
2. Every other step is a call. Only those of :mod:`.rules` and :mod:`.stand_ins` work on opened
   objects. They are found by the identity of the function, and apply only where the operation is
   built in (:mod:`.laws`). Python itself makes all other calls, on the real objects of one lane.
3. An opened object is no more than its class and its parts, as :mod:`..codes` argues. A list, a set
   or a dict that the function has built keeps its identity, and cannot change once a copy exists.
4. A real object is shared by lanes and by calls, but nobody changes it (:mod:`.python_calls`).
5. It handles no exception, and gives up after any. Only a plain call reports one.
6. An iterator that may run the user's code is asked only for the items that Python would ask for.

A pure model cannot tell two things in which the evaluator differs from Python: the order of a set
or of a state's mapping, and the identity of equal values. ``is`` is followed only for classes that
compare by identity. A function that has looped over a set, opened or real, or over an opened
mapping, is evaluated again with the opposite order, in the lanes in which the order may show
(:mod:`.orders`).

To confirm all this, the evaluator names a *witness* for each branch that it takes for the first
time: a lane that takes it. :mod:`..questions` repeats the call plainly in those lanes.
"""

import ast
import copy
import dataclasses
import operator
from collections import Counter, defaultdict
from collections.abc import Iterable
from enum import Enum
from functools import cache, cached_property, partial
from inspect import isabstract
from types import FunctionType, MethodType, NoneType, SimpleNamespace
from typing import Any

from paxiom.model_check.explore.transition_systems.codes import only_validates, record_fields
from paxiom.model_check.explore.transition_systems.columns import stand_ins
from paxiom.model_check.explore.transition_systems.columns.frames import IN_PLACE, OPERATORS, Frame
from paxiom.model_check.explore.transition_systems.columns.laws import (
    ATTRIBUTES,
    HOLDS_SET,
    is_built_in,
    member_of,
    traits_of_class,
)
from paxiom.model_check.explore.transition_systems.columns.orders import Order
from paxiom.model_check.explore.transition_systems.columns.primitives import NotDrained, class_of
from paxiom.model_check.explore.transition_systems.columns.python_calls import ATOMS, TooCostly
from paxiom.model_check.explore.transition_systems.columns.rules import (
    PLAIN_METACLASSES,
    REARRANGING,
    Rules,
)
from paxiom.model_check.explore.transition_systems.columns.scopes import Scope
from paxiom.model_check.explore.transition_systems.columns.sources import (
    Function,
    Obstacle,
    signature_of,
    source_of,
)
from paxiom.model_check.explore.transition_systems.columns.values import (
    CHANGEABLE,
    SETS,
    Closure,
    Collection,
    Column,
    Entry,
    Lanes,
    NotFollowed,
    Opened,
    Record,
    Stream,
    Value,
    cases,
    first_lane,
    has_opened,
    is_plain,
    merged,
)
from paxiom.model_check.semantics.purity.user_code import is_user_defined, module_of

Keywords = dict[str, Value]
# With a plain operand on the left and an opened one on the right, their rules apply too.
SYMMETRIC = (
    operator.add,
    operator.or_,
    operator.sub,
    operator.and_,
    operator.eq,
    operator.ne,
    operator.le,
)
LOOPING = iter, tuple, stand_ins.commuting  # their rules take any value
NEED_PLAIN = getattr, *REARRANGING  # their rules take no column of numbers or names
REPLACING = dataclasses.replace, copy.replace  # their rules take keywords


class Evaluator(Rules):
    """Evaluates calls. Each method may raise NotFollowed, or any exception of the model's code.

    Attributes:
        known_branches: The branches that need no witness, as a node and the outcome of its test.
        witnesses: A lane for each other branch that has been taken.
        left_to_python: The functions that could not be followed to the sets in their arguments.
    """

    def __init__(self, constants: Iterable[object]) -> None:
        for about_classes in ABOUT_CLASSES:
            about_classes.cache_clear()  # a test may have patched a class since the last search
        rules: dict[Any, Any] = self.table() | {
            dataclasses.replace: self._replace,
            copy.replace: self._copy_replace,
            getattr: self._getattr,
        }
        self._rules = {id(function): rule for function, rule in rules.items()}
        self._stand_ins = {id(function): code for function, code in stand_ins.FUNCTIONS.items()}
        self._closures: dict[FunctionType, Closure | Obstacle] = {}
        self.order = Order()
        self.known_branches: set[tuple[ast.AST, bool]] = set()
        self.witnesses: dict[tuple[ast.AST, bool], Lanes] = {}
        self._looping = {*self._stand_ins, *map(id, (*LOOPING, *REARRANGING))}
        self.left_to_python: set[FunctionType] = set()
        builtins = *rules, *stand_ins.FUNCTIONS, *OPERATORS.values(), *IN_PLACE.values(), slice
        super().__init__((*builtins, format, str, str.__add__, repr, ascii, super, *constants))

    def begin(self, work: int, known_branches: set[tuple[ast.AST, bool]]) -> None:
        """Begin an evaluation that may take so much work."""
        self.order = Order()
        self.work_left = work
        self.known_branches = known_branches
        self.witnesses = {}

    def follow(self, function: Any, arguments: list[Value], lanes: Lanes) -> Value:
        """Call a function whose code must be followed, even if its arguments are all plain."""
        if type(function) is MethodType:
            owner = self.admit(function.__self__, is_constant=True)
            return self.follow(function.__func__, [owner, *arguments], lanes)
        if type(function) is not FunctionType:
            raise NotFollowed("it is not a plain function. Call it from one, on parts of the state")
        closure = self._closure_of(function)
        if isinstance(closure, Obstacle):
            raise NotFollowed(closure.reason).locate(function, closure.line)
        return closure.call(arguments, {}, lanes)

    def branch(self, node: ast.AST, true: Lanes, lanes: Lanes) -> Lanes:
        """Note the outcomes of a test, and return the lanes in which it is ``true``."""
        if true and (node, True) not in self.known_branches:
            self.witnesses.setdefault((node, True), first_lane(true))
        if true != lanes and (node, False) not in self.known_branches:
            self.witnesses.setdefault((node, False), first_lane(lanes ^ true))
        return true

    # --- calls ---------------------------------------------------------------------------------

    def evaluate(
        self, function: Value, arguments: list[Value], keywords: Keywords, lanes: Lanes
    ) -> Value:
        """Evaluate any call."""
        if type(function) is Closure:
            return function.call(arguments, keywords, lanes)
        if isinstance(function, type):
            result = self._instance(function, arguments, keywords, lanes)
            if result is not NotImplemented:
                return result
        operands = [function, *arguments, *keywords.values()]
        if any(map(has_opened, operands)):
            return self._follow_call(function, arguments, keywords, lanes)
        if self._may_loop(function) and any(
            self.traits_in(operand, lanes) & HOLDS_SET for operand in operands
        ):
            return self._follow_to_sets(function, arguments, keywords, lanes)
        try:
            return self.apply(operands, lanes, tuple(keywords))
        except NotDrained:  # nothing has changed, and the iterator has not started
            return self._follow_call(function, arguments, keywords, lanes)

    def _may_loop(self, function: Value) -> bool:
        if type(function) is FunctionType:
            return function not in self.left_to_python
        return type(function) in (MethodType, Column) or id(function) in self._looping

    def _follow_to_sets(
        self, function: Value, arguments: list[Value], keywords: Keywords, lanes: Lanes
    ) -> Value:
        """Follow a call on real objects, since Python would loop over their sets in one order.

        If that fails, Python makes the later calls of the function, which is better than plain
        calls of all its callers.
        """
        try:
            return self._follow_call(function, arguments, keywords, lanes)
        except NotFollowed, Exception:
            if type(function) is FunctionType:
                self.left_to_python.add(function)
            raise

    def _follow_call(
        self, function: Value, arguments: list[Value], keywords: Keywords, lanes: Lanes
    ) -> Value:
        """Use a rule or the function's source if that is possible, and else let Python call it."""
        if type(function) is Column:
            options = cases(function, lanes)
            return merged(
                [(some, self.evaluate(one, arguments, keywords, some)) for some, one in options]
            )
        result = self._on_opened(function, arguments, keywords, lanes)
        if result is NotImplemented and any(function is known for known in NEED_PLAIN):
            result = self._by_atom(function, arguments, keywords, lanes)
        if result is NotImplemented:
            return self.apply([function, *arguments, *keywords.values()], lanes, tuple(keywords))
        return result

    def _by_atom(
        self, function: Any, arguments: list[Value], keywords: Keywords, lanes: Lanes
    ) -> Value:
        """Make a call for each case of a number or a name, as of ``n`` in ``combinations(s, n)``.

        Otherwise Python would get the set, and loop over it in only one order.
        """
        for operand in (*arguments, *keywords.values()):
            options = cases(operand, lanes)
            if type(operand) is Column and all(type(atom) in ATOMS for _, atom in options):
                pieces = []
                for some, atom in options:
                    given = [atom if part is operand else part for part in arguments]
                    named = {
                        key: atom if part is operand else part for key, part in keywords.items()
                    }
                    pieces.append((some, self.evaluate(function, given, named, some)))
                return merged(pieces)
        return NotImplemented

    def own_iterator(self, shape: Any, lanes: Lanes) -> Stream:
        """Follow the ``__iter__`` of a class. Some functions ignore that of a subclass of set."""
        kind = class_of(shape)
        method = member_of(kind, "__iter__")
        if type(method) is FunctionType and not issubclass(kind, SETS):
            if hasattr(kind, "__len__") or hasattr(kind, "__length_hint__"):
                # list() asks for the length, and passes on an exception.
                self.evaluate(self._helper(operator.length_hint), [shape], {}, lanes)
            stream = self.evaluate(self._helper(method), [shape], {}, lanes)
            if all(type(case) is Stream for _, case in cases(stream, lanes)):
                return self.iterator(stream, lanes)
        raise NotFollowed(f"it loops over a {kind.__name__}. Loop over a tuple or a generator")

    def _instance(
        self, kind: Any, arguments: list[Value], keywords: Keywords, lanes: Lanes
    ) -> Value:
        """Open a new record whose parts vary, or a new container that may be changed."""
        if _is_record(kind) and not all(map(is_plain, (*arguments, *keywords.values()))):
            return self._record(kind, arguments, keywords, lanes)
        if keywords:
            return NotImplemented
        if kind in CHANGEABLE:
            return self.construct(kind, lanes, *arguments)
        if kind is Counter and not arguments:
            return self.table_with(kind, lambda _: self.admit(0), lanes)
        if kind is defaultdict and len(arguments) == 1 and _is_callable(arguments[0]):
            return self.table_with(kind, partial(self.evaluate, arguments[0], [], {}), lanes)
        return NotImplemented

    def _on_opened(
        self, function: Any, arguments: list[Value], keywords: Keywords, lanes: Lanes
    ) -> Value:
        if rule := self._rules.get(id(function)):
            if function in REARRANGING or (function in LOOPING and len(arguments) == 1):
                return rule(lanes, *arguments, **keywords)
            if arguments and (not keywords or function in REPLACING):
                return self._by_rule(
                    function, partial(rule, **keywords), arguments, keywords, lanes
                )
            return NotImplemented
        if type(function) is MethodType:
            parts = (
                self.admit(part, is_constant=True)
                for part in (function.__func__, function.__self__)
            )
            method, owner = parts
            return self.evaluate(method, [owner, *arguments], keywords, lanes)
        function = self._stand_ins.get(id(function), function)
        if type(function) is not FunctionType or not _is_ours_or_users(function):
            return NotImplemented
        closure = self._closure_of(function)
        if isinstance(closure, Closure):
            return closure.call(arguments, keywords, lanes)
        try:
            return self.apply([function, *arguments, *keywords.values()], lanes, tuple(keywords))
        except TooCostly:
            raise NotFollowed(closure.reason).locate(function, closure.line) from None

    def _by_rule(
        self, function: Any, rule: Any, arguments: list[Value], keywords: Keywords, lanes: Lanes
    ) -> Value:
        """Apply a rule to each opened case of the first argument, and leave the rest to Python."""
        first, *others = arguments
        takes_plain = function in SYMMETRIC and is_plain(first)
        self.spend(1)
        pieces = []
        rest = 0
        for some, shape in cases(first, lanes):
            applies = takes_plain or isinstance(shape, Opened)
            result = rule(some, shape, *others) if applies else NotImplemented
            if result is NotImplemented:
                rest |= some
            else:
                pieces.append((some, result))
        if rest:
            operands = [function, *arguments, *keywords.values()]
            pieces.append((rest, self.apply(operands, rest, tuple(keywords))))
        return pieces[0][1] if len(pieces) == 1 else merged(pieces)

    def _closure_of(self, function: FunctionType) -> Closure | Obstacle:
        if function not in self._closures:
            source = source_of(function.__code__, function.__code__.co_filename)
            if isinstance(source, Obstacle):
                self._closures[function] = source
            else:
                defaults = function.__defaults__ or ()
                options = function.__kwdefaults__ or {}
                self._closures[function] = self.closure(
                    source, Scope(function, None), defaults, options
                )
        return self._closures[function]

    def closure(
        self,
        node: Function,
        parent: Scope,
        defaults: tuple[Value, ...],
        options: Keywords,
    ) -> Closure:
        """Return a function that is followed. Python binds the arguments to its parameters."""
        signature = signature_of(node)
        bind = FunctionType(signature.binder, {}, None, defaults)
        bind.__kwdefaults__ = options

        def call(arguments: list[Value], keywords: Keywords, lanes: Lanes) -> Value:
            self.spend(2)
            bound = bind(*arguments, **keywords)
            if node.args.kwarg:
                pairs = bound[-1].items()
                entries = (self.entry(self.admit(name), value, lanes) for name, value in pairs)
                bound[-1] = Collection(dict, lanes, entries)
            if node.args.vararg:
                position = -2 if node.args.kwarg else -1
                bound[position] = self.tuple_of(bound[position])
            if defaults or options:
                bound = list(map(self.lifted, bound))
            scope = Scope(parent.function, parent, signature.assigned)
            for name, value in zip(signature.parameters, bound, strict=True):
                scope.bind(name, value, lanes)
            if signature.is_generator:
                return Stream(lambda body, some: Frame(self, scope).generate(node, body, some))
            return Frame(self, scope).result(node, lanes)

        return Closure(call)

    def lifted(self, given: Any) -> Value:
        """Return the value for a constant, and any other value as it is."""
        return self.admit(given, is_constant=True) if is_plain(given) else given

    # --- records -------------------------------------------------------------------------------

    def _record(
        self, kind: Any, arguments: list[Value], keywords: Keywords, lanes: Lanes
    ) -> Record:
        """Let the generated constructor assign values to fields. It looks at none of them."""
        if issubclass(kind, tuple):
            parts = list(kind(*arguments, **keywords))
        else:
            blank = SimpleNamespace(__post_init__=lambda: None)
            kind.__init__(blank, *arguments, **keywords)
            parts = [getattr(blank, name) for name in record_fields(kind) or ()]
        parts = [self.admit(part) if is_plain(part) else part for part in parts]  # the defaults
        return self._validated(Record(kind, parts), lanes)

    def _replace(self, lanes: Lanes, record: Any, /, **changes: Value) -> Value:
        if type(record) is not Record or issubclass(record.kind, tuple):
            return NotImplemented
        return (
            self._changed(lanes, record, **changes) if _is_record(record.kind) else NotImplemented
        )

    def _copy_replace(self, lanes: Lanes, record: Any, /, **changes: Value) -> Value:
        if type(record) is not Record or not _is_record(record.kind):
            return NotImplemented
        method = member_of(record.kind, "__replace__")
        if any(getattr(method, "__code__", None) is code for code in GENERATED_REPLACE):
            return self._changed(lanes, record, **changes)
        if type(method) is FunctionType:
            return self.evaluate(self._helper(method), [record], changes, lanes)
        return NotImplemented

    def _changed(self, lanes: Lanes, record: Record, /, **changes: Value) -> Record:
        names = record_fields(record.kind) or ()
        parts = list(record.parts)
        for name, value in changes.items():
            parts[names.index(name)] = value
        return self._validated(Record(record.kind, parts), lanes)

    def _validated(self, record: Record, lanes: Lanes) -> Record:
        if hasattr(record.kind, "__post_init__") and not issubclass(record.kind, tuple):
            self.evaluate(self.attribute(record, "__post_init__", lanes), [], {}, lanes)
        return record

    def _getattr(self, lanes: Lanes, owner: Any, name: Value, *default: Value) -> Value:
        is_known = type(name) is str and not default
        return self.attribute(owner, name, lanes) if is_known else NotImplemented

    def attribute(self, owner: Value, name: str, lanes: Lanes) -> Value:
        """Read an attribute."""
        if type(owner) is Record and name in (positions := _positions(owner.kind)):
            return owner.parts[positions[name]]
        if type(owner) is Column and owner.has_opened:
            options = cases(owner, lanes)
            return merged([(some, self.attribute(shape, name, some)) for some, shape in options])
        member = _member(owner.kind, name) if isinstance(owner, Opened) and owner.kind else None
        if member is None:
            return self.apply([getattr, owner, self.admit(name)], lanes)
        if member is NAMED_REPLACE:
            return Closure(
                lambda given, changes, some: self._changed(some, owner, *given, **changes)
            )
        if isinstance(member, property | cached_property):
            getter = member.fget if isinstance(member, property) else member.func
            value = self.evaluate(self.admit(getter, is_constant=True), [owner], {}, lanes)
            # Python would keep a change to a cached value.
            return value if isinstance(member, property) else self.whole(value, lanes)
        method = self.admit(member, is_constant=True)
        return Closure(
            lambda given, named, some: self.evaluate(method, [owner, *given], named, some)
        )

    def identical(self, left: Value, right: Value, lanes: Lanes) -> Lanes:
        """Return the lanes in which ``left is right``."""
        true = 0
        for some, first in cases(left, lanes):
            for inside, second in cases(right, some):
                if not (_has_identity(first) or _has_identity(second)):
                    raise NotFollowed("it compares values by 'is'. Use ==")
                true |= inside if first is second else 0
        return true


NAMED_REPLACE = object()  # stands for the method ``_replace`` of a named tuple
# The code of the ``__replace__`` that every dataclass gets, and of that of every named tuple.
GENERATED_REPLACE = [
    vars(kind)["__replace__"].__code__ for kind in (dataclasses.make_dataclass("Empty", ()), Entry)
]


def _has_identity(shape: Any) -> bool:
    """Whether an object is equal only to itself, so that nothing else ever stands for it."""
    if isinstance(shape, Opened):
        return shape.kind is None  # an iterator or a function
    kind: Any = type(shape)
    return isinstance(shape, bool | Enum | NoneType) or kind.__eq__ is object.__eq__


def _is_callable(value: Value) -> bool:
    return callable(value) or type(value) is Closure


def _is_ours_or_users(function: FunctionType) -> bool:
    return is_user_defined(function) or module_of(function).startswith("paxiom.")


@cache
def _is_record(kind: Any) -> bool:
    """Whether calling a class does no more than to store its arguments, and to validate them."""
    if type(kind) not in PLAIN_METACLASSES or record_fields(kind) is None:
        return False
    if not is_built_in(kind, ATTRIBUTES):
        return False
    if issubclass(kind, tuple):
        return module_of(kind.__new__).startswith("namedtuple_")
    return not isabstract(kind) and (not hasattr(kind, "__post_init__") or only_validates(kind))


@cache
def _positions(kind: Any) -> dict[str, int]:
    names = record_fields(kind) if is_built_in(kind, ATTRIBUTES) else None
    return {name: position for position, name in enumerate(names or ())}


@cache
def _member(kind: Any, name: str) -> Any:
    """Return the method or property that works on the opened objects of a class, or None."""
    if kind in stand_ins.METHODS:
        return stand_ins.METHODS[kind].get(name)
    if record_fields(kind) is None or not is_built_in(kind, ATTRIBUTES):
        return None
    member = member_of(kind, name)
    if name == "_replace" and issubclass(kind, tuple) and _is_record(kind):
        return NAMED_REPLACE
    if type(member) is cached_property:
        return member if kind.__dictoffset__ else None  # without a __dict__, Python raises
    return member if type(member) in (FunctionType, property) else None


ABOUT_CLASSES = is_built_in, traits_of_class, only_validates, _is_record, _positions, _member
