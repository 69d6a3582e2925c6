"""A restart changes no acknowledged result: impure services are refused, and constants count."""

import asyncio
import signal
import sys
from pathlib import Path
from typing import Any

import pytest

from paxiom import ModelError, RefusedError, check, init_cluster, replicated, serve
from paxiom.impl.names import node_ids
from paxiom.impl.runtime.deploy.presets import cluster
from paxiom.impl.services.kv import KeyValueStore
from paxiom.impl.services.lock import LockService
from paxiom.model_check.serving.scan import scanned
from paxiom.model_check.targets.load import import_file
from support.cluster.one_node import OneNode
from support.helpers.command import Run, refused, spawn
from support.models.banks import NUMBERS, Source, module_of, source_of


def constants_of(service: Any, groups: int = 1) -> dict[str, str]:
    return dict(scanned(cluster(service, "bank", node_ids(1), groups=groups)).constants)


def differing(first: dict[str, str], second: dict[str, str]) -> set[str]:
    """Return the names for which a node would refuse the data of another."""
    return {name for name in first.keys() & second.keys() if first[name] != second[name]}


# --- real processes -----------------------------------------------------------------------------

LIMITED = """
import os

LIMIT = int(os.environ.get("DEPOSIT_LIMIT", "1000"))

class Bank:
    initial = 0

    def apply(self, balance: int, amount: int) -> tuple[int, int]:
        if amount > LIMIT:
            raise ValueError("too large")
        return balance + amount, balance + amount
"""


def test_a_balance_survives_a_crash_and_another_limit(tmp_path: Path) -> None:
    node = OneNode(tmp_path)
    (tmp_path / "bank.py").write_text(LIMITED)
    node.init("bank.py")
    with node.running("bank.py"):
        assert node.call("500") == "500"
    before = node.files()

    plain = refused(node.run("start", "bank.py", DEPOSIT_LIMIT="100"))
    forced = refused(node.run("start", "bank.py", "--upgrade", DEPOSIT_LIMIT="100"))

    assert "the value of LIMIT in bank.py:Bank has changed" in plain
    assert "has operations that are not in its snapshot" in forced
    assert node.files() == before
    with node.running("bank.py", end=signal.SIGINT):
        assert node.call("0") == "500"
    with node.running("bank.py", "--upgrade", DEPOSIT_LIMIT="100"):
        assert node.call("0") == "500"


def test_a_service_that_draws_tickets_does_not_start(tmp_path: Path) -> None:
    """The directory exists, since the service was pure when the cluster was founded."""
    node = OneNode(tmp_path)
    (tmp_path / "bank.py").write_text(source_of(("", "0")))
    node.init("bank.py")
    (tmp_path / "bank.py").write_text(source_of(("", "uuid.uuid4().hex")))

    assert "draws random numbers: uuid.uuid4()" in refused(node.run("start", "bank.py"))


@pytest.mark.thorough
def test_constants_depend_on_neither_the_hash_seed_nor_the_name_of_the_module(
    tmp_path: Path,
) -> None:
    definitions = "NAMES = set('abcdefgh')\nRATES = dict.fromkeys(NAMES, (None, frozenset(NAMES)))"
    body = "logging.getLogger(__name__).info(op)\nRATES.get(op.name), op.name in NAMES"
    report = (
        "from paxiom.impl.runtime.deploy.presets import cluster\n"
        "from paxiom.model_check.serving.scan import scanned\n"
        "print(scanned(cluster(Bank(), 'bank', ('n1',))).constants)"
    )
    (tmp_path / "bank.py").write_text(source_of((definitions, body)) + report)

    as_script = spawn("bank.py", cwd=tmp_path, command=[sys.executable], PYTHONHASHSEED="1")
    imported = spawn(
        "import bank", cwd=tmp_path, command=[sys.executable, "-c"], PYTHONHASHSEED="2"
    )

    assert "RATES" in as_script.out
    assert as_script.out == imported.out


# --- refusals -----------------------------------------------------------------------------------

IMPURE: dict[str, Source] = {
    "uuid": ("", "uuid.uuid4().hex"),
    "clock": ("def now(): return time.time()", "now()"),
    "branch that is never taken": ("", "random.random() if op.name == 'rare' else 0"),
    "method of the operation": ("    def stamp(self): return time.time()", "op.stamp()"),
    "validation of the operation": ("    def __post_init__(self): assert time.time()", "0"),
    "default that apply uses": ("    at: float = field(default_factory=time.time)", "Op().at"),
    "attribute of a setting": ("S = types.SimpleNamespace(rng=random.Random(1))", "S.rng.random()"),
    "counter": ("IDS = iter(range(9))", "next(IDS)"),
}


