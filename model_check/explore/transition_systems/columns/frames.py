"""Follows the syntax tree of one call of a function, in many lanes.

Each method takes the lanes that reach its node, which are never none. That of a statement returns
the lanes that go on to the next statement, and that of an expression returns its value. Operators
become calls of their functions in :mod:`operator`, so only control flow is here.

A generator is as lazy as in Python. It runs when a loop over it does, and each ``yield`` runs the
body of that loop. The lanes that leave the loop never come back from that ``yield``.
"""

import ast
import operator
from collections.abc import Callable
from typing import TYPE_CHECKING, Any

from paxiom.model_check.explore.transition_systems.columns.orders import Fence
from paxiom.model_check.explore.transition_systems.columns.scopes import NOT_LOCAL, Scope
from paxiom.model_check.explore.transition_systems.columns.sources import (
    EXPRESSIONS,
    STATEMENTS,
    Comprehension,
    Function,
    assigned_by,
    matcher_of,
    targets_of,
)
from paxiom.model_check.explore.transition_systems.columns.values import (
    VIEWS,
    Body,
    Case,
    Closure,
    Collection,
    Entry,
    Lanes,
    NotFollowed,
    Record,
    Stream,
    Value,
    boolean,
    lanes_in,
    merged,
)

if TYPE_CHECKING:
    from paxiom.model_check.explore.transition_systems.columns.evaluator import Evaluator

BINARY: dict[type, str] = {
    ast.Add: "add",
    ast.Sub: "sub",
    ast.Mult: "mul",
    ast.MatMult: "matmul",
    ast.Pow: "pow",
    ast.Div: "truediv",
    ast.FloorDiv: "floordiv",
    ast.Mod: "mod",
    ast.LShift: "lshift",
    ast.RShift: "rshift",
    ast.BitOr: "or",
    ast.BitAnd: "and",
    ast.BitXor: "xor",
}
OPERATORS: dict[type, Any] = {
    **{kind: getattr(operator, f"__{name}__") for kind, name in BINARY.items()},
    ast.UAdd: operator.pos,
    ast.USub: operator.neg,
    ast.Invert: operator.invert,
    ast.Eq: operator.eq,
    ast.NotEq: operator.ne,
    ast.Lt: operator.lt,
    ast.LtE: operator.le,
    ast.Gt: operator.gt,
    ast.GtE: operator.ge,
}
IN_PLACE = {kind: getattr(operator, f"__i{name}__") for kind, name in BINARY.items()}
CONVERSIONS = {ord("s"): str, ord("r"): repr, ord("a"): ascii}


