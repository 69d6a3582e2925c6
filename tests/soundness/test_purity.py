"""Impure models are rejected every time; memoization and logging are not.

Most of the impure ones would give the same result if they were merely called twice.
"""

import operator
import os
import subprocess
import sys
from collections.abc import Iterator
from concurrent.futures import Executor
from functools import partial
from operator import methodcaller
from pathlib import Path
from textwrap import indent
from types import MethodType

import pytest
from loky import ProcessPoolExecutor

from paxiom import Model, Subject, Verdict, step
from paxiom.model_check.base.errors import ModelError
from paxiom.model_check.explore.plan import Options
from paxiom.model_check.explore.reference import explorer as reference
from paxiom.model_check.explore.walks.simulate import simulate
from paxiom.model_check.explore.workers.loading import NotSentError, Parcel
from paxiom.model_check.model.selection import Selection
from paxiom.model_check.suites.trials import Configuration, Runner, Trial, TrialOutcome, run_pickled
from paxiom.model_check.targets.load import import_file
from support.helpers.command import Run
from support.helpers.explorers import Explore
from support.helpers.random_behaviours import machine_of, run_machine
from support.models.from_functions import Scripted, default_explorers, invariant, model_of

TEMPLATE = """
import datetime, functools, itertools, logging, os, random, secrets, time, uuid
from dataclasses import dataclass, field
import numpy as np
from frozendict import frozendict
from paxiom import Step
from support.models.from_functions import Scripted, invariant, model_of
{definitions}

def choose(key):
{body}

in_handler = model_of(Scripted(lambda state, timer: (choose(timer), timer)))
in_property = model_of(
    Scripted(lambda state, timer: timer), invariant(lambda state: choose(state) != "a")
)
"""

Source = tuple[str, str]  # module-level definitions, and the body of choose()

