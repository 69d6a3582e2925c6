"""Random functions of a state, and random transition systems, as source text.

They are pure, and mostly well typed. :mod:`.program_grammar` has their templates.
"""

import random
import re
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, replace
from itertools import count
from textwrap import indent
from typing import Any, NamedTuple

from paxiom import Bound, Model, TransitionSystem, action, always, reachable, step
from support.helpers.lanes import defined
from support.models.random.program_grammar import EXPRESSIONS, STATEMENTS
from support.models.random.program_parts import SCOPE, State

WORD = re.compile(r"\$(\w+)")
NEW_NAMES = {"i": "int", "j": "int", "k": "str", "n": "node", "a": "", "b": ""}
UNSAFE_PROGRAMS = 0.2
VARIABLES_PER_TYPE = 2


class Template(NamedTuple):
    """A rule of the grammar. The type of a statement is "statement"."""

    type: str
    marks: str
    text: str


def _template(kind: str, line: str) -> Template:
    marks, _, text = line.partition(" ")
    return Template(kind, marks, text) if set(marks) <= set(".~*!=") else Template(kind, "", line)


BY_TYPE = {
    kind: [_template(kind, line) for line in lines]
    for kind, lines in (EXPRESSIONS | {"statement": STATEMENTS}).items()
}
TEMPLATES = [template for templates in BY_TYPE.values() for template in templates]


@dataclass(frozen=True)
class Context:
    """Where some text goes.

    Attributes:
        depth: How deeply it may nest templates.
        banned: The marks that its templates may not have.
        names: The type and the name of each loop variable and parameter.
    """

    depth: int
    banned: str = ""
    names: tuple[tuple[str, str], ...] = ()
    in_loop: bool = False
    has_variables: bool = True
    has_constants: bool = True


class Writer:
    """Writes the body of one function. It assigns each variable first of all."""

    def __init__(self, rng: random.Random, states: Sequence[str], ending: str) -> None:
        self._rng = rng
        self._states = states
        self._ending = ending  # the template of a return statement
        self._numbers = count()
        self._variables: dict[str, str] = {}  # with their first values

    def body(self, statements: list[Template], context: Context) -> str:
        """Return some statements, and as many random ones."""
        lines = [self._fill(template, context) for template in statements]
        lines += [self._text("statement", context) for _ in range(self._rng.randint(1, 2))]
        self._rng.shuffle(lines)
        lines.append(self._text("return", context))
        shown = [name for name in self._variables if not name.startswith(("iter", "fun"))]
        first = [f"{name} = {value}" for name, value in self._variables.items()]
        text = "\n".join(["out = []", *first, *lines])
        return indent(text.replace("VARIABLES", ", ".join(["out", *shown])), "    ") + "\n"

    def _variable(self, kind: str, context: Context) -> str:
        name = f"{kind}{self._rng.randrange(VARIABLES_PER_TYPE)}"
        if name not in self._variables:
            value = self._text(
                kind, replace(context, depth=1, banned="*!", names=(), has_variables=False)
            )
            self._variables[name] = f"iter({value})" if kind == "iter" else value
        return name

    def _text(self, kind: str, context: Context) -> str:
        rng = self._rng
        if kind == "return":
            return self._fill(Template("statement", "", self._ending), context)
        if kind in ("block", "loop", "body"):
            return self._block(kind, context)
        names = [name for other, name in context.names if other == kind]
        if names and rng.random() < (0.3 if context.depth > 0 else 0.7):
            return rng.choice(names)
        ends = context.depth <= 0 or (kind != "statement" and rng.random() < 0.25)
        options = [
            template
            for template in BY_TYPE[kind]
            if not any(mark in template.marks for mark in context.banned)
            and (not ends or "." in template.marks)
            and (context.has_variables or "$v" not in template.text)
            and (context.has_constants or "$" in template.text)
        ]
        return self._fill(rng.choice(options), context)

    def _block(self, kind: str, context: Context) -> str:
        if kind != "block":
            banned = context.banned + ("=" if kind == "body" else "")
            context = replace(context, in_loop=kind == "loop", banned=banned)
        lines = [self._text("statement", context) for _ in range(self._rng.randint(1, 2))]
        if context.in_loop and self._rng.random() < 0.3:
            leave = self._rng.choice(["break", "continue"])
            lines.insert(self._rng.randrange(2), f"if {self._text('test', context)}:\n    {leave}")
        return "\n".join(lines)

    def _fill(self, template: Template, context: Context) -> str:
        words = WORD.findall(template.text)
        new = {word: f"{word}{next(self._numbers)}" for word in NEW_NAMES if word in words}
        outer = replace(context, depth=context.depth - 1)
        inner = replace(
            outer,
            names=(*context.names, *((NEW_NAMES[word], name) for word, name in new.items())),
            banned=context.banned + ("*!" if "~" in template.marks else ""),
        )

        def text_for(match: re.Match[str]) -> str:
            word = match[1]
            if word in new:
                return new[word]
            if word == "s":
                return self._rng.choice(self._states)
            if word.startswith("v"):
                return self._variable(word[1:], context)
            text = self._text(word.lower(), inner if word[0].isupper() else outer)
            margin = match.string[: match.start()].rpartition("\n")[2]
            return text.replace("\n", f"\n{margin}")

        return WORD.sub(text_for, template.text)


