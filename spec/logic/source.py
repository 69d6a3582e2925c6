"""Lemmas as Python source: ``@invariant`` methods to paste into a spec.

The source follows the file that defines the spec. It refers to sorts and connectives by the names
that they have there, and gives variables the letters that the spec uses in the same places.
"""

import re
import sys
from collections import Counter
from collections.abc import Collection, Iterable, Iterator
from dataclasses import dataclass, replace
from functools import partial
from itertools import chain, count
from keyword import iskeyword
from types import ModuleType

from paxiom.spec.logic.formulas import (
    LE,
    And,
    Equal,
    Exists,
    ForAll,
    Formula,
    Function,
    Holds,
    Iff,
    Implies,
    LogicError,
    Not,
    Or,
    Sort,
    Symbol,
    Terms,
    conjunction,
    disjunction,
    exists,
    forall,
    iff,
    implies,
)
from paxiom.spec.logic.rewriting import free_variables, rewritten, vocabulary, walk
from paxiom.spec.logic.system import Spec, invariant

WIDTH = 80
INDENT = " " * 4
MAX_BOUND = 4  # forall and exists have type hints for up to this many variables
IN_PAXIOM_LOGIC = (invariant, forall, exists, implies, iff)

Place = type[Sort] | tuple[str, int]  # a sort, or a relation and the position of an argument


@dataclass(frozen=True)
class Source:
    """Methods to add to a spec, and the imports that its file lacks for them.

    Attributes:
        imports: Import statements.
        methods: The text of each method, indented for a class body, by the method's name.
    """

    imports: tuple[str, ...]
    methods: dict[str, str]


def lemma_source(spec: Spec, lemmas: Iterable[Formula]) -> Source:
    """Write closed formulas as ``@invariant`` methods of ``spec``, under names that are new."""
    writer = _Writer(spec)
    methods: dict[str, str] = {}
    for lemma in lemmas:
        parameters, body = _parameters_and_body(lemma)
        name = _unused(_method_name(spec, body), {*dir(spec), *methods})
        methods[name] = "\n".join(writer.method(name, parameters, body))
    return Source(writer.file.imports(), methods)


def _parameters_and_body(lemma: Formula) -> tuple[Terms, Formula]:
    """Strip the outer universal quantifiers; group their variables by sort."""
    body = rewritten(lemma)  # now no variable is bound twice
    while isinstance(body, ForAll):
        body = body.body
    variables = dict.fromkeys(free_variables(body))
    sorts = [type(variable) for variable in variables]
    return tuple(sorted(variables, key=lambda variable: sorts.index(type(variable)))), body


# --- names -------------------------------------------------------------------------------------


def _method_name(spec: Spec, body: Formula) -> str:
    """Name a lemma after the state that it mentions, as in "vote_implies_proposal"."""
    system = spec.system

    def state_in(formula: Formula) -> list[str]:
        symbols = (used[0] for used in vocabulary(formula) if isinstance(used, tuple))
        return [name for name in symbols if name not in system.rigid.keys() | system.functions]

    while isinstance(body, ForAll | Exists):
        body = body.body
    premises: list[str] = []
    conclusions = state_in(body)
    if isinstance(body, Implies):
        premises = state_in(body.left)
        conclusions = state_in(body.right)
        if isinstance(body.right, Holds) and not body.right.symbol.name.endswith(LE):
            conclusions = [body.right.symbol.name]  # even if it is rigid
    elif isinstance(body, Not):
        premises = conclusions
        conclusions = []
    match list(dict.fromkeys(premises)), conclusions:
        case [first, *_], [conclusion, *_]:
            return f"{first}_implies_{conclusion}"
        case [first, second, *_], [] if isinstance(body, Not):
            return f"{first}_excludes_{second}"
        case [first], [] if premises[1:] and isinstance(body, Implies):
            return f"unique_{first}" if isinstance(body.right, Equal) else f"{first}_lemma"
        case [first], [] if isinstance(body, Not) and isinstance(body.body, Holds):
            return f"no_{first}"
        case _:
            mentioned = list(dict.fromkeys(premises + conclusions))
            return "_".join([*mentioned[:2], "lemma"])


def _unused(name: str, taken: Collection[str]) -> str:
    """Return ``name``, with a number if it is taken."""
    candidates = chain([name], (f"{name}_{number}" for number in count(2)))
    return next(
        candidate for candidate in candidates if candidate not in taken and not iskeyword(candidate)
    )


def _letters(spec: Spec) -> Counter[tuple[Place, str]]:
    """Count the single letters that a spec uses for variables in each place."""
    system = spec.system
    guards = (guard for action in system.actions.values() for guard in action.guards)
    parameters = (
        parameter for action in system.actions.values() for parameter in action.parameters
    )
    uses: list[tuple[Place, Sort]] = [(type(parameter), parameter) for parameter in parameters]
    for formula in (*system.inductive.values(), *guards):
        uses += _places(formula)
    return Counter((place, use.name) for place, use in uses if len(use.name) == 1)


