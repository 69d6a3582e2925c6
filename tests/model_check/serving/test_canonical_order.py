"""A node iterates over each set in sorted order, whatever its hash seed and the set's history."""

import random
import sys
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import pytest

from paxiom import Map, ModelError, RefusedError, check, replicated
from paxiom.impl.service import Failure
from paxiom.model_check.serving import canonical_order
from paxiom.model_check.serving.canonical_order import in_order
from paxiom.model_check.targets.load import import_file
from support.models.banks import NUMBERS, Source, admit, module_of, result_of, source_of

# Under any hash seed, Python iterates over these integers as 8, 1, 2.
S = "S = frozenset({8, 1, 2})\n"
SORTED = 1, 2, 8
TEXT = "frozenset({1, 2, 8})"
RECORD = "@dataclass(frozen=True)\nclass R:\n s: frozenset\n"
FIRST = "def first(members): return [*members][0]\n"

ORDERED: dict[str, tuple[str, str, Any]] = {
    "next": ("", "next(iter(S))", 1),
    "next of a large set": ("", "it = iter(set(range(-9, 90)))\n(next(it), next(it))", (-9, -8)),
    "next of many records": (RECORD, "next(iter({*map(R, range(-9, 90))})).s", -9),
    "key of sort": ("", "a = [frozenset({3}), S]\na.sort(key=tuple)\nlen(a[0])", 3),
    "strings": ("", "''.join(set('hgfedcba'))", "abcdefgh"),
    "mixed types": ("", "tuple({'a', (0,), None, 3, b'b'})", (None, 3, "a", b"b", (0,))),
    "loop": ("", "for n in S:\n break\nn", 1),
    "comprehension": ("", "tuple(n for n in S)", SORTED),
    "pop": ("", "s = set(S)\n(s.pop(), s.pop(), s.pop())", SORTED),
    "pop after changes": ("", "s = set(S)\ns.pop()\ns ^= {0, 2}\n(s.pop(), s.pop())", (8, 0)),
    "unbound pop": ("", "set.pop(set(S))", 1),
    "star": ("", "(*S,)", SORTED),
    "unpacking": ("", "a, b, c = S\n(a, b, c)", SORTED),
    "unpacking beside another target": ("", "s = a, _, _ = S\na, s is S", (1, True)),
    "template": ("import string", "string.Template('$s').substitute(s=S)", TEXT),
    "nested unpacking": ("", "_, *_, (a, *_) = 0, 0, 0, S\na", 1),
    "unpacking in a loop": ("", "[(a, b, c) for a, b, c in {S}][0]", SORTED),
    "unpacking of items": ("", "[a for _, (a, _, _) in {0: S}.items()][0]", 1),
    "extension": ("", "a = []\na += S\na[3:] = S\na.extend(S)\ntuple(a)", SORTED * 3),
    "ties": ("", "(min(S, key=bool), max(S, key=bool), *sorted(S, key=bool))", (1, 1, *SORTED)),
    "partial order": ("", "min(min({frozenset({n}) for n in 'hgfedcba'}))", "a"),
    "sum of tuples": ("", "sum({(n,) for n in S}, ())", SORTED),
    "dict": ("", "tuple(dict.fromkeys(S)) + tuple(dict({(n, 0) for n in S}))", SORTED * 2),
    "merge": ("", "d = {}\nd |= {(n, 0) for n in S}\ntuple(d)", SORTED),
    "frozendict": ("", "tuple(frozendict.fromkeys(S))", SORTED),
    "Map with a repeated key": ("", "Map({(0, n) for n in 'hgfedcba'})[0]", "h"),
    "counter": ("", "c = collections.Counter()\nc.update(S)\nc.most_common(1)[0][0]", 1),
    "views": ("", "tuple({8: 0, 1: 0}.keys() | {2: 0}.keys())", SORTED),
    "itertools": ("", "tuple(itertools.islice(S, 2))", (1, 2)),
    "map": ("", "next(map(tuple, [S]))", SORTED),
    "reduce": ("", "functools.reduce(lambda a, _: a, S)", 1),
    "bytes": ("", "bytes(S)", bytes(SORTED)),
    "graph": (
        "import graphlib",
        "(*graphlib.TopologicalSorter({0: S}).static_order(),)",
        (*SORTED, 0),
    ),
    "json": ("import json", "json.dumps(S, default=list)", "[1, 2, 8]"),
    "subclass of list": (
        "class L(list):\n def __init__(self, a): super().__init__(a)",
        "tuple(L(S))",
        SORTED,
    ),
    "texts": ("", "{str(S), repr(S), f'{S}', '%s' % (S,), '{}'.format(S), format(S)}", {TEXT}),
    "text of a set": ("", "f'{set(S)!r:>10}'", " {1, 2, 8}"),
    "text of a record": (RECORD, "f'{[R(S)]}'", f"[R(s={TEXT})]"),
    "text of a mapping": ("", "str(Map({S: {S}}))", f"Map({{{TEXT}: {{{TEXT}}}}})"),
    "text of a view": ("", "str({0: S}.values())", f"dict_values([{TEXT}])"),
    "text of a member": ("class E(enum.Enum):\n A = S", "f'{E.A} {E.A!r}'", f"E.A <E.A: {TEXT}>"),
    "text of a cycle": ("", "a = [1]\na.append(a)\nstr(a)", "[1, [...]]"),
    "exception": ("", "{}[S]", Failure("KeyError", TEXT)),
    "exception with a record": (
        RECORD,
        "raise ValueError(R(S))\n0",
        Failure("ValueError", f"R(s={TEXT})"),
    ),
    "caught exception": ("", "try: {}[S]\nexcept KeyError as e: text = str(e)\ntext", TEXT),
    "helper": (FIRST, "first(S)", 1),
    "helper that the scan misses": (FIRST, "globals()['first'](S)", 1),
    "closure": ("def make(s): return lambda: tuple(s)\nf = make(S)", "f()", SORTED),
    "callback": (FIRST, "bisect.bisect([S], 1, key=first)", 1),
    "library's decorator": (
        "@contextlib.contextmanager\ndef f(): yield tuple(S)",
        "with f() as a: pass\na",
        SORTED,
    ),
    "cache that is filled": (f"@functools.cache\n{FIRST}first(S)", "first(S)", 1),
    "generic function": ("def f[T](s: T): return tuple(s), T.__name__", "f(S)", (SORTED, "T")),
    "method": ("    def f(self): return tuple(S)", "op.f()", SORTED),
    "private method": (
        "    def __g(self): return tuple(S)\n    def f(self): return (lambda: self.__g())()",
        "op.f()",
        SORTED,
    ),
    "property": ("    @property\n    def f(self): return tuple(S)", "getattr(op, 'f')", SORTED),
    "cached property": (
        "    @functools.cached_property\n    def f(self): return tuple(S)",
        "op.f",
        SORTED,
    ),
    "__iter__": ("    def __iter__(self): return iter(S)", "tuple(op)", SORTED),
    "__str__": ("    def __str__(self): return str([*S])", "f'{op}'", "[1, 2, 8]"),
    "operator": ("    def __neg__(self): return tuple(S)", "-op", SORTED),
    "__post_init__": (
        f"{RECORD} def __post_init__(self): object.__setattr__(self, 's', tuple(self.s))",
        "dataclasses.replace(R(()), s=S).s",
        SORTED,
    ),
    "default factory": (
        "@dataclass\nclass R:\n s: tuple = field(default_factory=lambda: tuple(S))",
        "R().s",
        SORTED,
    ),
    "dates": ("", "tuple(d.day for d in {datetime.date(2000, 1, n) for n in S})", SORTED),
    "objects": (
        "class N:\n def __init__(self, n): self.n, self.me = n, self",
        "tuple(o.n for o in {*map(N, S)})",
        SORTED,
    ),
    # The hooks change nothing else.
    "operand that is a set": (
        "class Q:\n def __add__(self, s): return s",
        "q = Q()\nq += S\nq",
        {*SORTED},
    ),
    "value that is a set": (
        "",
        "dict.fromkeys('a', S)['a'] is frozendict.fromkeys('a', S)['a'] is S",
        True,
    ),
    "name of a local class": ("", "class C: pass\nC.__qualname__", "Bank.apply.<locals>.C"),
    "own hash": ("    def __hash__(self): return hash(self.name)", "len({op, op})", 1),
    "variable called hash": ("def f(hash): return hash", "f(1)", 1),
}


