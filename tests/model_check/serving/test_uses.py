"""A service may not write to a variable that it reads, apart from its state."""

from pathlib import Path

import pytest

from paxiom import RefusedError
from paxiom.impl.service import Failure
from paxiom.model_check.targets.load import import_file
from support.helpers.command import Run, refused
from support.models.banks import NUMBERS, Source, admit, result_of, source_of

MEMBERS = """
    shared = []
    total = 0

    def __init__(self):
        self.last = 0
        self.seen = set()
        self.queue = []
        self.table = {"a": [1], "b": []}
        self.groups = collections.defaultdict(list)

    def remember(self, members, name):
        members.add(name)

    def on_add(self):
        self.last += 1

    @functools.singledispatchmethod
    def handle(self, name):
        raise TypeError

    @handle.register
    def _(self, name: str):
        self.last += 1
        return self.last

    @functools.cached_property
    def lazy(self):
        return {}

    @property
    def known(self):
        return self.seen
"""
COUNTER = "class C:\n n = 0\n def bump(self): self.n += 1\n"

HIDDEN: dict[str, Source] = {
    "attribute": ("", "self.last += 1\nself.last"),
    "new attribute": ("", "self.new = getattr(self, 'new', 0) + op.name.count('a')\nself.new"),
    "setattr": ("", "last = self.last\nsetattr(self, 'last', state)\nlast"),
    "deleted attribute": ("", "del self.last\nhasattr(self, 'last')"),
    "mutating method": ("", "old = op.name in self.seen\nself.seen.add(op.name)\nold"),
    "result of a mutating method": ("", "self.queue.pop()"),
    "operator": ("", "self.seen |= {op.name}\nlen(self.seen)"),
    "deleted item": ("", "del self.table[op.name]\nlen(self.table)"),
    "inner list": ("", "self.table[op.name].append(1)\nlen(self.table[op.name])"),
    "inner list of a constant key": ("", "self.table['b'].append(1)\nlen(self.table['b'])"),
    "new inner list": ("", "self.groups[op.name].append(1)\nlen(self.groups[op.name])"),
    "lookup in a defaultdict": ("", "len(self.groups[op.name]), len(self.groups)"),
    "alias of a default value": ("", "rows = self.groups[op.name]\nrows.append(1)\nlen(rows)"),
    "default object": (
        COUNTER + "CS = collections.defaultdict(C)",
        "c = CS[op.name]\nc.n += 1\nc.n",
    ),
    "default count": ("IDS = collections.defaultdict(itertools.count)", "next(IDS['orders'])"),
    "default value that escapes": ("", "rows, = [self.groups[op.name]]\nrows.append(1)\nlen(rows)"),
    "factory that counts": (
        "IDS = collections.defaultdict(itertools.count(1).__next__)",
        "IDS[op.name]",
    ),
    "factory that reads its dict": (
        "IDS = collections.defaultdict(lambda: len(IDS))",
        "IDS[op.name]",
    ),
    "singleton": (
        "class S:\n one = None\n def __new__(cls):\n  cls.one = cls.one or object.__new__(cls)\n  return cls.one",
        "s = S()\ns.n = getattr(s, 'n', 0) + 1\ns.n",
    ),
    "cached list": ("@functools.cache\ndef seats(row): return [1, 2]", "seats(op.name).pop()"),
    "alias of a cached set": (
        "@functools.cache\ndef seen(row): return set()",
        "names = seen(1)\nnames.add(op.name)\nlen(names)",
    ),
    "cached object": (
        COUNTER + "@functools.cache\ndef of(name): return C()",
        "of(op.name).n += 1\nof(op.name).n",
    ),
    "method of a cached object": (
        COUNTER + "@functools.cache\ndef of(name): return C()",
        "of(op.name).bump()\nof(op.name).n",
    ),
    "list of a cached object": (
        "class R:\n def __init__(self): self.rows = [1]\n def take(self): return self.rows.pop()\n@functools.cache\ndef of(name): return R()",
        "of(op.name).take()",
    ),
    "global": ("N = 0", "global N\nN += 1\nN"),
    "lazy global": ("T = None", "global T\nT = T or {'a': 1}\nT.get(op.name)"),
    "memo": ("M = {}", "if op.name not in M:\n M[op.name] = 2\nM[op.name]"),
    "memo by setdefault": ("M = {}", "M.setdefault(op.name, 2)"),
    "default": ("def f(k, memo={}):\n memo[k] = 2\n return memo[k]", "f(op.name)"),
    "closure": (
        "def make():\n n = 0\n def f():\n  nonlocal n; n += 1; return n\n return f\nf = make()",
        "f()",
    ),
    "attribute of a function": ("def f():\n f.n += 1\n return f.n\nf.n = 0", "f()"),
    "class variable": ("", "Bank.total += 1\nself.total"),
    "class variable by type()": ("", "type(self).total += 1\nself.__class__.total"),
    "list of the class": ("", "self.shared.append(1)\nlen(Bank.shared)"),
    "list of a helper's class": (
        "class H:\n rows = []\n def f(self):\n  self.rows.append(1)\n  return len(self.rows)",
        "H().f()",
    ),
    "set of the operation's class": (
        "    seen: ClassVar = set()",
        "op.seen.add(op.name)\nlen(op.seen)",
    ),
    "class method": (
        "class C:\n n = 0\n @classmethod\n def f(cls):\n  cls.n += 1\n  return cls.n",
        "C.f()",
    ),
    "method of an object": (COUNTER + "c = C()", "c.bump()\nc.n"),
    "method of an item": (COUNTER + "CS = {'a': C()}", "CS[op.name].bump()\nCS[op.name].n"),
    "base class": (
        COUNTER + "class D(C):\n def bump(self): super().bump()\nd = D()",
        "d.bump()\nd.n",
    ),
    "dispatch by name": ("", "getattr(self, f'on_{op.name}')()\nself.last"),
    "cached property": ("", "self.lazy[op.name] = 1\nlen(self.lazy)"),
    "cached accessor": (
        "@functools.cache\ndef seen(): return set()",
        "seen().add(op.name)\nlen(seen())",
    ),
    "alias": ("", "seen = self.seen\nseen.add(op.name)\nlen(seen)"),
    "alias of a method": ("SEEN = set()\nnote = SEEN.add", "note(op.name)\nlen(SEEN)"),
    "helper": ("def put(rows, row): rows.append(row)", "put(self.queue, 1)\nlen(self.queue)"),
    "helper by keyword": (
        "def put(*, rows): rows.append(1)",
        "put(rows=self.queue)\nlen(self.queue)",
    ),
    "helper method": ("", "self.remember(self.seen, op.name)\nlen(self.seen)"),
    "heap": ("", "heapq.heappush(self.queue, state)\nself.queue[0]"),
    "insort": ("", "bisect.insort(self.queue, state)\ntuple(self.queue)"),
    "count": ("IDS = itertools.count()", "next(IDS)"),
    "method of a count": ("next_id = itertools.count().__next__", "next_id()"),
    "generator": ("IDS = (n for n in range(9))", "next(IDS)"),
    "own iterator": (
        "class I:\n n = 0\n def __next__(self):\n  self.n += 1\n  return self.n\nIDS = I()",
        "next(IDS)",
    ),
    "queue": ("import queue\nQ = queue.Queue()", "Q.get_nowait()"),
    "buffer": ("import io\nF = io.StringIO('ab')", "F.read(1)"),
    "array": ("import numpy\nA = numpy.zeros(2)", "A[0] += 1\nfloat(A[0])"),
}
ALLOWED: dict[str, Source] = {
    "counter": ("", "self.last += 1\nself.total = self.total + 1\n0"),
    "counter that is logged": ("", "self.last += 1\nif self.last % 9 == 0:\n print(self.last)\n0"),
    "counter with the name of a field": ("", "self.name = state\nop.name"),
    "counts": ("N = {}", "N[op.name] = N.get(op.name, 0) + 1\n0"),
    "last value": ("LAST = {}", "LAST[op.name] = state\n0"),
    "log": ("", "self.queue.append(op)\nself.groups[op.name].append(state)\n0"),
    "log by setdefault": ("L = {}", "L.setdefault(op.name, []).append(state)\n0"),
    "log that is cleared": ("L = collections.deque()", "L.clear()\nL.appendleft(op)\n0"),
    "log through a helper": ("def put(rows, row): rows.append(row)", "put(self.queue, op)\n0"),
    "log through an alias": ("", "emit = self.queue.append\nemit(op)\n0"),
    "logger": ("log = logging.getLogger('x')", "log.info('%s', self.seen)\nsys.stderr.flush()\n0"),
    "metric": (
        "from unittest.mock import MagicMock\nM = MagicMock()",
        "M.labels(1).inc()\nM.set(1)\n0",
    ),
    "statistics": (COUNTER + "c = C()", "c.bump()\n0"),
    "constants": ("", "self.table.get('c'), len(self.table['a']), op.name in self.seen"),
    "loop over a constant": ("TIERS = [{'n': 1}, {'n': 2}]", "sum(tier['n'] for tier in TIERS)"),
    "constant in a helper": ("def f(rows): return max(rows)", "f(self.table['a'])"),
    "lookup in a defaultdict": ("", "len(self.groups[op.name])"),
    "constant with a default": (
        "P = collections.defaultdict(lambda: 5)\nE = collections.defaultdict(list, a=['b'])",
        "P[op.name], sorted(E[op.name]), [name for name in E['b']]",
    ),
    "nonlocal": ("", "fees = 0\ndef charge():\n nonlocal fees\n fees += 1\ncharge()\nfees"),
    "cached list that is only read": (
        "@functools.cache\ndef f(n): return [n]",
        "rows = f(state)\nrows[0], len(rows), rows.count(1)",
    ),
    "cached object that is only read": (
        "class R:\n def __init__(self, n): self.rows = [n]\n def top(self): return max(self.rows)\n@functools.cache\ndef of(n): return R(n)",
        "of(state).top(), of(1).rows[0]",
    ),
    "cached Map": ("@functools.cache\ndef f(n): return Map()", "len(f(1).insert(1, 2))"),
    "copy": ("R = {'a': 1}", "rates = dict(R)\nrates['b'] = 0\nlen(rates)"),
    "variable of a pattern": ("", "match op:\n case Op(name): name += 'x'\nname"),
    "variable of a nested function": ("rows = ()", "def f(rows): rows.append(1)\nf([])\n0"),
    "merge": ("R = {'a': 1}", "len({'b': 2, **R})"),
    "local object": (COUNTER, "c = C()\nc.bump()\nc.n"),
    "immutable constants": (
        "M = Map()\nF = frozendict()",
        "M.insert(1, 2), F.set(1, 2), F.setdefault(1, 2)",
    ),
    "pure add": ("C = decimal.Context()", "str(C.add(1, 2))"),
    "method that only the start calls": (
        "class R:\n def __init__(self): self.rows = []\n def add(self, row): self.rows.append(row)\nr = R()\nr.add(1)",
        "s = set()\ns.add(1)\nlen(r.rows) + len(s)",
    ),
    "cache": ("@functools.cache\ndef f(n): return n", "f(state), len(self.lazy)"),
}
# The scan cannot follow these, so a node watches the objects.
GUARDED: dict[str, Source] = {
    "property": ("", "self.known.add(op.name)\nlen(self.known)"),
    "tuple": ("", "for rows in (self.queue, []):\n rows.append(1)\nlen(self.queue)"),
    "variable with two values": ("", "rows = []\nrows = self.queue\nrows.append(1)\nlen(rows)"),
    "singledispatch": (
        (
            "@functools.singledispatch\ndef f(name, bank): pass\n"
            "@f.register\ndef _(name: str, bank):\n bank.last += 1\n return bank.last"
        ),
        "f(op.name, self)",
    ),
    "singledispatchmethod": ("", "self.handle(op.name)"),
    "library": ("import operator", "operator.iadd(self.queue, [1])\nlen(self.queue)"),
    "variables of the service": ("", "vars(self)['last'] += 1\nself.last"),
    "values of a dict": (
        "",
        "[rows.append(1) for rows in self.table.values()]\nlen(self.table['b'])",
    ),
    "change before an exception": (
        "",
        "self.known.add(op.name)\nraise KeyError(len(self.known))\n0",
    ),
}