def _context(rng: random.Random, depth: int, unsafe: float) -> Context:
    return Context(depth, "" if rng.random() < unsafe else "!")


def _statement_with(template: Template) -> Template:
    if template.type == "statement":
        return template
    shown = {"iter": "list({})", "fun": "{}($int)", "sized": "len({})", "test": "bool({})"}
    shown["endless"] = "next({})"
    text = shown.get(template.type, "{}").replace("{}", template.text)
    return template._replace(text=f"out.append({text})")


def program_source(seed: int) -> str:
    """Return a function ``program`` of a state. Consecutive seeds use each template in turn."""
    rng = random.Random(seed)  # noqa: S311
    writer = Writer(rng, ["s"], "return (VARIABLES,)")
    context = _context(rng, rng.choice([2, 2, 3]), UNSAFE_PROGRAMS)
    if seed < len(TEMPLATES):  # nothing else should keep the evaluator from following the template
        context = Context(2, "!", has_constants=False)
    featured = _statement_with(TEMPLATES[seed % len(TEMPLATES)])
    return "def program(s):\n" + writer.body([featured], context)


def program(source: str) -> Callable[[State], Any]:
    """Return the function that some source text defines."""
    function: Callable[[State], Any] = defined(source, SCOPE)["program"]
    return function


# --- transition systems -------------------------------------------------------------------------

YIELDS = [
    Template("statement", "", text)
    for text in (
        "yield $state",
        "if $test:\n    yield $state",
        "for $i in $iter:\n    yield $State",
        "yield from [$state, $state]",
    )
]


def system_source(seed: int) -> str:
    """Return two actions, two bounds, and a predicate for each kind of property."""
    rng = random.Random(seed)  # noqa: S311

    def function(header: str, states: list[str], ending: str, *statements: Template) -> str:
        context = _context(rng, 2 if statements else 1, UNSAFE_PROGRAMS / 4)
        names = (("int", "p"),) if "p)" in header else ()
        body = Writer(rng, states, ending).body(list(statements), replace(context, names=names))
        return f"def {header}:\n{body}"

    mostly = "return bool($test or $test or $bool or len(out) > 1)"
    return "\n".join(
        [
            function("first(self, s)", ["s"], "return", *rng.sample(YIELDS, 2)),
            function("second(self, s, p)", ["s"], "return", rng.choice(YIELDS)),
            function("near(s)", ["s"], mostly),
            function("small(s)", ["s"], mostly),
            function("invariant(s)", ["s"], mostly),
            function("goal(s)", ["s"], "return $bool and $bool"),
            function("allowed(s, t)", ["s", "t"], mostly),
        ]
    )


def system_model(source: str, states: Sequence[State], *, is_safe: bool = False) -> Model:
    """Return the model of some source text. If it ``is_safe``, it has only a goal to check.

    It starts in those of the states that are within its bounds.
    """
    functions = defined(source, SCOPE)
    bounds = [Bound(name, functions[name]) for name in ("near", "small")]
    starts = tuple(state for state in states if all(_passes(bound, state) for bound in bounds))

    @dataclass(frozen=True)
    class System(TransitionSystem[State]):
        def initial(self) -> Iterator[State]:
            yield from starts or states

        first = action(functions["first"])
        second = action(p=(0, 1))(functions["second"])

    safety = () if is_safe else (always(functions["invariant"]), step(functions["allowed"]))
    return Model(
        protocol=System(),
        properties=(*safety, reachable(functions["goal"])),
        bounds=tuple(bounds) if starts else (),
    )


def _passes(bound: Bound, state: State) -> bool:
    try:
        return bound.within(state)
    except Exception:  # noqa: BLE001 - an unsafe program may raise anything
        return False
