"""Give tests a copy of the stored files, so that none can change the originals."""

import shutil
from pathlib import Path

import pytest

from support.helpers.stored import RELEASES, STORED

collect_ignore = ["stored"]  # it has an exported test, which fails on purpose


@pytest.fixture(params=RELEASES)
def release(request: pytest.FixtureRequest, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> str:
    """Work in a copy of the files that a release wrote, and return its version."""
    shutil.copytree(STORED / request.param, tmp_path, dirs_exist_ok=True)
    monkeypatch.chdir(tmp_path)
    return request.param