@pytest.mark.parametrize("source", IMPURE.values(), ids=IMPURE)
def test_init_start_and_serve_refuse_what_the_check_refuses(paxiom: Run, source: Source) -> None:
    Path("bank.py").write_text(source_of(source))
    bank = import_file(Path("bank.py"))
    node: dict[str, Any] = {"name": "n1", "peers": {"n1": "127.0.0.1:1"}, "data": "data"}

    async def host() -> None:
        async with serve(bank.Bank, **node):
            pass

    with pytest.raises(RefusedError) as raised:
        init_cluster(bank.Bank, **node)
    assert not Path("data").exists()
    problem, _, _ = str(raised.value).partition(":")
    with pytest.raises(ModelError, match=r"draws random|reads a clock|keeps state"):
        check(replicated(bank.Bank(), [bank.Op()]))
    for verb in "init", "start":
        assert problem in refused(paxiom("cluster", verb, "bank.py:Bank"))
    init_cluster(KeyValueStore, **node)
    with pytest.raises(RefusedError, match=r"draws random|reads a clock|keeps state"):
        asyncio.run(host())


@pytest.mark.parametrize(
    "source",
    [
        ("", "os.environ['V']"),
        ("", "os.environ.get('V')"),
        ("from os import getenv", "getenv('V')"),
        ("@functools.cache\ndef limit(): return os.getenv('V')", "limit()"),
    ],
)
def test_a_service_may_not_read_the_environment_while_it_runs(
    tmp_path: Path, source: Source
) -> None:
    with pytest.raises(RefusedError, match="reads the environment"):
        constants_of(module_of(tmp_path, source).Bank())


# --- constants ----------------------------------------------------------------------------------

