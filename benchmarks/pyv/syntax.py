"""A parser for mypyvy's format. It resolves variables, and skips theorems and traces."""

import re
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field


class UnsupportedError(Exception):
    """The text is not in the part of mypyvy's format that the reader knows."""


@dataclass(eq=False)
class Var:
    """A bound variable. If the text omits its sort, the reader infers it."""

    name: str
    sort: str | None = None


@dataclass(frozen=True)
class Apply:
    """A symbol or definition, applied to arguments. A prime does not affect the arguments."""

    name: str
    arguments: tuple[Expression, ...]
    primed: bool


@dataclass(frozen=True)
class Operation:
    """A built-in operator, such as ``&``, ``if`` or ``new``, applied to operands."""

    operator: str
    operands: tuple[Expression, ...]


@dataclass(frozen=True)
class Quantified:
    """A formula that starts with ``forall`` or ``exists``."""

    quantifier: str
    variables: tuple[Var, ...]
    body: Expression


Expression = Var | Apply | Operation | Quantified


@dataclass(frozen=True)
class Signature:
    """The sorts of a symbol; a relation has no result."""

    arguments: tuple[str, ...]
    result: str | None
    mutable: bool


@dataclass(frozen=True)
class Declaration:
    """A closed formula, or a transition or definition with its parameters."""

    keyword: str
    name: str  # such as "line 12" if the text gives none
    body: Quantified  # the universal closure over the capitalized free variables
    parameters: tuple[Var, ...] = ()
    modifies: tuple[str, ...] = ()
    lines: range = range(0)  # the numbers of the lines of a closed formula


@dataclass
class Program:
    """The contents of a file."""

    sorts: list[str] = field(default_factory=list)
    symbols: dict[str, Signature] = field(default_factory=dict)
    declarations: list[Declaration] = field(default_factory=list)

    def declared(self, *keywords: str) -> list[Declaration]:
        """Return the declarations that start with one of the keywords."""
        return [each for each in self.declarations if each.keyword in keywords]


IGNORED = re.compile(r"#.*|@[\w-]+(\([^)]*\))?")  # comments and annotations
TOKEN = re.compile(r"<->|->|[!~]=|\w+|\S")
PRECEDENCE = {"<->": 1, "->": 2, "|": 3, "&": 4, "=": 5, "!=": 5, "~=": 5}
END = "the end of the file"
Scope = Mapping[str, Expression]


def parse(text: str) -> Program:
    """Parse a file, or raise :class:`UnsupportedError`."""
    return _Parser(text).file()


