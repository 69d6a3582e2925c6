"""The frozendict of Python 3.15, which is no dict, is treated like that of the package."""

import builtins
import sys
from pathlib import Path
from typing import Any

import frozendict as package
import pytest

from paxiom import ModelError, Verdict, check
from paxiom.impl.runtime.digests import digest, digest_change
from paxiom.impl.runtime.encoding.codec import Codec
from paxiom.model_check.explore.reference import explorer as reference
from paxiom.model_check.serving.digests import Digests
from paxiom.model_check.targets.load import import_file
from support.models.banks import admit

pytestmark = pytest.mark.skipif(sys.version_info < (3, 15), reason="needs Python 3.15")

frozendict: Any = getattr(builtins, "frozendict", None)
MODEL = """
import time
from support.models.from_functions import Scripted, model_of
{definitions}
def choose(state, key):
    return {result}
model = model_of(Scripted(choose, {initial}))
"""


def explore(folder: Path, result: str, definitions: str = "", initial: str = "'idle'") -> Any:
    file = folder / "built_in.py"
    file.write_text(MODEL.format(definitions=definitions, result=result, initial=initial))
    return reference.explore(import_file(file).model)


@pytest.mark.parametrize(
    "result",
    [
        "next(iter(frozendict({('a', 1), ('b', 2)})))",
        "next(iter(frozendict.fromkeys(set('az'))))",
        "next(iter(frozendict[str, int]({('a', 1), ('b', 2)})))",
        "next(iter(Votes({('a', 1), ('b', 2)})))",
        "next(iter(frozendict(a=1, z=2).keys() & set('az')))",
        "str(frozendict(a=frozenset('az')))",
    ],
)
def test_one_that_is_built_from_a_set_has_no_order(tmp_path: Path, result: str) -> None:
    with pytest.raises(ModelError, match="order of a set"):
        explore(tmp_path, result, "class Votes(frozendict): pass")


def test_one_in_a_state_has_no_order(tmp_path: Path) -> None:
    with pytest.raises(ModelError, match="order of a set"):
        explore(tmp_path, "frozendict.fromkeys([*state][:1])", initial="frozendict(a=1, z=2)")
    result = explore(tmp_path, "state | {min(state): 0}", initial="frozendict(a=1, z=2)")
    assert result.verdict is Verdict.HOLDS


@pytest.mark.parametrize(
    ("definitions", "reason"),
    [
        ("TABLE = frozendict(f=lambda: time.time() < 0)", "reads a clock"),
        ("SEEN = []\nTABLE = frozendict(f=lambda: SEEN.append(0) or len(SEEN) < 0)", "keeps state"),
    ],
)
def test_the_scan_looks_into_one(tmp_path: Path, definitions: str, reason: str) -> None:
    with pytest.raises(ModelError, match=reason):
        explore(tmp_path, "TABLE['f']()", definitions)


def test_a_service_may_store_one(tmp_path: Path) -> None:
    file = tmp_path / "theatre.py"
    file.write_text("""
from paxiom import replicated
class Theatre:
    initial = frozendict({9: "b", 8: "a"})
    def apply(self, sold: frozendict[int, str], seat: int): return sold | {seat: "ann"}, None
model = replicated(Theatre(), [1, 2])
""")
    theatre = import_file(file)

    assert check(theatre.model).verdict is Verdict.HOLDS
    assert repr(admit(theatre.Theatre()).admitted.initial) == "frozendict({8: 'a', 9: 'b'})"


def test_the_codec_keeps_its_class_and_its_order() -> None:
    codec = Codec()
    both = frozendict(z=1, a=frozendict(y=(), b=2)), package.frozendict(z=1, a=2)

    codec.check(both)
    assert repr(codec.decoder(Any)(codec.encode(both))) == repr(both)
    assert type(codec.decoder(frozendict[str, int])(codec.encode(both[1]))) is frozendict


def test_its_digests_are_those_of_any_mapping() -> None:
    old, new = frozendict(z=1, a=2), frozendict(a=3, z=1)

    assert digest(old) == digest(package.frozendict(a=2, z=1)) != digest(new)
    assert (digest(old) + digest_change(old, new)) % 2**64 == digest(new)
    assert Digests(set())(old) == Digests(set())({"a": 2, "z": 1}) != Digests(set())(new)
