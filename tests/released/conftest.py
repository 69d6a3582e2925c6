"""Give tests a copy of the stored files, so that none can change the originals."""

import shutil
from pathlib import Path

import pytest

from support.helpers.stored import STORED

collect_ignore = ["stored"]  # it has an exported test, which fails on purpose


@pytest.fixture
def files_of_0_1_0(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Work in a copy of the files that paxiom 0.1.0 wrote."""
    shutil.copytree(STORED / "0.1.0", tmp_path, dirs_exist_ok=True)
    monkeypatch.chdir(tmp_path)