@pytest.mark.parametrize(("definitions", "body", "expected"), ORDERED.values(), ids=ORDERED)
def test_a_node_sorts_each_set(tmp_path: Path, definitions: str, body: str, expected: Any) -> None:
    source = f"{definitions}\n{S}" if definitions.startswith(" ") else S + definitions
    bank = module_of(tmp_path, (source, body))
    assert tuple(bank.S) != SORTED

    assert result_of(admit(bank.Bank()), bank.Op()) == expected


@pytest.mark.parametrize(
    "body",
    [
        "len(S), 1 in S, S | {3}, S.union(S), frozenset(S), S <= S",
        "s = set(S)\ns.update(S)\ns |= S\ns",
        "sum(S), min(S), max(S), sorted(S), min({(1, 'a'), (0, 'b')})",
        "next(iter(frozenset(range(99))))",
    ],
)
def test_a_use_that_needs_no_order_pays_for_no_sort(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, body: str
) -> None:
    bank = module_of(tmp_path, (S, f"{body}\n0"))
    admitted = admit(bank.Bank())
    monkeypatch.delattr(canonical_order, "in_order")

    assert result_of(admitted, bank.Op()) == 0


@dataclass(frozen=True)
class Pair:
    """A record."""

    left: Any
    right: Any


@pytest.mark.parametrize("seed", range(3))
def test_the_order_is_that_of_a_map(seed: int) -> None:
    chance = random.Random(seed)  # noqa: S311 - a test
    leaves = [
        (0, 1, -1, 2.5, 2**70),
        ("a", "b", "é", ""),
        (None, 1, "a", b"a", (), frozenset("ab")),
    ]
    for _ in range(100):
        left, right = chance.choices(leaves, k=2)
        make = chance.choice([lambda a, _: a, lambda *both: both, Pair, lambda a, b: ((a,), b)])
        members = {make(chance.choice(left), chance.choice(right)) for _ in range(9)}

        assert in_order(members) == list(Map(dict.fromkeys(members)))


