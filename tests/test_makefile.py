"""What make would run to install paxiom."""

import os
import shutil
import subprocess

import pytest

from support.helpers.checkout import SOURCE
from support.helpers.tools import missing

pytestmark = pytest.mark.thorough


@pytest.mark.parametrize("setting", ["", "1"])
@pytest.mark.parametrize("target", ["check", "test", "dev"])
def test_everything_is_compiled_if_python_may_not_keep_bytecode(target: str, setting: str) -> None:
    if not shutil.which("make"):
        missing("make is not installed")
    commands = subprocess.check_output(  # noqa: S603 - prints the commands, and runs none
        ["make", "--dry-run", "--always-make", target],  # noqa: S607
        cwd=SOURCE,
        env={"PATH": os.environ["PATH"], "PYTHONDONTWRITEBYTECODE": setting},
        text=True,
    )

    assert ("compileall" in commands) == bool(setting)
