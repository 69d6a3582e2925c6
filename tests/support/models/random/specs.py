"""Random specs with variables, constrained initial states and nondeterministic updates.

``RandomSpec(seed).system`` is built through the public language. Beside each update, the generator
records its meaning as plain Python, so ``initial_states``, ``successors`` and ``reachable`` are an
oracle that uses neither ``Update``, the weakest precondition nor the compiler.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass
from inspect import Parameter, Signature
from itertools import combinations, product
from random import Random
from types import GenericAlias, new_class
from typing import Any, cast

from paxiom.spec.logic.formulas import (
    LE,
    And,
    AnySymbol,
    Conditional,
    Equal,
    Exists,
    ForAll,
    Formula,
    Function,
    Holds,
    Iff,
    Implies,
    Not,
    Or,
    Relation,
    Rigid,
    Sort,
    Terms,
    Update,
    Value,
    Variable,
    forall,
    if_else,
    order_of,
)
from paxiom.spec.logic.structure import Row, Rows, Scope, State
from paxiom.spec.logic.system import Action, Spec, action, axiom, reachable, safety, when
from support.models.random.logic import Rank, Red

SORTS: tuple[type[Sort], ...] = (Red, Rank)
ACTIONS = ("one", "two")
SAFETY = ("safe", "sound")
SCENARIOS = {"goal": ("one", "two"), "aim": ("two", "one")}  # the actions that lead to each
RELATIONS = {"flag": (), "p": (Red,), "q": (Rank,)}
VARIABLES = {"c": (Red,), "d": (Rank,), "f": (Red, Rank)}
CYCLIC = {"h": (Red, Red)}  # a variable that is outside EPR
INPUTS = (Red, Red, Rank, Rigid, Rigid[Red], Function[Red, Rank], Function[Red])


@dataclass(frozen=True)
class World:
    """An interpretation of sorts, of symbols by their tuples, and of variables."""

    sizes: Mapping[type[Sort], int]
    tuples: Mapping[str, Rows]
    elements: Mapping[Sort, int]

    def rows(self, sorts: Iterable[type[Sort]]) -> list[Row]:
        """List all tuples of elements of these sorts."""
        return list(product(*(range(self.sizes[sort]) for sort in sorts)))

    def interpretations(self, symbol: AnySymbol) -> list[Rows]:
        """List all sets of tuples; for a function, those with one result for all arguments."""
        rows, arguments = self.rows(symbol.columns), self.rows(symbol.sorts)
        sets = [each for size in range(len(rows) + 1) for each in combinations(rows, size)]
        if isinstance(symbol, Function):
            sets = [each for each in sets if [row[:-1] for row in each] == arguments]
        return list(map(frozenset, sets))

    def given(self, names: Iterable[Any], values: Iterable[Any]) -> World:
        """Return this world with values for more variables and symbols."""
        pairs = list(zip(names, values, strict=True))
        return World(
            self.sizes,
            {**self.tuples, **{x.name: at for x, at in pairs if not isinstance(x, Sort)}},
            {**self.elements, **{x: at for x, at in pairs if isinstance(x, Sort)}},
        )

    def value(self, term: Value) -> int:
        """Return the element that a term denotes."""
        if isinstance(term, Conditional):
            return self.value(term.if_true if self.holds(term.condition) else term.if_false)
        if term.arguments is None:
            return self.elements[term]
        arguments = self.row(term.arguments)
        (result,) = (row[-1] for row in self.tuples[term.name] if row[:-1] == arguments)
        return result

    def row(self, terms: Terms) -> Row:
        """Return the elements that terms denote."""
        return tuple(map(self.value, terms))

    def holds(self, formula: Formula) -> bool:
        """Return whether a formula is true."""
        match formula:
            case Holds(symbol, (left, right)) if symbol.name.endswith(LE):
                return self.value(left) <= self.value(right)
            case Holds(symbol, terms):
                return self.row(terms) in self.tuples[symbol.name]
            case Equal(left, right):
                return self.value(left) == self.value(right)
            case Not(body):
                return not self.holds(body)
            case And(parts) | Or(parts):
                return (all if isinstance(formula, And) else any)(map(self.holds, parts))
            case Implies(premise, conclusion):
                return self.holds(conclusion) or not self.holds(premise)
            case Iff(one, other):
                return self.holds(one) is self.holds(other)
            case ForAll(variables, body) | Exists(variables, body):
                rows = self.rows(map(type, variables))
                answers = (self.given(variables, row).holds(body) for row in rows)
                return all(answers) if isinstance(formula, ForAll) else any(answers)
        raise AssertionError(formula)


Effect = Callable[[World], list[Rows]]  # the possible next values of a symbol


@dataclass(frozen=True)
class Rule:
    """The meaning of an action."""

    inputs: tuple[Any, ...]
    guards: tuple[Formula, ...]
    effects: Mapping[str, Effect]


class RandomSpec:
    """A spec with three state symbols, two actions, two safety properties and two scenarios.

    With ``epr``, its obligations are in EPR. With ``bounded``, two axioms limit the sorts to two
    elements, so that :meth:`scopes` lists all its instances up to isomorphism.

    Most actions rewrite much of the state, so that their order hardly matters. With ``stepwise``,
    they resemble those of a protocol: each changes a symbol at one point, under guards that the
    other action may falsify. Such a spec has two relations and a variable, and any other has one
    relation and two variables. They are listed in ``symbols``, in the order of a state.
    """

    def __init__(
        self, seed: int, *, epr: bool = True, bounded: bool = False, stepwise: bool = False
    ) -> None:
        self._random, self._epr = Random(seed), epr  # noqa: S311 - seeded on purpose
        self._nesting = Random(f"nesting {seed}")  # noqa: S311 - likewise
        self._second = Random(f"second {seed}")  # noqa: S311 - likewise
        self._rules: dict[str, Rule] = {}
        variables = VARIABLES if epr else VARIABLES | CYCLIC
        chosen = self._random.sample(list(RELATIONS), 2 if stepwise else 1)
        chosen += self._random.sample(list(variables), 3 - len(chosen))
        order = self._second.sample(chosen, len(chosen)) if stepwise else chosen
        declared: dict[str, Any] = {"a": Red, "k": Rank}
        for name in chosen:
            kind, sorts = (Relation, RELATIONS) if name in RELATIONS else (Variable, variables)
            declared[name] = GenericAlias(kind, sorts[name])

        def body(namespace: dict[str, Any]) -> None:
            namespace["__annotations__"] = declared
            namespace["initial"] = self._method("initial")
            for name in ACTIONS:
                method = self._stepwise_method(name, order) if stepwise else self._method(name)
                namespace[name] = action(method)
            namespace["safe"] = safety(lambda _: self.sentence())
            namespace["sound"] = safety(lambda _: self._second_sentence() | self._second_sentence())
            namespace["goal"] = reachable(*SCENARIOS["goal"])(lambda _: self.sentence())
            namespace["aim"] = reachable(*SCENARIOS["aim"])(lambda _: self._second_sentence())
            if bounded:
                namespace["few_reds"] = axiom(lambda _: _at_most_two(Red))
                namespace["few_ranks"] = axiom(lambda _: _at_most_two(Rank))

        spec = new_class(f"Random{seed}", (Spec,), exec_body=body)()
        self.symbols: list[Any] = [getattr(spec, name) for name in chosen]
        self._variables = [symbol for symbol in self.symbols if isinstance(symbol, Variable)]
        self._constants = [Function("a", (), Red), Function("k", (), Rank), order_of(Rank)]
        self.system = cast("Spec", spec).system

    # --- the oracle ----------------------------------------------------------------------------

    def scopes(self, most: int = 2) -> list[Scope]:
        """List the instances with at most ``most`` elements per sort, smallest first."""
        return [
            Scope(self.system, {Red: reds, Rank: ranks}, {}, {"a": {(): 0}, "k": {(): k}})
            for reds, ranks in product(range(1, most + 1), repeat=2)
            for k in range(ranks)
        ]

    def world(self, scope: Scope, state: State) -> World:
        """Return the interpretation of all symbols in a state."""
        constants = {name: frozenset({(table[()],)}) for name, table in scope.functions.items()}
        return World(scope.sizes, constants, {}).given(self.symbols[: len(state)], state)

    def states(self, scope: Scope) -> list[State]:
        """List all states, reachable or not."""
        return list(product(*map(self.world(scope, ()).interpretations, self.symbols)))

    def initial_states(self, scope: Scope) -> set[State]:
        """Return the initial states. The guards constrain the state that the updates create."""
        rule, found = self._rules["initial"], set[State]()
        for world in _choices(rule, self.world(scope, ())):
            unlisted: list[list[Rows]] = [
                world.interpretations(symbol) if isinstance(symbol, Variable) else [frozenset()]
                for symbol in self.symbols
            ]
            for state in self._outcomes(rule, world, unlisted):
                if all(map(world.given(self.symbols, state).holds, rule.guards)):
                    found.add(state)
        return found

    def successors(self, scope: Scope, state: State, name: str) -> set[State]:
        """Return the states to which an action leads."""
        rule = self._rules[name]
        return {
            after
            for world in _choices(rule, self.world(scope, state))
            if all(map(world.holds, rule.guards))
            for after in self._outcomes(rule, world, [[rows] for rows in state])
        }

    def reachable(self, scope: Scope) -> set[State]:
        """Return the reachable states."""
        found = self.initial_states(scope)
        frontier = set(found)
        while frontier:
            steps = (self.successors(scope, *each) for each in product(frontier, ACTIONS))
            frontier = set[State]().union(*steps) - found
            found |= frontier
        return found

    def violated(self, scope: Scope, state: State) -> set[str]:
        """Return the names of the safety properties that are false in a state."""
        world = self.world(scope, state)
        return {name for name in SAFETY if not world.holds(self.system.safety[name])}

    def is_safe(self, scope: Scope, state: State) -> bool:
        """Return whether a state satisfies both safety properties."""
        return not self.violated(scope, state)

    def truths_of_guards(self, scope: Scope, state: State) -> Iterator[tuple[bool, ...]]:
        """Yield the truth values of the guards, for each action with each of its inputs."""
        for name in ACTIONS:
            rule = self._rules[name]
            for world in _choices(rule, self.world(scope, state)):
                yield tuple(map(world.holds, rule.guards))

    def updated_by(self, method: str) -> set[str]:
        """Return the names of the symbols that an action or "initial" updates."""
        return set(self._rules[method].effects)

    def _outcomes(self, rule: Rule, world: World, unlisted: list[Any]) -> Iterator[State]:
        pairs = zip(self.symbols, unlisted, strict=True)
        effects = rule.effects
        return product(*(effects[x.name](world) if x.name in effects else v for x, v in pairs))

    # --- drawing -------------------------------------------------------------------------------

    def sentence(self) -> Formula:
        """Draw a closed formula about the state, with one quantifier or two nested ones."""
        return self._quantified([*self.symbols, *self._constants])

    @contextmanager
    def _second_stream(self) -> Iterator[None]:
        """Draw from a stream of its own, so that a second item of a list shifts no other draw."""
        streams = self._random, self._nesting
        self._random = self._second
        self._nesting = self._second
        yield
        self._random, self._nesting = streams

    def _second_sentence(self) -> Formula:
        with self._second_stream():
            return self.sentence()

    def _method(self, name: str) -> Callable[..., Action]:
        count = self._random.randint(0, 2)
        hints = {f"x{at}": self._random.choice(INPUTS) for at in range(count)}

        def method(_: Spec, *inputs: Any) -> Action:
            known = [*inputs, *inputs, *self._constants]
            readable = known if name == "initial" else [*known, *self.symbols]
            targets = self._random.sample(self.symbols, self._random.randint(1, 3))
            changes = {each.name: self._update(each, readable, name) for each in targets}
            # A relation that starts empty may not be constrained.
            stated = [*targets, *self._variables] if name == "initial" else self.symbols
            draw = self._random.choice((self._quantified, self._formula))
            guards = tuple(draw([*known, *stated]) for _ in range(self._random.randint(0, 1)))
            with self._second_stream():
                if guards and self._random.random() < 0.5:
                    guards += (self._formula([*known, *stated]),)
            return self._action(name, inputs, guards, changes)

        method.__annotations__ = hints
        return _with_parameters(method, ("self", *hints))

    def _stepwise_method(self, name: str, order: list[str]) -> Callable[..., Action]:
        """Draw an action that changes one symbol, and whose first guard reads the two others.

        The actions take their own symbols from the start of ``order``. The guard is a disjunction,
        so the last symbol decides whether the other action can falsify it.
        """

        def method(spec: Spec, red: Red, rank: Rank) -> Action:
            others = [getattr(spec, symbol) for symbol in order]
            own = others.pop(ACTIONS.index(name))
            changes = {own.name: self._point_update(own, [red, rank, red, rank, *self._constants])}
            rival, context = (self._literal_of(symbol, self._constants) for symbol in others)
            guards: tuple[Formula, ...] = (rival | context,)
            if self._random.random() < 0.3:
                guards += (self._formula([red, rank, *self.symbols]),)
            return self._action(name, (red, rank), guards, changes)

        return method

    def _action(
        self,
        name: str,
        inputs: tuple[Any, ...],
        guards: tuple[Formula, ...],
        changes: Mapping[str, tuple[Update, Effect]],
    ) -> Action:
        """Record the plain meaning of an action, and return the action in the public language."""
        effects = {symbol: effect for symbol, (_, effect) in changes.items()}
        self._rules[name] = Rule(inputs, guards, effects)
        return when(*guards).then(*(update for update, _ in changes.values()))

    def _update(self, symbol: Any, known: list[Any], method: str) -> tuple[Update, Effect]:
        kinds = ["arbitrary", "becomes", "becomes", *(["point"] * 3 if method != "initial" else [])]
        match self._random.choice(kinds):
            case "arbitrary":
                return symbol.arbitrary(), lambda world: world.interpretations(symbol)
            case "becomes":
                return self._becomes(symbol, known)
            case _:
                return self._point_update(symbol, known)

    def _becomes(self, symbol: Any, known: list[Any]) -> tuple[Update, Effect]:
        drawn: list[Any] = []

        def definition(*variables: Sort) -> object:
            inner = [*known, *variables, *variables]
            is_variable = isinstance(symbol, Variable)
            body = self._value(symbol.result, inner) if is_variable else self._condition(inner)
            drawn.extend((variables, body))
            return body

        def effect(world: World) -> list[Rows]:
            variables, body = drawn
            worlds = {row: world.given(variables, row) for row in world.rows(symbol.sorts)}
            if isinstance(body, Formula):
                return [frozenset(row for row, at in worlds.items() if at.holds(body))]
            return [frozenset((*row, at.value(body)) for row, at in worlds.items())]

        return symbol.becomes(_with_parameters(definition, "x" * len(symbol.sorts))), effect

    def _point_update(self, symbol: Any, known: list[Any]) -> tuple[Update, Effect]:
        at, name = tuple(self._term(sort, known) for sort in symbol.sorts), symbol.name
        if isinstance(symbol, Variable):
            value = self._value(symbol.result, known)

            def assigned(world: World) -> list[Rows]:
                others = frozenset(row for row in world.tuples[name] if row[:-1] != world.row(at))
                return [others | {(*world.row(at), world.value(value))}]

            return symbol.set(*at, to=value), assigned
        if self._random.random() < 0.5:
            return symbol.add(*at), lambda world: [world.tuples[name] | {world.row(at)}]
        return symbol.remove(*at), lambda world: [world.tuples[name] - {world.row(at)}]

    def _value(self, sort: type[Sort], known: list[Any]) -> Value:
        if self._random.random() < 0.7:
            return self._term(sort, known)
        return if_else(self._condition(known), self._term(sort, known), self._value(sort, known))

    def _condition(self, known: list[Any]) -> Formula:
        is_quantified = not self._epr and self._random.random() < 0.3
        return self._quantified(known) if is_quantified else self._formula(known)

    def _quantified(self, known: list[Any]) -> Formula:
        variable = self._random.choice(SORTS)("x")
        kind = self._random.choice((ForAll, ForAll, Exists))
        body = self._formula([*known, variable, variable])
        is_nested = self._nesting.random() < 0.3
        return _nested(kind, variable, body) if is_nested else kind((variable,), body)

    def _formula(self, known: list[Any]) -> Formula:
        one, other = self._literal(known), self._literal(known)
        return self._random.choice((one, one | other, one | other, one & other, Iff(one, other)))

    def _literal(self, known: list[Any]) -> Formula:
        symbol = self._random.choice([each for each in known if not isinstance(each, Sort)])
        return self._literal_of(symbol, known)

    def _literal_of(self, symbol: Any, known: list[Any]) -> Formula:
        terms = tuple(self._term(sort, known) for sort in symbol.columns)
        atom: Formula = symbol.contains(terms)
        return atom if self._random.random() < 0.5 else ~atom

    def _term(self, sort: type[Sort], known: list[Any], depth: int = 2) -> Sort:
        variables = [each for each in known if type(each) is sort]
        functions = [x for x in known if isinstance(x, Function) and (depth or not x.sorts)]
        heads: list[Any] = [*variables, *(x for x in functions if x.result is sort)]
        head = self._random.choice(heads)
        if isinstance(head, Sort):
            return head
        return sort(head.name, tuple(self._term(each, known, depth - 1) for each in head.sorts))


def _nested(kind: type[ForAll | Exists], x: Sort, body: Formula) -> Formula:
    """Bind x and y twice. If an inner variable captures an outer one, ``body`` is ignored."""
    y, inner_y, inner_x = map(type(x), "yyx")
    is_captured = (x == inner_x) | (y == inner_y)
    guarded = is_captured | body if kind is ForAll else ~is_captured & body
    return kind((x, y), kind((inner_y, inner_x), guarded))


def _choices(rule: Rule, world: World) -> Iterator[World]:
    """Yield the world with each combination of values of the inputs."""
    domains = (
        range(world.sizes[type(each)]) if isinstance(each, Sort) else world.interpretations(each)
        for each in rule.inputs
    )
    return (world.given(rule.inputs, values) for values in product(*domains))


def _with_parameters(function: Callable[..., Any], names: Iterable[str]) -> Callable[..., Any]:
    parameters = [Parameter(name, Parameter.POSITIONAL_ONLY) for name in names]
    vars(function)["__signature__"] = Signature(parameters)
    return function


def _at_most_two(sort: type[Sort]) -> Formula:
    return forall(sort, sort, sort, lambda x, y, z: (x == y) | (y == z) | (x == z))