def _places(formula: Formula) -> Iterator[tuple[Place, Sort]]:
    """Yield the variables of a formula with their sorts, and with their places in atoms."""
    yield from ((type(variable), variable) for variable in _bound_in(formula))
    for atom in (part for part in walk(formula) if isinstance(part, Holds)):
        terms = enumerate(atom.terms)
        yield from (((atom.symbol.name, at), term) for at, term in terms if term.arguments is None)


def _bound_in(formula: Formula) -> list[Sort]:
    quantifiers = (part for part in walk(formula) if isinstance(part, ForAll | Exists))
    return [variable for quantifier in quantifiers for variable in quantifier.variables]


def _numbered(sort: type[Sort], number: int, letters: list[str], taken: set[str]) -> list[str]:
    """Name variables of a sort after one of its letters or after the sort: n1, n2 and so on."""
    word = re.sub("(?<=[a-z])(?=[A-Z])", "_", sort.__name__).lower()
    stem = next((letter for letter in (*letters, word[0]) if letter not in taken), word)
    separator = "_" if stem[-1].isdigit() else ""
    names = [f"{stem}{separator}{at}" for at in range(1, number + 1)] if number > 1 else [stem]
    return [_unused(name, taken) for name in names]


class _File:
    """The global names of the file that defines a spec, and the imports to add to it."""

    def __init__(self, spec: Spec) -> None:
        module = sys.modules.get(type(spec).__module__)
        self.globals = dict(vars(module)) if module else {}
        # Decorators and annotations are evaluated in the class body, whose names come first.
        self.globals |= dict.fromkeys(
            key for key, member in vars(type(spec)).items() if callable(member)
        )
        self._missing: dict[str, list[str]] = {}

    def find(self, value: object, name: str) -> str | None:
        """Return an expression for ``value`` that is valid in the file, if there is one."""
        names = [key for key, candidate in self.globals.items() if candidate is value]
        qualified = (
            f"{key}.{name}"
            for key, module in self.globals.items()
            if isinstance(module, ModuleType) and getattr(module, name, None) is value
        )
        return name if name in names else next(chain(names, qualified), None)

    def name_of(self, value: object) -> str:
        """Return an expression for a class or function, and import it if necessary."""
        name: str = value.__name__  # type: ignore[attr-defined]
        if found := self.find(value, name):
            return found
        module = "paxiom.logic" if value in IN_PAXIOM_LOGIC else value.__module__
        if getattr(sys.modules.get(value.__module__), name, None) is not value:
            return name  # it is defined in a function, and so is the spec
        alias = _unused(name, self.globals)
        self.globals[alias] = value
        self._missing.setdefault(module, []).append(name if alias == name else f"{name} as {alias}")
        return alias

    def imports(self) -> tuple[str, ...]:
        """Return the statements that import what :meth:`name_of` did not find."""
        return tuple(
            f"from {module} import {', '.join(sorted(names))}"
            for module, names in sorted(self._missing.items())
        )


# --- layout ------------------------------------------------------------------------------------


@dataclass(frozen=True)
class _Code:
    """An expression: a name, a call, or operands joined by an operator."""

    opening: str = ""
    parts: tuple[_Code, ...] = ()
    operator: str = ""  # the parts of a call have none, and are separated by commas
    closing: str = ""

    def __str__(self) -> str:
        separator = f" {self.operator} " if self.operator else ", "
        return f"{self.opening}{separator.join(map(str, self.parts))}{self.closing}"

    def after(self, prefix: str) -> _Code:
        return replace(self, opening=prefix + self.opening)

    def operand(self) -> _Code:
        """Return this expression in a form that binds more tightly than any binary operator."""
        is_bare = self.operator and not self.closing
        return replace(self, opening=f"{self.opening}(", closing=")") if is_bare else self

    def lines(self, indent: str, before: str = "", after: str = "") -> Iterator[str]:
        """Lay the expression out as Black does, by breaking at the outermost brackets first."""
        line = f"{indent}{before}{self}{after}"
        if len(line) <= WIDTH or not self.parts:
            yield line
        elif self.opening:
            code = self.operand()
            yield f"{indent}{before}{code.opening}"
            yield from replace(code, opening="", closing="").lines(indent + INDENT)
            yield f"{indent}{code.closing}{after}"
        elif self.operator:
            for at, part in enumerate(self.parts, start=1):
                start = before if at == 1 else f"{self.operator} "
                yield from part.lines(indent, start, after if at == len(self.parts) else "")
        else:
            for part in self.parts:
                yield from part.lines(indent, after=",")