def test_a_set_without_an_order_fails_an_operation_but_not_the_application(tmp_path: Path) -> None:
    bank = module_of(tmp_path, ("def count(): return len([*{object(), object()}])", "count()"))

    assert "differ only in their identity" in result_of(admit(bank.Bank()), bank.Op()).reason
    assert bank.count() == 2


WITHOUT_SOURCE: dict[str, Source] = {
    "function": ("exec('def f(s): return [*s][0]')", "f({8, 1})"),
    "special method": ("    exec('def __iter__(self): return iter({8, 1})')", "tuple(op)"),
}


@pytest.mark.parametrize("source", WITHOUT_SOURCE.values(), ids=WITHOUT_SOURCE)
def test_code_without_source_is_refused(tmp_path: Path, source: Source) -> None:
    with pytest.raises(RefusedError, match=r"the source of .* cannot be read"):
        admit(module_of(tmp_path, source).Bank())


def test_code_that_libraries_generate_needs_no_source(tmp_path: Path) -> None:
    definitions = (
        "import attrs, typing\n@attrs.frozen\nclass A:\n n: int\n"
        "class T(typing.NamedTuple):\n n: int\nC = collections.namedtuple('C', 'n')"
    )
    bank = module_of(tmp_path, (definitions, "A(1).n + T(2).n + C(3).n"))

    assert result_of(admit(bank.Bank()), bank.Op()) == 6


@pytest.mark.parametrize("body", ["hash(op.name) % 8", "min('ab', key=hash)"])
def test_hash_is_refused(tmp_path: Path, body: str) -> None:
    with pytest.raises(RefusedError, match=r"Bank.apply .* uses hash\(\).*zlib.crc32"):
        admit(module_of(tmp_path, ("", body)).Bank())


SEATS = "SEATS = {'a1', 'a2'}\n"
HALL = "@dataclass(frozen=True)\nclass Hall:\n free: tuple\n"


@pytest.mark.parametrize(
    "definitions",
    [
        SEATS + "X = tuple(SEATS)",
        SEATS + "X = [seat.upper() for seat in SEATS]",
        SEATS + "X = (*SEATS, 'c')",
        SEATS + "X = ', '.join(SEATS)",
        SEATS + "X = re.compile('|'.join(SEATS - {'c'}))",
        SEATS + "X = tuple((n, seat) for n, seat in enumerate(SEATS))",
        SEATS + HALL + "X = Hall(free=tuple(SEATS))",
        SEATS + "Y = tuple(SEATS)\nX = 1, Y",
        "X = list(set('abc'))",
        "X = tuple({f'a{n}' for n in range(3)})",
    ],
)
def test_a_constant_with_the_order_of_a_set_is_refused(tmp_path, definitions):
    with pytest.raises(RefusedError, match="has the order of a set"):
        admit(module_of(tmp_path, (definitions, "repr(X)")).Bank())