REORDERED = "dict.fromkeys('ab' if V == 1 else 'ba', 0)"
# In each of these, the variable V decides the result.
COUNTED: dict[str, Source] = {
    "number": ("", "V"),
    "None or a number": ("L = None if V == 1 else 5", "L"),
    "1 or 1.0": ("L = 1 if V == 1 else 1.0", "L"),
    "text": ("L = f'plan {V}'", "L"),
    "long bytes": ("L = bytes(999) + bytes([V])", "L"),
    "private dict": ("_RATES = {'a': [V]}", "_RATES.get(op.name)"),
    "dict that is copied": ("RATES = {'a': V}", "rates = dict(RATES)\nrates['b'] = 0\nrates['a']"),
    "order of a dict": (f"L = {REORDERED}", "next(iter(L))"),
    "order of a dict that is passed on": (f"L = frozendict({REORDERED})", "L"),
    "order of the items": (f"L = {REORDERED}", "[key for key, _ in L.items()][0]"),
    "order in a helper": (f"L = {REORDERED}\ndef f(table): return [*table][0]", "f(L)"),
    "order of an inner dict": (f"L = {{'': {REORDERED}, 'x': 1}}", "tuple(L[op.name])"),
    "order of an attribute": (
        f"S = argparse.Namespace(rates={REORDERED})",
        "max(S.rates, key=len)",
    ),
    "order of a dict that is merged": (f"L = {REORDERED}", "tuple({'c': 1, **L})"),
    "order of an accessor's dict": (f"@functools.cache\ndef f(): return {REORDERED}", "tuple(f())"),
    "order of a default that is used": (
        f"@dataclass(frozen=True)\nclass R:\n m: object = frozendict({REORDERED})",
        "R()",
    ),
    "order of a list": ("L = [1, 2] if V == 1 else [2, 1]", "L[0]"),
    "Map": ("L = Map().insert('a', V)", "L"),
    "decimal": ("L = decimal.Decimal(V)", "str(L)"),
    "duration": ("L = datetime.timedelta(days=V)", "L.days"),
    "pattern": ("L = re.compile('a' * 300 + str(V))", "bool(L.match(op.name))"),
    "array": ("import numpy\nL = numpy.array([0] * 999 + [V] + [0] * 999)", "int(L.sum())"),
    "helper": ("def limit(): return V", "limit()"),
    "default argument": ("def limit(most=V): return most", "limit()"),
    "closure": ("def make(most): return lambda: most\nlimit = make(V)", "limit()"),
    "partial": ("limit = functools.partial(min, V)", "limit(9)"),
    "choice of a function": ("pick = min if V == 1 else max", "pick(1, 2)"),
    "bound method": ("limit = {'a': V}.get", "limit('a')"),
    "method under its own name": ("match = re.compile(str(V)).match", "bool(match(op.name))"),
    "attribute of a class": ("class Config:\n limit = V", "Config.limit"),
    "attribute of the operation's class": ("    limit: ClassVar = V", "op.limit"),
    "method of the operation": ("    def limit(self): return V", "op.limit()"),
    "default of a field": ("@dataclass\nclass Account:\n credit: int = V", "Account().credit"),
    "value of a member": ("class Plan(enum.Enum):\n A = V", "Plan.A.value"),
    "value of the operation's member": (
        "    plan: 'Plan | None' = None\nclass Plan(enum.Enum):\n A = V",
        "op.plan.value",
    ),
    "settings": ("S = argparse.Namespace(limit=V)", "S.limit"),
    "settings passed on": ("S = argparse.Namespace(limit=V)\ndef f(s): return s.limit", "f(S)"),
    "lazy settings": ("class L:\n def __getattr__(self, name): return V\nS = L()", "S.limit"),
    "method of an object": (
        "class P:\n def __init__(self): self.most = V\n def f(self): return self.most\np = P()",
        "p.f()",
    ),
    "key of a dict": ("C = {'a.b': V}", "C['a.b']"),
    "key that is absent": ("C = {} if V == 1 else {'limit': 5}", "C.get('limit', 9)"),
    "dict that is read whole too": ("C = {'a': 1, 'b': V}", "C['a'], len(str(C))"),
    "choice of a class": (
        "class A:\n def f(self): return 1\nclass B:\n def f(self): return 2\nP = [A, B][V - 1]()",
        "P.f()",
    ),
    "choice of settings": (
        "class A:\n n = 1\nclass B:\n n = 2\nS = [A, B][V - 1]()\ndef f(s): return s.n",
        "f(S)",
    ),
    "choice of a lambda": ("fee = [lambda n: 0, lambda n: n][V - 1]", "fee(5)"),
    "choice of a definition": (
        "if V == 1:\n def fee(n): return 0\nelse:\n def fee(n): return n",
        "fee(5)",
    ),
    "cached accessor": (
        "@functools.lru_cache\ndef settings(): return argparse.Namespace(n=os.path.expandvars('$V'))",
        "settings().n",
    ),
    "accessor of a class": (
        "class S:\n @classmethod\n def get(cls): return os.path.expandvars('$V')",
        "S.get()",
    ),
    "name that a local variable has too": (
        "limits = [V]\ndef f(n):\n limits = []\n limits.append(n)\n return len(limits)",
        "f(1), limits[0]",
    ),
    "path": ("import pathlib\nL = pathlib.Path(str(V))", "str(L / op.name)"),
    "decimal context": ("L = decimal.Context(prec=V)", "str(L.divide(1, 3))"),
    "record that is returned": ("D = Op(str(V))", "D"),
    "swapped objects": (
        "class P:\n def __init__(self, n): self.n = n\nPLANS = {'a': P(V), 'b': P(3 - V)}",
        "PLANS[op.name].n",
    ),
}
# In none of these does V, or an earlier call, decide it.
IGNORED: dict[str, Source] = {
    "not read": ("", "0"),
    "logged": ("log = logging.getLogger(str(V))", "log.info('%s', V)\nprint(V)\nop.name"),
    "logged on a condition": ("", "if os.environ.get('V'):\n print(op)\n0"),
    "another setting": ("S = argparse.Namespace(limit=5, name=V)", "S.limit, op.name"),
    "another field": (
        "@dataclass(frozen=True, slots=True)\nclass C:\n limit: int\n name: int\nS = C(5, V)",
        "S.limit, op.name",
    ),
    "another key": (
        "C = {'limit': 5, 'node': V}",
        "print(C['node'])\nC['limit'], C.get('limit', 1)",
    ),
    "another setting of an accessor": (
        "@functools.cache\ndef make(): return argparse.Namespace(n=5, name=os.path.expandvars('$V'))",
        "make().n, op.name",
    ),
    "new iterator": ("def tiers(): return iter((1, 2))", "next(tiers())"),
    "default of the client": (
        "    at: float = field(default_factory=time.time)",
        "match op:\n case Op(_, at): return state, at\n0",
    ),
    "statistics": (
        (
            "@dataclass\nclass S:\n started: int\n calls: int = 0\n"
            " def record(self): self.calls += 1\nSTATS = S(V)"
        ),
        "STATS.record()\n0",
    ),
    "order of a dict for lookups": (
        f"L = {REORDERED}",
        "L['a'], L.get(op.name), op.name in L, len(L)",
    ),
    "order of a dict that is sorted": (f"L = {REORDERED}", "sorted(L), sorted(L.items()), set(L)"),
    "order in a helper that looks up": (
        f"L = {REORDERED}\ndef f(t, k): return t.get(k)",
        "f(L, op.name)",
    ),
    "order of an inner dict for lookups": (f"L = {{'a': {REORDERED}}}", "L[op.name][op.name]"),
    "last value that is never read": ("LAST = {}", "LAST[op.name] = state\n0"),
    "order of a default that is not used": (
        f"@dataclass(frozen=True)\nclass R:\n m: object = frozendict({REORDERED})",
        "R(1), R(m=1)",
    ),
    "cycle": ("L = []\nL.append(L)", "len(L)"),
}