class Frame:
    """One call of a function, or one run of a comprehension, and where its lanes have gone."""

    def __init__(self, evaluator: Evaluator, scope: Scope) -> None:
        self.evaluator = evaluator
        self._scope = scope
        self._returned: list[Case] = []
        self._continued: list[Lanes] = []  # for each loop that is running
        self._broken: list[Lanes] = []  # likewise
        self._consumer: Body

    def result(self, node: Function, lanes: Lanes) -> Value:
        """Run a function that is no generator."""
        if isinstance(node, ast.Lambda):
            return self._value(node.body, lanes)
        ended = self._run(node.body, lanes)
        return merged([*self._returned, (ended, None)])

    def generate(self, node: Any, body: Body, lanes: Lanes) -> Lanes:
        """Run a generator, and return the lanes that reach its end."""
        self._consumer = body
        return self._run(node.body, lanes) | lanes_in(self._returned)

    # --- variables -----------------------------------------------------------------------------

    def _read(self, name: str, lanes: Lanes) -> Value:
        value = self._scope.read(name, lanes)
        if value is NOT_LOCAL:
            return self.evaluator.admit(self._scope.constant(name), is_constant=True)
        return value

    def _bind(self, target: Any, value: Value, lanes: Lanes) -> None:
        if isinstance(target, ast.Name):
            self._scope.assign(target.id, value, lanes)
        elif isinstance(target, ast.Subscript):
            self._call(operator.setitem, lanes, *self._place(target, lanes), value)
        else:
            if ast.Starred in map(type, target.elts):
                rows = self.evaluator.sequences(value, lanes)
            else:
                rows = self.evaluator.unpacked(value, len(target.elts), lanes)
            for some, parts in rows:
                for inner, part in _unpacked(target.elts, parts, some):
                    self._bind(inner, part, some)

    def _place(self, target: ast.Subscript, lanes: Lanes) -> tuple[Value, Value]:
        return self._value(target.value, lanes), self._value(target.slice, lanes)

    def _call(self, function: Any, lanes: Lanes, *arguments: Value) -> Value:
        return self.evaluator.evaluate(function, list(arguments), {}, lanes)

    # --- statements ----------------------------------------------------------------------------

    def _run(self, statements: list[ast.stmt], lanes: Lanes) -> Lanes:
        for statement in statements:
            if not lanes:
                break
            try:
                lanes = METHODS[type(statement)](self, statement, lanes)
            except NotFollowed as obstacle:
                obstacle.locate(self._scope.function, statement.lineno)
                raise
        return lanes

    def _pass(self, _node: ast.Pass, lanes: Lanes) -> Lanes:
        return lanes

    def _raise(self, _node: ast.AST, _lanes: Lanes) -> Lanes:
        raise NotFollowed("it raises an exception")

    def _assert(self, node: ast.Assert, lanes: Lanes) -> Lanes:
        if __debug__ and self._test(node.test, lanes) != lanes:
            self._raise(node, lanes)
        return lanes

    def _assign_statement(self, node: ast.Assign, lanes: Lanes) -> Lanes:
        value = self._value(node.value, lanes)
        for target in node.targets:
            self._bind(target, value, lanes)
        return lanes

    def _annassign(self, node: Any, lanes: Lanes) -> Lanes:
        self._bind(node.target, self._value(node.value, lanes), lanes)
        return lanes

    def _augassign(self, node: Any, lanes: Lanes) -> Lanes:
        def updated(old: Value) -> Value:
            return self._call(IN_PLACE[type(node.op)], lanes, old, self._value(node.value, lanes))

        if isinstance(node.target, ast.Name):
            self._scope.assign(node.target.id, updated(self._read(node.target.id, lanes)), lanes)
        else:
            place = self._place(node.target, lanes)
            new = updated(self._call(operator.getitem, lanes, *place))
            self._call(operator.setitem, lanes, *place, new)
        return lanes

    def _delete(self, node: Any, lanes: Lanes) -> Lanes:
        for target in node.targets:
            self._call(operator.delitem, lanes, *self._place(target, lanes))
        return lanes

    def _functiondef(self, node: ast.FunctionDef, lanes: Lanes) -> Lanes:
        self._scope.assign(node.name, self._lambda(node, lanes), lanes)
        return lanes

    def _expr(self, node: ast.Expr, lanes: Lanes) -> Lanes:
        match node.value:
            case ast.Yield(item):
                return self._consumer(self._optional(item, lanes), lanes)
            case ast.YieldFrom(items):
                stream = self.evaluator.iterator(self._value(items, lanes), lanes)
                return stream.run(self._consumer, lanes)
            case other:
                self._value(other, lanes)
                return lanes

    def _return(self, node: ast.Return, lanes: Lanes) -> Lanes:
        self._returned.append((lanes, self._optional(node.value, lanes)))
        return 0

    def _if(self, node: ast.If, lanes: Lanes) -> Lanes:
        true = self._test(node.test, lanes)
        return self._run(node.body, true) | self._run(node.orelse, lanes ^ true)

    def _match(self, node: ast.Match, lanes: Lanes) -> Lanes:
        evaluator = self.evaluator
        subject = self._value(node.subject, lanes)
        going = 0
        for case in node.cases:
            if not lanes:
                break
            function, reads, captures = matcher_of(case.pattern)
            operands = [subject, *(self._read(name, lanes) for name in reads)]
            found = evaluator.apply([evaluator.admit(function, is_constant=True), *operands], lanes)
            if matched := evaluator.branch(case, evaluator.truth(found, lanes), lanes):
                for position, name in enumerate(captures, 1):
                    part = self._call(operator.getitem, matched, found, evaluator.admit(position))
                    self._scope.assign(name, part, matched)
                matched = self._test(case.guard, matched) if case.guard else matched
                going |= self._run(case.body, matched)
                lanes ^= matched
        return going | lanes

    def _continue(self, _node: ast.Continue, lanes: Lanes) -> Lanes:
        self._continued[-1] |= lanes
        return 0

    def _break(self, _node: ast.Break, lanes: Lanes) -> Lanes:
        self._broken[-1] |= lanes
        return 0

    def _iteration(self, node: ast.For | ast.While, lanes: Lanes) -> Lanes:
        self._continued.append(0)
        return self._run(node.body, lanes) | self._continued.pop()

    def _for(self, node: ast.For, lanes: Lanes) -> Lanes:
        def body(item: Value, inside: Lanes) -> Lanes:
            self.evaluator.branch(node, inside, inside)
            self._bind(node.target, item, inside)
            return self._iteration(node, inside)

        self._broken.append(0)
        stream = self.evaluator.iterator(self._value(node.iter, lanes), lanes)
        ended = self._loop(stream, assigned_by(node), body, lanes)
        broken = self._broken.pop()
        return broken | self._run(node.orelse, self.evaluator.branch(node.iter, ended, lanes))

    def _loop(self, stream: Stream, names: frozenset[str], body: Body, lanes: Lanes) -> Lanes:
        """Run a body that assigns some variables, and fence their values in: see :mod:`.orders`."""
        order = self.evaluator.order
        depth = len(order.loops)
        fence = Fence()

        def turn(item: Value, inside: Lanes) -> Lanes:
            going = body(item, inside)
            if len(order.loops) > depth:
                fence.unordered |= order.unordered(depth) & inside
                for name in names:
                    self._scope.assign(name, fence, inside)
            return going

        for name in names:
            self._scope.assign(name, fence, lanes)
        ended = stream.run(turn, lanes)
        if fence.unordered:
            order.fences.append(fence)
        return ended

    def _while(self, node: ast.While, lanes: Lanes) -> Lanes:
        self._broken.append(0)
        ended = 0
        while lanes:
            self.evaluator.spend(1)
            true = self._test(node.test, lanes)
            ended |= lanes ^ true
            lanes = self._iteration(node, true)
        return self._broken.pop() | self._run(node.orelse, ended)

    # --- expressions ---------------------------------------------------------------------------

    def _value(self, node: ast.AST, lanes: Lanes) -> Value:
        return METHODS[type(node)](self, node, lanes)

    def _optional(self, node: ast.AST | None, lanes: Lanes) -> Value:
        return self._value(node, lanes) if node else None

    def _test(self, node: ast.expr, lanes: Lanes) -> Lanes:
        """Return the lanes in which a condition is true."""
        return self._truth(node, self._value(node, lanes), lanes)

    def _truth(self, node: ast.AST, value: Value, lanes: Lanes) -> Lanes:
        return self.evaluator.branch(node, self.evaluator.truth(value, lanes), lanes)

    def _constant(self, node: ast.Constant, _lanes: Lanes) -> Value:
        return self.evaluator.admit(node.value, is_constant=True)

    def _name(self, node: ast.Name, lanes: Lanes) -> Value:
        return self._read(node.id, lanes)

    def _namedexpr(self, node: ast.NamedExpr, lanes: Lanes) -> Value:
        value = self._value(node.value, lanes)
        self._scope.assign(node.target.id, value, lanes)
        return value

    def _attribute(self, node: ast.Attribute, lanes: Lanes) -> Value:
        return self.evaluator.attribute(self._value(node.value, lanes), node.attr, lanes)

    def _subscript(self, node: ast.Subscript, lanes: Lanes) -> Value:
        return self._call(operator.getitem, lanes, *self._place(node, lanes))

    def _slice(self, node: ast.Slice, lanes: Lanes) -> Value:
        parts = (self._optional(part, lanes) for part in (node.lower, node.upper, node.step))
        return self._call(slice, lanes, *parts)

    def _unaryop(self, node: ast.UnaryOp, lanes: Lanes) -> Value:
        if isinstance(node.op, ast.Not):
            return boolean(lanes ^ self._test(node.operand, lanes), lanes)
        return self._call(OPERATORS[type(node.op)], lanes, self._value(node.operand, lanes))

    def _binop(self, node: ast.BinOp, lanes: Lanes) -> Value:
        left = self._value(node.left, lanes)
        return self._call(OPERATORS[type(node.op)], lanes, left, self._value(node.right, lanes))

    def _boolop(self, node: ast.BoolOp, lanes: Lanes) -> Value:
        decided = []
        for operand in node.values[:-1]:
            value = self._value(operand, lanes)
            true = self._truth(operand, value, lanes)
            going = true if isinstance(node.op, ast.And) else lanes ^ true
            decided.append((lanes ^ going, value))
            lanes = going
            if not lanes:
                return merged(decided)
        return merged([*decided, (lanes, self._value(node.values[-1], lanes))])

    def _compare(self, node: ast.Compare, lanes: Lanes) -> Value:
        left = self._value(node.left, lanes)
        if len(node.ops) == 1:  # the usual case
            right = self._value(node.comparators[0], lanes)
            return self._relate(type(node.ops[0]), left, right, lanes)
        decided = []
        for relation, operand in zip(node.ops, node.comparators, strict=True):
            right = self._value(operand, lanes)
            result = self._relate(type(relation), left, right, lanes)
            going = 0 if operand is node.comparators[-1] else self._truth(operand, result, lanes)
            decided.append((lanes ^ going, result))
            left = right
            lanes = going
            if not lanes:
                break
        return merged(decided)

    def _relate(self, relation: type, left: Value, right: Value, lanes: Lanes) -> Value:
        if relation in OPERATORS:
            return self._call(OPERATORS[relation], lanes, left, right)
        if relation in (ast.In, ast.NotIn):
            true = self.evaluator.truth(self._call(operator.contains, lanes, right, left), lanes)
        else:
            true = self.evaluator.identical(left, right, lanes)
        return boolean(true if relation in (ast.In, ast.Is) else lanes ^ true, lanes)

    def _ifexp(self, node: ast.IfExp, lanes: Lanes) -> Value:
        true = self._test(node.test, lanes)
        branches = (true, node.body), (lanes ^ true, node.orelse)
        return merged([(some, self._value(branch, some)) for some, branch in branches if some])

    def _joinedstr(self, node: ast.JoinedStr, lanes: Lanes) -> Value:
        parts = [self._value(part, lanes) for part in node.values]
        text = parts[0] if parts else self.evaluator.admit("")
        for part in parts[1:]:  # format() may return a subclass of str with its own +
            text = self._call(str.__add__, lanes, text, part)
        return text

    def _formattedvalue(self, node: ast.FormattedValue, lanes: Lanes) -> Value:
        value = self._value(node.value, lanes)
        if node.conversion in CONVERSIONS:
            value = self._call(CONVERSIONS[node.conversion], lanes, value)
        layout = self._optional(node.format_spec, lanes) or self.evaluator.admit("")
        return self._call(format, lanes, value, layout)

    # --- displays and comprehensions -----------------------------------------------------------

    def _items(self, nodes: list[ast.expr], lanes: Lanes) -> Collection:
        """Return a new list with the values of some expressions, which may be starred."""
        items = Collection(list, lanes)
        for node in nodes:
            if isinstance(node, ast.Starred):
                items.entries += self.evaluator.listed(
                    self._value(node.value, lanes), lanes
                ).entries
            else:
                items.entries.append(Entry(lanes, self._value(node, lanes)))
        return items

    def _spread(self, nodes: list[ast.expr], lanes: Lanes) -> list[tuple[Lanes, list[Value]]]:
        if ast.Starred in map(type, nodes):
            return self.evaluator.sequences(self._items(nodes, lanes), lanes)
        return [(lanes, [self._value(node, lanes) for node in nodes])]

    def _tuple(self, node: ast.Tuple, lanes: Lanes) -> Value:
        rows = self._spread(node.elts, lanes)
        return merged([(some, self.evaluator.tuple_of(parts)) for some, parts in rows])

    def _list(self, node: ast.List, lanes: Lanes) -> Value:
        return self._items(node.elts, lanes)

    def _set(self, node: ast.Set, lanes: Lanes) -> Value:
        result = Collection(set, lanes)
        for entry in self._items(node.elts, lanes).entries:
            self.evaluator.put(result, entry.value, None, entry.lanes)
        return result

    def _dict(self, node: ast.Dict, lanes: Lanes) -> Value:
        result = Collection(dict, lanes)
        for key, value in zip(node.keys, node.values, strict=True):
            if key:
                self.evaluator.put(
                    result, self._value(key, lanes), self._value(value, lanes), lanes
                )
            else:
                for entry in self.evaluator.mapping(self._value(value, lanes), lanes).entries:
                    result.put(entry.within(lanes))
        return result

    def _generatorexp(self, node: Comprehension, lanes: Lanes) -> Stream:
        evaluator = self.evaluator
        outermost = evaluator.iterator(self._value(node.generators[0].iter, lanes), lanes)

        def run(body: Body, inside: Lanes) -> Lanes:
            frame = Frame(evaluator, Scope(self._scope.function, self._scope, targets_of(node)))
            return frame.comprehend(node, 0, outermost, body, inside)

        return Stream(run)

    def comprehend(
        self, node: Comprehension, depth: int, stream: Stream, consumer: Body, lanes: Lanes
    ) -> Lanes:
        """Run the clauses from ``depth`` on, of which the first loops over ``stream``."""
        clause = node.generators[depth]

        def body(item: Value, inside: Lanes) -> Lanes:
            self.evaluator.branch(clause, inside, inside)
            self._bind(clause.target, item, inside)
            passed = inside
            for condition in clause.ifs:
                passed = passed and self._test(condition, passed)
            if not passed:
                return inside
            if clause is not node.generators[-1]:
                items = self._value(node.generators[depth + 1].iter, passed)
                inner = self.evaluator.iterator(items, passed)
                going = self.comprehend(node, depth + 1, inner, consumer, passed)
            else:
                going = self._produce(node, consumer, passed)
            return inside if going is passed else inside ^ passed ^ going

        return self._loop(stream, assigned_by(node, depth), body, lanes)

    def _produce(self, node: Comprehension, consumer: Body, lanes: Lanes) -> Lanes:
        """Hand over the items of one turn. From Python 3.15 on, they may be unpacked."""
        evaluator = self.evaluator
        if not isinstance(node, ast.DictComp):
            if not isinstance(node.elt, ast.Starred):
                return consumer(self._value(node.elt, lanes), lanes)
            items = self._value(node.elt.value, lanes)
        elif value := getattr(node, "value", None):  # it has none after **
            pair = [self._value(node.key, lanes), self._value(value, lanes)]
            return consumer(Record(tuple, pair), lanes)
        else:
            mapping = evaluator.mapping(self._value(node.key, lanes), lanes)
            items = Collection(VIEWS["items"], lanes, mapping.entries)
        return evaluator.iterator(items, lanes).run(consumer, lanes)

    def _listcomp(self, node: ast.ListComp, lanes: Lanes) -> Value:
        return self.evaluator.construct(list, lanes, self._generatorexp(node, lanes))

    def _setcomp(self, node: ast.SetComp, lanes: Lanes) -> Value:
        return self.evaluator.construct(set, lanes, self._generatorexp(node, lanes))

    def _dictcomp(self, node: ast.DictComp, lanes: Lanes) -> Value:
        return self.evaluator.construct(dict, lanes, self._generatorexp(node, lanes))

    # --- functions -----------------------------------------------------------------------------

    def _lambda(self, node: Function, lanes: Lanes) -> Closure:
        declared = node.args
        defaults = tuple(self._value(default, lanes) for default in declared.defaults)
        pairs = zip(declared.kwonlyargs, declared.kw_defaults, strict=True)
        options = {name.arg: self._value(default, lanes) for name, default in pairs if default}
        return self.evaluator.closure(node, self._scope, defaults, options)

    def _call_expression(self, node: ast.Call, lanes: Lanes) -> Value:
        function = self._value(node.func, lanes)
        if function is super and not node.args and self._scope.is_outermost:
            names = "__class__", self._scope.function.__code__.co_varnames[0]
            return self._call(super, lanes, *(self._read(name, lanes) for name in names))
        pieces = []
        for some, arguments in self._spread(node.args, lanes):
            keywords = self._keywords(node.keywords, some)
            pieces.append((some, self.evaluator.evaluate(function, arguments, keywords, some)))
        return pieces[0][1] if len(pieces) == 1 else merged(pieces)

    def _keywords(self, nodes: list[ast.keyword], lanes: Lanes) -> dict[str, Value]:
        pairs = []
        for node in nodes:
            value = self._value(node.value, lanes)
            if node.arg:
                pairs.append((node.arg, value))
                continue
            entries = self.evaluator.mapping(value, lanes).entries
            if len(entries) > 1:  # Python may get the keywords, and keeps their order
                self.evaluator.order.show(lanes)
            for entry in entries:
                if entry.lanes & lanes == lanes and type(entry.key) is str:
                    pairs.append((entry.key, entry.value))
                elif entry.lanes & lanes:
                    raise NotFollowed("the keywords after ** depend on the state. Name them")
        if len(dict(pairs)) < len(pairs):
            raise TypeError
        return dict(pairs)


def _unpacked(targets: list[Any], parts: list[Value], lanes: Lanes) -> list[tuple[Any, Value]]:
    """Pair the targets of an assignment with their values."""
    if ast.Starred in map(type, targets):
        start = list(map(type, targets)).index(ast.Starred)
        stop = len(parts) - (len(targets) - start - 1)
        if stop < start:
            raise ValueError
        rest = Collection(list, lanes, (Entry(lanes, part) for part in parts[start:stop]))
        parts = [*parts[:start], rest, *parts[stop:]]
        targets = [*targets[:start], targets[start].value, *targets[start + 1 :]]
    return list(zip(targets, parts, strict=True))


RENAMED = {ast.Assign: "_assign_statement", ast.Call: "_call_expression"}
METHODS: dict[type, Callable[[Frame, Any, Lanes], Any]] = {
    kind: getattr(Frame, RENAMED.get(kind, f"_{kind.__name__.lower()}"))
    for kind in (*STATEMENTS, *EXPRESSIONS)
}