@pytest.mark.parametrize(
    "definitions",
    [
        SEATS + "X = tuple(sorted(SEATS))",
        SEATS + "X = tuple(sorted([seat for seat in SEATS]))",
        SEATS + "X = list(SEATS)\nX.sort()",
        SEATS + "X = list(SEATS)\nX = sorted(X)",
        SEATS + "def tidy(rows): return sorted(rows)\nX = tidy(list(SEATS))",
        SEATS + "UNREAD = tuple(SEATS)\nX = 1",
        "X = tuple({1, 2}), 'numbers'",
        "X = tuple({'alone'})",
    ],
)
def test_a_constant_with_the_same_order_everywhere_is_admitted(tmp_path, definitions):
    bank = module_of(tmp_path, (definitions, "repr(X)"))

    assert result_of(admit(bank.Bank()), bank.Op()) == repr(bank.X)


def test_an_initial_state_with_the_order_of_a_set_is_refused(tmp_path):
    file = tmp_path / "hall.py"
    file.write_text(
        SEATS + "class Hall:\n initial = tuple(SEATS)\n"
        " def apply(self, free: tuple[str, ...], name: str) -> tuple[tuple[str, ...], str]:\n"
        "  return free[1:], free[0]\n"
    )

    with pytest.raises(RefusedError, match=r"^tuple\(SEATS\) \(hall.py, line 3\) has the order"):
        admit(import_file(file).Hall())


def test_an_edit_changes_nothing_while_a_node_runs_and_is_refused_before(tmp_path: Path) -> None:
    source = S + FIRST, "(tuple(S), globals()['first'](S))"
    running, waiting = module_of(tmp_path, source), module_of(tmp_path, source)
    admitted = admit(running.Bank())

    for bank in running, waiting:
        Path(bank.__file__).write_text(
            source_of(source).replace("[0]", "[1]").replace("tuple(S)", "list(S)")
        )

    assert result_of(admitted, running.Op()) == (SORTED, 1)
    with pytest.raises(RefusedError, match="has changed since it was imported"):
        admit(waiting.Bank())


@pytest.mark.parametrize("place", ["project", "site-packages"])
def test_the_helpers_of_a_project_are_sorted_even_if_it_is_installed(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, place: str
) -> None:
    """One helper is in the package of the service, and one in a module beside that package."""
    shop, tools = (f"{name}{next(NUMBERS)}" for name in ("sorted_shop", "sorted_tools"))
    source = source_of(
        (f"import {tools}\nfrom . import rules\n{S}", f"(rules.first(S), {tools}.first(S))")
    )
    files = {
        f"{shop}/__init__.py": "",
        f"{shop}/bank.py": source.replace("from paxiom import Map", ""),
        f"{shop}/rules.py": FIRST,
        f"{tools}.py": FIRST,
    }
    if place == "site-packages":
        files["shop-1.dist-info/RECORD"] = "".join(f"{name},,\n" for name in files)
    for name, text in files.items():
        (tmp_path / place / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / place / name).write_text(text)
    monkeypatch.syspath_prepend(tmp_path / place)
    bank = __import__(f"{shop}.bank").bank

    assert result_of(admit(bank.Bank()), bank.Op()) == (1, 1)


def test_admission_keeps_the_version_and_what_a_check_finds(tmp_path: Path) -> None:
    bank = module_of(tmp_path, (S + "f = lambda: next(iter(S))", "f()"))

    assert admit(bank.Bank()).version == admit(bank.Bank()).version
    with pytest.raises(ModelError, match="order of a set"):
        check(replicated(bank.Bank(), [bank.Op()]))


def test_the_mappings_of_the_initial_state_are_sorted(tmp_path: Path) -> None:
    file = tmp_path / "unsorted.py"
    file.write_text(
        source_of((S + RECORD, "0")).replace("state: int", "state: R")
        + "Bank.initial = R((frozendict.fromkeys(S, Map({0: frozendict(b=0, a=0)})),))"
    )

    (outer,) = admit(import_file(file).Bank()).admitted.initial.s

    assert (tuple(outer), tuple(outer[1][0])) == (SORTED, ("a", "b"))


@pytest.mark.skipif(sys.version_info < (3, 15), reason="needs Python 3.15")
def test_the_syntax_and_the_containers_of_3_15(tmp_path: Path) -> None:
    body = "tuple([*s for s in [S]]) + tuple(builtins.frozendict.fromkeys(S))"
    bank = module_of(tmp_path, (f"import builtins\n{S}", body))

    assert result_of(admit(bank.Bank()), bank.Op()) == SORTED * 2
