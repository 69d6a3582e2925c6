"""Nothing that Python would take for true by default decides a proof or passes a test."""
# ruff: noqa: D101 - the specs are written as users write them

from collections.abc import Callable, Iterator
from inspect import signature
from pathlib import Path
from typing import Any

import pytest

from paxiom import Verdict, logic
from paxiom.logic import (
    FALSE,
    TRUE,
    Function,
    Ordered,
    Relation,
    Rigid,
    Sort,
    Spec,
    Variable,
    action,
    exists,
    forall,
    if_else,
    iff,
    implies,
    when,
)
from paxiom.spec.logic import formulas
from paxiom.spec.logic.formulas import LogicError
from support.helpers.command import Run, refused


class Node(Sort):
    """A server."""


class Term(Ordered):
    """A period of time."""


class Vocabulary(Spec):
    primary: Node
    up: Relation
    holds: Relation[Node]
    trusts: Rigid[Node, Node]
    owner: Function[Term, Node]
    leader: Variable[Node]
    term: Variable[Node, Term]

    def is_up(self):
        """Whether the service runs."""
        return self.up()

    def is_idle(self, n: Node):
        return ~self.holds(n)


def parts_of(spec: Vocabulary, n: Node, t: Term) -> dict[str, Any]:
    """Return an object from each way in which the author of a spec can get one."""
    return {
        "parameter": n,
        "ordered parameter": t,
        "constant": spec.primary,
        "application": spec.owner(t),
        "value of a variable": spec.leader(),
        "conditional": if_else(spec.up(), n, spec.primary),
        "flag": spec.up,
        "relation": spec.holds,
        "rigid relation": spec.trusts,
        "function": spec.owner,
        "variable": spec.leader,
        "variable with arguments": spec.term,
        "helper": spec.is_up,
        "add": spec.holds.add(n),
        "add_where": spec.holds.add_where(lambda m: m == n),
        "remove": spec.holds.remove(n),
        "becomes": spec.holds.becomes(lambda _: TRUE),
        "set": spec.leader.set(to=n),
        "arbitrary": spec.holds.arbitrary(),
        "when": when(),
        "then": when().then(spec.holds.add(n)),
        "atom": spec.holds(n),
        "equality": n == spec.primary,
        "negation": t < spec.term(n),
        "TRUE": TRUE,
        "FALSE": FALSE,
        "implies": implies(TRUE, FALSE),
        "iff": iff(TRUE, FALSE),
        "forall": forall(Node, lambda m: m == n),
        "exists": exists(Node, lambda m: m == n),
    }


PARTS = parts_of(Vocabulary(), Node("n"), Term("t"))


def classes_of_the_language() -> Iterator[type]:
    for name, member in vars(formulas).items():
        is_own = isinstance(member, type) and member.__module__ == formulas.__name__
        if is_own and name != "LogicError":
            yield member
    yield logic.Action


def test_the_parts_cover_every_class_of_the_language() -> None:
    covered = {base for part in PARTS.values() for base in type(part).__mro__}

    assert set(classes_of_the_language()) <= covered


@pytest.mark.parametrize("name", PARTS)
def test_no_part_of_a_spec_has_a_truth_value(name: str) -> None:
    class Tests(Vocabulary):
        @action
        def take(self, n: Node, t: Term):
            return when() if parts_of(self, n, t)[name] else when(FALSE)

    with pytest.raises(LogicError, match="has no truth value"):
        _ = Tests().system
    with pytest.raises(LogicError, match="has no truth value"):
        bool(PARTS[name])  # as in a helper that runs when its module is imported


def test_a_helper_is_otherwise_used_like_any_method() -> None:
    spec = Vocabulary()

    assert spec.is_up.__name__ == "is_up"
    assert spec.is_up.__qualname__ == "Vocabulary.is_up"
    assert spec.is_up.__doc__ == "Whether the service runs."
    assert list(signature(spec.is_idle).parameters) == ["n"]
    assert str(forall(Node, spec.is_idle)) == str(forall(Node, lambda n: ~spec.holds(n)))


LOCK = """\
from paxiom.logic import *

class Node(Sort): ...

class Lock(Spec):
    primary: Node
    backup: Node
    up: Relation
    holds: Relation[Node]

    @safety
    def exclusion(self, m: Node, n: Node):
        return implies(self.holds(m) & self.holds(n), m == n)

    @action
    def boot(self):
        return when().then(self.up.add())

    @action
    def take(self, n: Node):
        free, add = forall(Node, lambda m: ~self.holds(m)), self.holds.add(n)
        return {}
"""
OTHER_ACTION = """

    @action
    def seize(self, n: Node):
        return when({}).then(self.holds.add(n))"""


@pytest.mark.parametrize(
    ("slip", "remedy", "advised"),
    [
        (
            "when(free).then(add) or when().then(add)",
            "write one @action for each alternative",
            "when(free).then(add)" + OTHER_ACTION.format(""),
        ),
        (
            "when(free if self.up else TRUE).then(add)",
            "as in when(self.up())",
            "when(self.up(), free).then(add)" + OTHER_ACTION.format("~self.up()"),
        ),
        (
            "when(n == (self.primary or self.backup)).then(add)",
            "as in (n == a) | (n == b)",
            "when((n == self.primary) | (n == self.backup)).then(add)",
        ),
        *(
            (
                f"when(TRUE if {lookup} else free).then(add)",
                "write (n == a) | (n == b)",
                "when((n == self.primary) | (n == self.backup) | free).then(add)",
            )
            for lookup in (
                "n in {self.primary, self.backup}",
                "{self.primary: 1, self.backup: 2}.get(n)",
                "(n, 1) in frozenset()",
            )
        ),
    ],
    ids=["action", "relation", "term", "set", "dict", "tuple in a set"],
)
def test_the_error_has_the_line_and_a_remedy_that_shows_the_bug(
    paxiom: Run, slip: str, remedy: str, advised: str
) -> None:
    Path("slip.py").write_text(LOCK.format(slip))
    Path("advised.py").write_text(LOCK.format(advised))
    error = refused(paxiom("prove", "slip.py:Lock"))

    assert "line 22" in error
    assert remedy in error
    assert paxiom("prove", "advised.py:Lock").out.startswith("VIOLATED")


@pytest.mark.parametrize("verdict", Verdict)
@pytest.mark.parametrize("test", [bool, lambda verdict: all([verdict])], ids=["bool", "all"])
def test_a_verdict_has_no_truth_value(verdict: Verdict, test: Callable[[Verdict], bool]) -> None:
    with pytest.raises(TypeError, match="assert report"):
        test(verdict)
