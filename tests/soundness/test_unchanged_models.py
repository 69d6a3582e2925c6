"""Checkpoints and baselines notice an edit, and do not take another hash seed for one."""

import sys
from pathlib import Path
from runpy import run_path

import pytest

from paxiom import ModelError, Verdict, check
from support.helpers.command import spawn

SYSTEM = """
from dataclasses import dataclass
from functools import cached_property
from itertools import combinations
from paxiom import Model, TransitionSystem, action

NAMES = frozenset("abcd")
{constants}

@dataclass(frozen=True)
class Counter(TransitionSystem):
    @cached_property
    def limit(self):
        return {limit}

    def initial(self):
        yield 0

    @action
    def count(self, state):
        if state < self.limit:
            yield state + 1

model = Model(protocol=Counter(), properties=(), accept=("no property",))
"""
SETTINGS = "class Settings: pass\nsettings = Settings()\nsettings.limit = 30"


@pytest.mark.parametrize(
    ("constants", "limit"),
    [("", "30"), ("limit = 30", "limit"), (SETTINGS, "settings.limit")],
    ids=["its code", "a global of its name", "an attribute of its name"],
)
def test_an_edit_behind_a_cached_property_is_noticed(
    tmp_path: Path, constants: str, limit: str
) -> None:
    file = tmp_path / "system.py"
    file.write_text(SYSTEM.format(constants=constants, limit=limit))
    model = run_path(str(file))["model"]
    saved = tmp_path / "saved"
    assert check(model, checkpoint=saved, max_states=5).stopped
    assert check(model, resume=saved).verdict is Verdict.HOLDS  # the value is now cached

    file.write_text(file.read_text().replace("30", "400"))
    with pytest.raises(ModelError, match=r"other code.*PYTHONHASHSEED"):
        check(run_path(str(file))["model"], resume=saved)


QUORUMS = "[frozenset(each) for each in combinations(NAMES, 2)]"


def write_ordered(directory: Path, value: str) -> None:
    text = SYSTEM.format(constants=f"ORDERED = {value}", limit="5 * len(ORDERED)")
    (directory / "system.py").write_text(text)


@pytest.mark.thorough
@pytest.mark.skipif(sys.platform == "win32", reason="the command cannot restart itself")
def test_a_search_resumes_under_another_hash_seed(tmp_path: Path) -> None:
    write_ordered(tmp_path, f"{QUORUMS}, tuple(NAMES), dict.fromkeys(NAMES)")
    save = "check", "system.py", "--checkpoint=saved", "--max-states", "5"
    assert spawn(*save, cwd=tmp_path, PYTHONHASHSEED="1").code == 3
    resume = "check", "system.py", "--resume", "saved"
    assert spawn(*resume, cwd=tmp_path, PYTHONHASHSEED="3").code == 0


@pytest.mark.thorough
@pytest.mark.parametrize(("value", "code"), [(QUORUMS, 0), ("[*NAMES]", 1), ("[*NAMES] * 20", 1)])
def test_a_baseline_ignores_the_hash_seed_or_names_it(
    tmp_path: Path, value: str, code: int
) -> None:
    write_ordered(tmp_path, value)
    command = "check", "system.py", "--baseline", "counts.json"
    assert spawn(*command, "--update-baseline", cwd=tmp_path, PYTHONHASHSEED="1").code == 0
    ran = spawn(*command, cwd=tmp_path, PYTHONHASHSEED="3")
    assert ran.code == code
    assert ("PYTHONHASHSEED" in ran.out) == bool(code)