RANDOM: dict[str, Source] = {
    "rare": ("", "return random.random() < 1e-12"),
    "alias": ("from random import randrange as roll", "return roll(10**12) == 0"),
    "local import": ("", "from os import urandom\nreturn urandom(8) == b''"),
    "shared generator": ("RNG = random.Random(1)", "return RNG.random() < 0"),
    "unseeded generator": ("", "return random.Random().random() < 0"),
    "seed None": ("SEED = None", "return random.Random(SEED).random() < 0"),
    "secrets": ("", "return secrets.randbelow(9) < 0"),
    "uuid": ("", "return uuid.uuid4().int == 0"),
    "numpy": ("", "return bool(np.random.rand() < 0)"),
    "numpy generator": ("", "return bool(np.random.default_rng().random() < 0)"),
    "memoized": ("@functools.cache\ndef draw(key): return os.urandom(1)", "return draw(key)"),
    "hidden from the scan": ("", "return eval('random.random()') < 0"),
}
CLOCK: dict[str, Source] = {
    "time": ("", "return time.time() < 0"),
    "datetime": ("", "return datetime.datetime.now().year"),
    "default argument": ("def late(now=time.monotonic): return now() < 0", "return late()"),
    "method named like a logger": (
        "class Out(list):\n def error(self): self.append(1)",
        "out = Out()\nif time.time() < 0:\n out.error()\nreturn len(out)",
    ),
    "written to a buffer": (
        "import io",
        "out = io.StringIO()\nout.write(str(time.time() < 0))\nreturn out.getvalue()",
    ),
    "unused result": ("def f(out): out += [time.time() < 0]", "o = []\n_ = f(o)\nreturn o[0]"),
    "decorated override": (
        (
            "class A:\n def f(self): return time.time() < 0\n"
            "class B(A):\n @(lambda f: lambda self: f(self))\n def f(self): return super().f()"
        ),
        "return B().f()",
    ),
    "super with arguments": (
        (
            "class A:\n def f(self): return time.time() < 0\n"
            "class B(A):\n def f(self): return super(B, self).f()"
        ),
        "return B().f()",
    ),
    "module as a value": ("", "clock = time\nreturn clock.perf_counter() < 0"),
    "property": (
        "class Lease:\n @property\n def over(self): return time.time() < 0",
        "return Lease().over",
    ),
    "default factory": (
        "@dataclass\nclass Stamp:\n at: float = field(default_factory=time.time)",
        "return Stamp().at < 0",
    ),
    "class that is tested and constructed": (
        "@dataclass\nclass Stamp:\n at: float = field(default_factory=time.time)",
        "return isinstance(key, Stamp) or Stamp().at < 0",
    ),
    "method of a class that is tested": (
        "class Lease:\n def over(self): return time.time() < 0",
        "match key:\n case Lease(): return key.over()",
    ),
    "validation of a class that is tested": (
        "@dataclass\nclass Stamp:\n def __post_init__(self): assert time.time()",
        "return isinstance(key, (int, Stamp))",
    ),
    "dispatch by name": (
        "class On:\n def on_a(self): return time.time() < 0",
        "return getattr(On(), f'on_{key}', bool)()",
    ),
}
STATE: dict[str, Source] = {
    "distant threshold": ("N = 0", "global N\nN += 1\nreturn N > 10**9"),
    "first caller wins": ("WON = None", "global WON\nWON = WON or key\nreturn WON"),
    "not quite a memo": ("VOTES = {}", "return VOTES.setdefault('term', key)"),
    "class variable": ("class C: n = 0", "C.n += 1\nreturn C.n > 10**9"),
    "private class variable": ("class C: _s = set()", "C()._s.add(key)\nreturn min(C._s)"),
    "alias": ("SEEN = {'all': []}", "seen = SEEN['all']\nseen.append(key)\nreturn len(seen) < 0"),
    "default argument": ("def f(k, seen=set()): seen.add(k); return min(seen)", "return f(key)"),
    "function attribute": ("", "choose.n = getattr(choose, 'n', 0) + 1\nreturn choose.n < 0"),
    "closure": (
        "def make():\n n = 0\n def f():\n  nonlocal n; n += 1; return n\n return f\nf = make()",
        "return f() < 0",
    ),
    "iterator": ("IDS = itertools.count()", "return next(IDS) < 0"),
}
ORDER: dict[str, Source] = {
    "literal": ("", "return next(iter({'a', 'z'}))"),
    "one of many": ("", "return list(set('abcdefghij'))[0] == 'a' and 'a'"),
    "constant": ("PEERS = frozenset('az')", "for peer in PEERS:\n return peer"),
    "pop": ("", "return {each for each in 'az'}.pop()"),
    "unbound pop": ("", "return set.pop(set('az'))"),
    "unbound join": ("", "return str.join('', set('az'))[0]"),
    "mapped pop": ("", "return next(map(set.pop, [set('az')]))"),
    "special method": ("", "return next(set('az').__iter__())"),
    "unbound special method": ("", "return next(frozenset.__iter__(frozenset('az')))"),
    "tie": ("", "return max(set('az'), key=len)"),
    "unpacking": ("", "first, *_ = set('ayz') - {'y'}\nreturn first"),
    "exception": ("", "return {'a': 1}[[*set('az')][0]]"),
    "partial order": ("", "return min(sorted({frozenset('a'), frozenset('z')})[0])"),
    "nested": ("", "return next(itertools.chain.from_iterable([set('az')]))"),
    "library": ("import statistics", "return statistics.mode(set('az'))"),
    "text": ("", "return f'{set(\"az\")}'[2]"),
    "generic function": ("f = functools.singledispatch(lambda _: [*set('az')][0])", "return f(1)"),
    "callable object": ("class F:\n def __call__(self): return [*set('az')][0]", "return F()()"),
    "keys of a frozendict": ("", "return next(iter(frozendict.fromkeys(set('az'))))"),
    "unpacking in a loop": ("", "for first, _ in [frozenset('az')]:\n return first"),
    "nested unpacking": ("", "_, (first, _) = 0, set('az')\nreturn first"),
    "text of a nested set": ("", "return str([set('az')])[3]"),
    "text by an operator": ("", "return ('%s' % (set('az'),))[2]"),
    "counter": (
        "import collections",
        "c = collections.Counter()\nc.update(set('az'))\nreturn [*c][0]",
    ),
    "subclass of tuple": ("class Row(tuple): pass", "return Row(set('az'))[0]"),
    "sum": ("", "return sum({('a',), ('z',)}, ())[0]"),
    "sort key": ("def rank(it): return [*set('az')].index(it)", "return min('az', key=rank)"),
    "hash": ("", "return 'abc'[hash(key) % 3]"),
    "memoized": ("@functools.cache\ndef f(): return ''.join(set('az'))[0]", "return f()"),
    "property and super": (
        (
            "class A:\n def f(self): return self.__g()\n def __g(self): return tuple(set('az'))\n"
            "class B(A):\n @property\n def first(self): return super().f()[0]"
        ),
        "return B().first",
    ),
}
PURE: dict[str, Source] = {
    "functools.cache": ("f = functools.cache(lambda key: key * 2)", "return f(key)"),
    "cached class": (
        "@functools.cache\ndef kind(name):\n  return dataclass(frozen=True)(type(name, (), {}))",
        "return kind('Ping')()",
    ),
    "memo": ("M = {}", "if key not in M:\n M[key] = key * 2\nreturn M[key]"),
    "lazy constant": ("T = None", "global T\nT = T or {'a': 1}\nreturn T.get(key)"),
    "logging": ("log = logging.getLogger('x')", "log.debug('%s', time.time())\nprint(key)"),
    "timing": ("", "began = time.monotonic()\nlogging.debug(time.monotonic() - began)"),
    "local logger": ("", "log = logging.getLogger('x')\nlog.debug(time.time())"),
    "log file": ("", "with open(os.devnull, 'w') as f:\n f.write(str(time.time()))\n f.flush()"),
    "call log": ("CALLS = []", "CALLS.append((time.time(), key))"),
    "progress": ("N = 0", "global N\nN += 1\nif N % 99 == 0:\n print(N)"),
    "statistics": ("S = {}", "S[key] = S.get(key, 0) + 1"),
    "seeded generator": ("", "return random.Random(key).random()"),
    "mock": ("from unittest.mock import Mock\nMETRICS = Mock()", "METRICS.count(key)"),
    "log helper": ("def trace(*what): print(*what)", "trace(time.time())"),
    "injected clock": (
        (
            "@dataclass\nclass C:\n now: object = time.time\n"
            " seen: list = field(default_factory=list)\n"
            " def jitter(self): return random.random()\nc = C(int)"
        ),
        "c.seen.append(key)\nreturn c.now()",
    ),
    "simulated clock": (
        "@dataclass\nclass S:\n now: object",
        "return S(datetime.datetime(2020, 1, 1)).now.year",
    ),
    "default of a class that is only tested": (
        "@dataclass\nclass Stamp:\n at: float = field(default_factory=time.time)",
        "match key:\n case Stamp(at): return at\nreturn isinstance(key, (int, bytes | Stamp))",
    ),
    "duration": ("", "return datetime.timedelta(seconds=1).seconds"),
    "unused method": ("class C:\n n = 1\n def jitter(self): return random.random()", "return C.n"),
    "stubbed clock": (
        "class A:\n def now(self): return time.time()\nclass B(A):\n def now(self): return 0",
        "return B().now()",
    ),
    "sets in any order": ("", "s = set('xyz')\nreturn min(s), *sorted(s), {key}.pop(), len([*s])"),
    "unbound methods": ("", "return str.upper(key), set.pop({key}), tuple.__len__((key,))"),
    "sets in a frozendict": (
        "S = frozenset('az')",
        "return frozendict().set(key, S).setdefault(S, S), frozendict.fromkeys(S, S)",
    ),
    "hash of numbers": ("", "return hash((1, 2)) % 3"),
}
IMPURE = [
    pytest.param(source, reason, id=f"{reason}: {name}")
    for reason, sources in {
        "draws random numbers": RANDOM,
        "reads a clock": CLOCK,
        "keeps state": STATE,
        "order of a set": ORDER,
    }.items()
    for name, source in sources.items()
]
PLACES = pytest.mark.parametrize("place", ["in_handler", "in_property"])


