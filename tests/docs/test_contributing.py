"""CONTRIBUTING.md: its example protocol works with only the files shown."""

import re
from pathlib import Path

import pytest

from paxiom import impl
from paxiom.model_check import protocols
from support.helpers.checkout import SOURCE
from support.helpers.command import Run

FILES = ("impl/ring.py", "protocols/ring/model.py", "protocols/ring/mutants.py")
PYTHON = re.compile(r"^```python\n(.*?)^```$", re.MULTILINE | re.DOTALL)


@pytest.mark.thorough
def test_the_example_protocol_can_be_added(
    paxiom: Run, monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    blocks = PYTHON.findall((SOURCE / "CONTRIBUTING.md").read_text())
    for name, code in zip(FILES, blocks, strict=True):
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(code)
    for package in (impl, protocols):
        folder = str(tmp_path / package.__name__.rpartition(".")[2])
        monkeypatch.setattr(package, "__path__", [*package.__path__, folder])
    monkeypatch.setitem(protocols.MODELS, "ring", "ring.model")

    assert paxiom("check", "ring", "--nodes", "4").code == 0
    ran = paxiom("check", "ring", "--mutant", "ForwardsEveryName")
    assert ran.code == 1
    assert "one leader, after 4 steps" in ran.out