def _call(function: str, arguments: Iterable[_Code]) -> _Code:
    return _Code(f"{function}(", tuple(arguments), closing=")")


# --- formulas ----------------------------------------------------------------------------------


class _Writer:
    """Writes formulas as methods of one spec."""

    def __init__(self, spec: Spec) -> None:
        self.spec = spec
        self.file = _File(spec)
        self.letters = _letters(spec)
        # A symbol that ``__init__`` creates need not have the name of its attribute.
        self.attributes = {
            member.name: key
            for key, member in vars(spec).items()
            if isinstance(member, Symbol | Function | Sort)
        }
        self.names: dict[Sort, str] = {}  # of the variables of the current method

    def method(self, name: str, parameters: Terms, body: Formula) -> Iterator[str]:
        """Yield the lines of an ``@invariant`` method."""
        self._name_variables([*parameters, *_bound_in(body)], body)
        declared = (
            f"{self.names[parameter]}: {self.file.name_of(type(parameter))}"
            for parameter in parameters
        )
        result = self.file.find(Formula, "Formula")
        yield f"{INDENT}@{self.file.name_of(invariant)}"
        yield from _call(f"def {name}", map(_Code, ("self", *declared))).lines(
            INDENT, after=f" -> {result}:" if result else ":"
        )
        yield from self._formula(body).after("return ").lines(INDENT * 2)

    def _name_variables(self, variables: list[Sort], body: Formula) -> None:
        """Give each variable its own name, which hides no global name."""
        sorts = dict.fromkeys(map(type, variables))
        places = list(_places(body))
        self.names = {}
        reserved = {"self", *map(self.file.name_of, sorts), *self.file.globals}

        def fit(variable: Sort, letter: str) -> int:
            atoms = (at for at, place in places if place is variable and isinstance(at, tuple))
            return sum(self.letters[place, letter] for place in atoms)

        for sort in sorts:
            own = [variable for variable in variables if type(variable) is sort]
            taken = {*reserved, *self.names.values()}
            letters = [name for (place, name), _ in self.letters.most_common() if place is sort]
            free = [letter for letter in letters if letter not in taken]
            if len(free) < len(own):
                self.names.update(zip(own, _numbered(sort, len(own), free, taken), strict=True))
                continue
            for variable in own:
                self.names[variable] = max(free, key=partial(fit, variable))
                free.remove(self.names[variable])

    def _formula(self, formula: Formula) -> _Code:
        match formula:
            case Not(Not(body)) | And((body,)) | Or((body,)):
                return self._formula(body)
            case Holds(symbol, (left, right)) if symbol.name.endswith(LE):
                return self._comparison(left, "<=", right)
            case Not(Holds(symbol, (left, right))) if symbol.name.endswith(LE):
                return self._comparison(right, "<", left)
            case Equal(left, right):
                return self._comparison(left, "==", right)
            case Not(Equal(left, right)):
                return self._comparison(left, "!=", right)
            case Holds(symbol, terms):
                return _call(f"self.{self.attributes[symbol.name]}", map(self._term, terms))
            case Not(body):
                return self._formula(body).operand().after("~")
            case And(()) | Or(()):
                function = conjunction if isinstance(formula, And) else disjunction
                return _call(self.file.name_of(function), ())
            case And(parts) | Or(parts):
                operands = tuple(self._formula(part).operand() for part in parts)
                return _Code(parts=operands, operator="&" if isinstance(formula, And) else "|")
            case Implies(premise, conclusion) | Iff(premise, conclusion):
                name = self.file.name_of(implies if isinstance(formula, Implies) else iff)
                return _call(name, map(self._formula, (premise, conclusion)))
            case ForAll() | Exists():
                return self._quantified(formula)
            case _:
                raise LogicError(f"unknown kind of formula: {formula!r}")

    def _quantified(self, formula: ForAll | Exists) -> _Code:
        outer = formula.variables[:MAX_BOUND]
        inner = formula.variables[MAX_BOUND:]
        body = self._formula(type(formula)(inner, formula.body) if inner else formula.body)
        sorts = (_Code(self.file.name_of(type(variable))) for variable in outer)
        function = body.after(f"lambda {', '.join(self.names[variable] for variable in outer)}: ")
        name = self.file.name_of(forall if isinstance(formula, ForAll) else exists)
        return _call(name, (*sorts, function))

    def _comparison(self, left: Sort, operator: str, right: Sort) -> _Code:
        return _Code(parts=(self._term(left), self._term(right)), operator=operator)

    def _term(self, term: Sort) -> _Code:
        if term.arguments is None:
            return _Code(self.names[term])
        attribute = self.attributes[term.name]
        if isinstance(getattr(self.spec, attribute), Sort):
            return _Code(f"self.{attribute}")
        return _call(f"self.{attribute}", map(self._term, term.arguments))