def text(source: Source) -> str:
    return TEMPLATE.format(definitions=source[0], body=indent(source[1], "    "))


def load(directory: Path, source: Source, place: str = "in_handler") -> Model:
    file = directory / "impure.py"
    file.write_text(text(source))
    model: Model = getattr(import_file(file), place)
    return model


@PLACES
@pytest.mark.parametrize(("source", "reason"), IMPURE)
def test_an_impure_model_is_rejected_every_time(
    tmp_path: Path, source: Source, reason: str, place: str
) -> None:
    model = load(tmp_path, source, place)
    for _ in range(2):
        with pytest.raises(ModelError, match=reason):
            reference.explore(model)


@PLACES
@pytest.mark.parametrize("source", PURE.values(), ids=PURE)
def test_a_pure_model_is_accepted(tmp_path: Path, source: Source, place: str) -> None:
    assert reference.explore(load(tmp_path, source, place)).verdict is Verdict.HOLDS


@pytest.fixture(scope="module")
def worker() -> Iterator[Executor]:
    with ProcessPoolExecutor(1) as pool:
        yield pool


@pytest.mark.thorough
@PLACES
@pytest.mark.parametrize(
    ("source", "expected"), [*IMPURE, *(pytest.param(PURE[x], "HOLDS", id=x) for x in PURE)]
)
def test_a_worker_accepts_and_rejects_the_same_models(
    worker: Executor, tmp_path: Path, source: Source, expected: str, place: str
) -> None:
    model = load(tmp_path, source, place)

    def function() -> Model:
        return model

    runner = Runner([Configuration(function, {}, Selection())], operator.call)
    unpicklable = [RANDOM["hidden from the scan"], ORDER["generic function"], STATE["iterator"]]
    if source in unpicklable:
        with pytest.raises(NotSentError):  # a sweep then runs its trials itself
            Parcel.of(runner)
        return
    parcel = Parcel.of(runner)
    (tmp_path / "impure.py").unlink()  # as on another machine

    reply = worker.submit(run_pickled, parcel, Trial(0, Options(reference=True))).result()

    assert expected in (
        reply.result.verdict.name if isinstance(reply, TrialOutcome) else str(reply)
    )