def bank_of(folder: Path, source: Source):
    file = folder / f"bank{next(NUMBERS)}.py"
    file.write_text(source_of(source) + MEMBERS)
    return import_file(file)


@pytest.mark.parametrize("source", HIDDEN.values(), ids=HIDDEN)
def test_hidden_state_is_refused(tmp_path: Path, source: Source) -> None:
    with pytest.raises(RefusedError, match="keeps state outside"):
        admit(bank_of(tmp_path, source).Bank())


@pytest.mark.parametrize("source", ALLOWED.values(), ids=ALLOWED)
def test_a_variable_that_is_only_written_or_only_read_needs_no_guard(
    tmp_path: Path, source: Source
) -> None:
    bank = bank_of(tmp_path, source)
    admitted = admit(bank.Bank())

    assert not isinstance(result_of(admitted, bank.Op("a")), Failure)
    assert not admitted.admitted.watched


@pytest.mark.parametrize("source", GUARDED.values(), ids=GUARDED)
def test_a_change_that_the_scan_misses_fails_and_is_undone(tmp_path: Path, source: Source) -> None:
    bank = bank_of(tmp_path, source)
    service = bank.Bank()
    admitted = admit(service)

    assert result_of(admitted, bank.Op("a")).kind == "HiddenStateError"
    assert vars(service) == vars(bank.Bank())