class _Parser:
    def __init__(self, text: str) -> None:
        self.tokens: list[tuple[str, int]] = [
            (token, number)
            for number, line in enumerate(text.splitlines(), 1)
            for token in TOKEN.findall(IGNORED.sub("", line))
        ][::-1]
        self.line = 1
        self.program = Program()
        self.free: dict[str, Var] = {}

    # --- tokens --------------------------------------------------------------------------------

    def peek(self) -> str:
        return self.tokens[-1][0] if self.tokens else END

    def take(self) -> str:
        if not self.tokens:
            raise self.unexpected(END)
        token, self.line = self.tokens.pop()
        return token

    def accept(self, *tokens: str) -> bool:
        return self.peek() in tokens and bool(self.take())

    def expect(self, *tokens: str) -> str:
        if (token := self.take()) not in tokens:
            raise self.unexpected(token)
        return token

    def name(self) -> str:
        if not (token := self.take()).isidentifier():
            raise self.unexpected(token)
        return token

    def unexpected(self, token: str) -> UnsupportedError:
        return UnsupportedError(f"line {self.line}: did not expect {token}")

    def separated[Item](self, item: Callable[[], Item]) -> tuple[Item, ...]:
        items = [item()]
        while self.accept(","):
            items.append(item())
        return tuple(items)

    def parenthesized[Item](self, item: Callable[[], Item]) -> tuple[Item, ...]:
        if not self.accept("(") or self.accept(")"):
            return ()
        items = self.separated(item)
        self.expect(")")
        return items

    # --- declarations --------------------------------------------------------------------------

    def file(self) -> Program:
        while self.tokens:
            self.accept("zerostate", "onestate", "twostate")
            match keyword := self.take():
                case "sort":
                    self.program.sorts.append(self.name())
                case "mutable" | "immutable" | "derived":
                    self.symbol(keyword)
                case "axiom" | "init" | "safety" | "invariant" | "theorem":
                    self.formula(keyword)
                case "transition" | "definition":
                    self.definition(keyword)
                case "sat" | "unsat":
                    while self.take() != "}":
                        pass
                case _:
                    raise self.unexpected(keyword)
        return self.program

    def formula(self, keyword: str) -> None:
        first = self.line
        name = f"line {first}"
        if self.accept("["):
            name = self.name()
            self.expect("]")
        body = self.closed(())
        lines = range(first, self.line + 1)
        self.program.declarations.append(Declaration(keyword, name, body, lines=lines))

    def symbol(self, keyword: str) -> None:
        kind, name = self.expect("relation", "constant", "function"), self.name()
        arguments, result = self.parenthesized(self.sort), None
        if kind != "relation":
            self.expect(":")
            result = self.sort()
        self.program.symbols[name] = Signature(arguments, result, mutable=keyword == "mutable")
        if keyword == "derived":
            self.expect(":")
            self.program.declarations.append(Declaration(keyword, name, self.closed(())))

    def sort(self) -> str:
        if (name := self.name()) in ("int", "bool"):
            raise UnsupportedError(f"line {self.line}: the sort {name} is not supported")
        return name

    def definition(self, keyword: str) -> None:
        name, parameters = self.name(), self.parenthesized(self.variable)
        self.expect("modifies" if keyword == "transition" else "=")
        modifies = self.separated(self.name) if keyword == "transition" else ()
        body = self.closed(parameters)
        self.program.declarations.append(Declaration(keyword, name, body, parameters, modifies))

    # --- expressions ---------------------------------------------------------------------------

    def variable(self) -> Var:
        return Var(self.name(), self.sort() if self.accept(":") else None)

    def closed(self, parameters: tuple[Var, ...]) -> Quantified:
        self.free = {}
        body = self.expression({each.name: each for each in parameters})
        return Quantified("forall", tuple(self.free.values()), body)

    def expression(self, scope: Scope, precedence: int = 1) -> Expression:
        """Parse by precedence climbing. Only implication associates to the right."""
        self.accept("&", "|")
        left = self.operand(scope)
        while PRECEDENCE.get(self.peek(), 0) >= precedence:
            operator = self.take()
            right = self.expression(scope, PRECEDENCE[operator] + (operator != "->"))
            left = Operation(operator, (left, right))
        return left

    def until(self, token: str, scope: Scope) -> Expression:
        expression = self.expression(scope)
        self.expect(token)
        return expression

    def operand(self, scope: Scope) -> Expression:
        match token := self.peek():
            case "!" | "~":
                self.take()
                return Operation("!", (self.operand(scope),))
            case "(":
                self.take()
                return self.until(")", scope)
            case "forall" | "exists":
                self.take()
                variables = self.separated(self.variable)
                self.expect(".")
                inner = {**scope, **{each.name: each for each in variables}}
                return Quantified(token, variables, self.expression(inner))
            case "if":
                self.take()
                parts = self.until("then", scope), self.until("else", scope), self.expression(scope)
                return Operation("if", parts)
            case "let":
                self.take()
                variable = self.variable()
                self.expect("=")
                value = self.until("in", scope)
                body = self.expression({**scope, variable.name: variable})
                return Operation("let", (variable, value, body))
            case _:
                return self.application(scope)

    def application(self, scope: Scope) -> Expression:
        name = self.name()
        if name in scope:
            return scope[name]
        if name in ("true", "false"):
            return Operation(name, ())
        primed = self.accept("'")
        arguments = self.parenthesized(lambda: self.expression(scope))
        if name in ("new", "distinct"):
            return Operation(name, arguments)
        if name.isupper() and not (arguments or primed or name in self.program.symbols):
            return self.free.setdefault(name, Var(name))
        return Apply(name, arguments, primed)