@pytest.mark.parametrize("source", [RANDOM["rare"], STATE["not quite a memo"]])
def test_the_error_names_the_function(paxiom: Run, source: Source) -> None:
    Path("mine.py").write_text(text(source))
    ran = paxiom("check", "mine.py:in_handler")

    assert ran.code == 2
    assert "choose (mine.py, line 10)" in ran.err


@pytest.mark.thorough
def test_random_testing_rejects_impure_models(tmp_path: Path) -> None:
    model = load(tmp_path, STATE["distant threshold"])
    with pytest.raises(ModelError, match="keeps state"):
        simulate(model, walks=2, depth=2)
    with pytest.raises(ModelError, match="keeps state"):
        run_machine(machine_of(model, max_steps=2))


@pytest.mark.parametrize("source", [RANDOM["rare"], CLOCK["datetime"], STATE["class variable"]])
def test_code_without_source_is_scanned(source: Source) -> None:
    namespace: dict[str, Model] = {}
    exec(f"__name__ = 'console'\n{text(source)}", namespace)  # noqa: S102 - as in a console
    with pytest.raises(ModelError, match=r"^choose "):
        reference.explore(namespace["in_handler"])


def test_source_that_changed_after_the_import_causes_no_rejection(tmp_path: Path) -> None:
    model = load(tmp_path, ("", "return 1"))
    (tmp_path / "impure.py").write_text(text(("", "return 22")))

    assert reference.explore(model)


@pytest.mark.thorough
@pytest.mark.parametrize("seed", ["1", "2"])
def test_rejection_does_not_depend_on_the_hash_seed(tmp_path: Path, seed: str) -> None:
    script = tmp_path / "script.py"
    search = f"from {reference.__name__} import explore\nexplore(in_property)"
    script.write_text(text(ORDER["one of many"]) + search)
    variables = os.environ | {"PYTHONHASHSEED": seed, "PYTHONPATH": os.pathsep.join(sys.path)}
    done = subprocess.run([sys.executable, script], env=variables, capture_output=True, check=False)  # noqa: S603

    assert b"order of a set" in done.stderr


def test_a_variable_shared_by_a_handler_and_a_property_is_no_memo() -> None:
    fired = dict[str, bool]()
    protocol = Scripted(lambda _, timer: fired.setdefault(timer, True))
    with pytest.raises(ModelError, match="keeps state outside the nodes: fired"):
        reference.explore(model_of(protocol, invariant(lambda _: fired != {"b": True})))


def forgets_to_return(state: str) -> None:
    state.upper()


@default_explorers
def test_an_observe_that_returns_nothing_is_rejected(explore: Explore) -> None:
    protocol = Scripted(lambda *_: "bad")
    for model in (
        model_of(protocol, observe=forgets_to_return),
        model_of(protocol, invariant(lambda seen: seen is not None), observe=forgets_to_return),
        model_of(protocol, observe=lambda state: getattr(state, "misspelt", None)),
        model_of(protocol, observe=partial(forgets_to_return)),
        model_of(protocol, observe=MethodType(lambda *_: None, protocol)),
        model_of(protocol, observe=methodcaller("__init__")),
    ):
        with pytest.raises(ModelError, match="returns None for every state"):
            explore(model)


@default_explorers
def test_an_observe_that_is_never_called_is_accepted(explore: Explore) -> None:
    @step(Subject.NODE)
    def unchanged(before: str, after: str) -> bool:
        """No step changes the state."""
        return before == after

    without_steps = Scripted(lambda *_: "changed", choices=())

    assert explore(model_of(without_steps, unchanged)).verdict is Verdict.HOLDS


@pytest.mark.parametrize(
    "body",
    [
        "from . import clock\nreturn clock.now() < 0",
        "from .clock import now\nreturn now() < 0",
        "from ..design.clock import now as later\nreturn later() < 0",
    ],
)
def test_a_relative_import_inside_a_function_is_followed(tmp_path: Path, body: str) -> None:
    package = tmp_path / "project" / "design"
    package.mkdir(parents=True)
    (package.parent / "__init__.py").touch()
    (package / "__init__.py").touch()
    (package / "clock.py").write_text("import time\ndef now(): return time.time()\n")
    (package / "model.py").write_text(TEMPLATE.format(definitions="", body=indent(body, " ")))

    with pytest.raises(ModelError, match="reads a clock"):
        simulate(import_file(package / "model.py").in_handler)