def constants_with(
    folder: Path, source: Source, patch: pytest.MonkeyPatch, value: int, *, is_warm: bool = False
) -> dict[str, str]:
    """Return the constants at a first start, or at a second one in the same process."""
    patch.setenv("V", str(value))
    bank = module_of(folder, source)
    if is_warm:
        constants_of(bank.Bank())
        bank.Bank().apply(0, bank.Op("a"))
    return constants_of(bank.Bank())


@pytest.mark.parametrize("source", COUNTED.values(), ids=COUNTED)
def test_a_value_that_the_service_reads_counts(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, source: Source
) -> None:
    first, again, other = (constants_with(tmp_path, source, monkeypatch, v) for v in (1, 1, 2))

    assert first == again
    assert differing(first, other)


@pytest.mark.parametrize("source", IGNORED.values(), ids=IGNORED)
def test_nothing_else_counts(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, source: Source
) -> None:
    first = constants_with(tmp_path, source, monkeypatch, 1)

    assert constants_with(tmp_path, source, monkeypatch, 2, is_warm=True) == first


@pytest.mark.parametrize(
    "body", ["limits.MOST", "from .limits import MOST\nMOST", "from . import limits as l\nl.MOST"]
)
@pytest.mark.parametrize("place", ["project", "site-packages"])
def test_a_constant_of_another_module_counts_even_if_the_service_is_installed(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, body: str, place: str
) -> None:
    name = f"shop{next(NUMBERS)}"
    package = tmp_path / place / name
    package.mkdir(parents=True)
    (package / "__init__.py").touch()
    (package / "limits.py").write_text("MOST = 1")
    source = source_of(("from . import limits", body)).replace("from paxiom import Map", "")
    (package / "bank.py").write_text(source)
    monkeypatch.syspath_prepend(package.parent)
    service = __import__(f"{name}.bank").bank.Bank()
    before = constants_of(service)

    monkeypatch.setattr(f"{name}.limits.MOST", 2)

    assert differing(before, constants_of(service))


def test_a_cached_property_counts_and_stays_uncomputed(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A computed value would be an attribute, which changes the fingerprint."""
    file = tmp_path / "cached_bank.py"
    member = (
        "    @functools.cached_property\n    def limit(self): return os.path.expandvars('$V')\n"
    )
    file.write_text(source_of(("", "self.limit")) + member)
    service, found = import_file(file).Bank(), []
    for value in "12":
        monkeypatch.setenv("V", value)
        found.append(constants_of(service))

    assert differing(*found) == {"Bank.limit"}
    assert vars(service) == {}


def test_the_refusal_names_the_field_with_an_impure_default(tmp_path: Path) -> None:
    with pytest.raises(RefusedError, match="reads a clock: the default of its field at"):
        constants_of(module_of(tmp_path, IMPURE["default that apply uses"]).Bank())


@pytest.mark.parametrize(
    "other",
    [
        "class Other(Exception):\n def limit(self): return V",
        "class Other(__import__('abc').ABC):\n @__import__('abc').abstractmethod\n def limit(self): return V",
    ],
    ids=["exception", "abstract"],
)
def test_a_class_without_a_blank_instance_is_scanned(tmp_path: Path, other: str) -> None:
    definitions = f"    other: 'Other | None' = None\n@dataclass(frozen=True)\n{other}"

    assert "V" in constants_of(module_of(tmp_path, (definitions, "op.other.limit()")).Bank())


def test_the_key_of_a_sharded_service_counts(tmp_path: Path) -> None:
    """With another key, an operation would go to a group that lacks the earlier ones."""
    bank = module_of(tmp_path, ("def key(self, op): return op.name[:V]", "0"))
    bank.Bank.key = bank.key

    assert list(constants_of(bank.Bank(), groups=2)) == ["V"]
    assert constants_of(bank.Bank()) == {}


def test_the_digests_that_directories_store_never_change(tmp_path: Path) -> None:
    definitions = (
        "class Plan(enum.Enum):\n A = 1\n"
        "PLAIN = None, True, -1, 1.5, 'é', b'x', [()], {7}, {'a': 1}, Map().insert(1, 2)\n"
        "OBJECTS = Plan.A, Plan, Op('a'), decimal.Decimal('1.50'), re.compile('a'), min, lambda n: n"
    )

    constants = constants_of(module_of(tmp_path, (definitions, "PLAIN, OBJECTS")).Bank())

    assert constants == {"OBJECTS": "bd00b8b53a316343", "PLAIN": "69e5ec0e6facdcb0"}
    assert constants_of(KeyValueStore()) == constants_of(LockService()) == {}