def test_a_guard_allows_reads_and_leaves_the_changes_of_the_application(tmp_path: Path) -> None:
    bank = bank_of(tmp_path, ("", "[self][0].last + len(self.known) + len(self.lazy)"))
    service = bank.Bank()
    admitted = admit(service)
    assert admitted.admitted.watched

    service.seen.add("a")

    assert result_of(admitted, bank.Op()) == 1
    assert service.seen == {"a"}


def test_a_variable_of_another_module_is_refused(tmp_path: Path) -> None:
    (tmp_path / "ticket_numbers.py").write_text("last = 0\ndef latest(): return last")
    source = "import ticket_numbers", "ticket_numbers.last += 1\nticket_numbers.latest()"

    with pytest.raises(RefusedError, match=r"ticket_numbers\.last"):
        admit(bank_of(tmp_path, source).Bank())


@pytest.mark.parametrize("verb", ["init", "start", "simulate"])
def test_each_command_names_the_variable_and_the_remedy(paxiom: Run, verb: str) -> None:
    Path("bank.py").write_text(source_of(HIDDEN["attribute"]) + MEMBERS)

    message = " ".join(refused(paxiom("cluster", verb, "bank.py:Bank")).split())

    assert "keeps state outside the state of the service: self.last" in message
    assert "functools.cache or cached_property" in message
