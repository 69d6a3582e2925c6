"""Install paxiom as users do, and check some models with it: make installs WAYS='poetry conda'.

The versions of the dependencies are not pinned, since their choice is part of the test. Apart
from the ways to install it, there are projects whose own tests or dependencies it must not disturb.
"""

import argparse
import os
import re
import shlex
import shutil
import subprocess
import sys
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import NamedTuple

ROOT = Path(__file__).parents[1]
README = (ROOT / "README.md").read_text(encoding="utf-8")
(VOTE,) = re.findall(r"^```python\n(# vote\.py\n.*?)^```$", README, re.MULTILINE | re.DOTALL)
# The model imports a file of the user's that reads the clock, and does not import paxiom.
IMPURE = "import clock\n" + VOTE.replace('if state == "idle"', "if clock.now()")
CLOCK = "import time\n\ndef now():\n    return time.time()\n"
# The arguments of a check, its exit code, and a part of its output.
CHECKS = (
    ("vote.py", 1, "VIOLATED  Election: one leader, after 8 steps"),
    ("kafka.py", 0, "HOLDS"),
    ("iceberg.py --suite", 0, "HOLDS"),  # only this check sends its model to other processes
    ("impure.py", 2, "time.time"),
)


class Way(NamedTuple):
    """The shell commands that install paxiom in an empty directory, and that then run it."""

    install: str
    paxiom: str


WAYS = {
    "uv-add": Way("uv init --bare --name demo && uv add {wheel}", "uv run paxiom"),
    "uv-tool": Way("UV_TOOL_DIR=tools UV_TOOL_BIN_DIR=bin uv tool install {wheel}", "bin/paxiom"),
    "poetry": Way(
        "{python} -m venv .venv && uvx poetry init -n --name demo --python '>={version}' "
        "&& uvx poetry add {wheel}",
        "uvx poetry run paxiom",
    ),
    "conda": Way(
        "micromamba create -y -p ./env --override-channels -c conda-forge python={version} "
        "'python_abi=*=*_cp{digits}' pip && env/bin/python -m pip install {wheel}",
        "env/bin/paxiom",
    ),
    # The packages lie beside the user's files.
    "pip-target": Way(
        "{python} -m venv env && env/bin/python -m pip install --no-compile --target . {wheel}",
        "env/bin/python -m paxiom",
    ),
}
WITH_PYTEST = "uv venv && uv pip install --python .venv pytest"
PROJECT = """
[project]
name = "myapp"
version = "1"
requires-python = ">=3.14"
dependencies = [{}]

[build-system]
requires = ["hatchling"]
build-backend = "hatchling.build"
"""
TOX = "[testenv]\ndeps =\n    pytest\n    {}\ncommands = pytest {{posargs}}\n"
RULES = """
import time
QUORUM = 2
def has_won(votes): return votes >= QUORUM
def has_expired(): return time.time() < 0
"""
# Its model calls the code of the project, which does not import paxiom.
TESTS_OF_MODELS = """
import pytest
from myapp import rules
from paxiom import Model, ModelError, TransitionSystem, action, always, check

class Votes(TransitionSystem):
    def initial(self):
        yield 0

    @action
    def vote(self, votes):
        if not self.is_over(votes):
            yield votes + 1

    def is_over(self, votes):
        return rules.has_won(votes)

class Expiring(Votes):
    def is_over(self, votes):
        return rules.has_won(votes) or rules.has_expired()

@always
def is_small(votes):
    return votes <= 2

def test_it_has_its_baseline(model_check):
    model_check(Model(protocol=Votes(), properties=(is_small,)), strict=True)

def test_a_clock_is_refused():
    with pytest.raises(ModelError, match="reads a clock"):
        check(Model(protocol=Expiring(), properties=(is_small,)))
"""


def run(command: str, directory: str, python: str, code: int = 0, expected: str = "") -> str:
    """Return the output of a shell command; exit if it has another code or lacks some text."""
    path = f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}"  # with uv
    ran = subprocess.run(  # noqa: S602 - our own commands
        command,
        shell=True,
        cwd=directory,
        env=os.environ | {"PATH": path, "UV_PYTHON": python},
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        encoding="utf-8",
        check=False,
    )
    if ran.returncode != code or expected not in ran.stdout:
        sys.exit(f"{ran.stdout}{command}: expected exit {code}, and {expected!r}")
    return ran.stdout


def try_way(way: Way, wheel: Path, directory: str, python: str) -> None:
    """Install the wheel in an empty directory, and run the checks there."""
    (version,) = re.findall(r" (3\.\d+)", run(f"{shlex.quote(python)} -V", directory, python))
    install = way.install.format(
        wheel=shlex.quote(str(wheel)),
        python=shlex.quote(python),
        version=version,
        digits=version.replace(".", ""),
    )
    run(install, directory, python)
    for example in "kafka.py", "iceberg.py":
        shutil.copy(ROOT / "examples" / "consensus" / example, directory)
    write(directory, {"vote.py": VOTE, "impure.py": IMPURE, "clock.py": CLOCK})
    for model, code, expected in CHECKS:
        command = f"{way.paxiom} check {model} --workers 2"
        if "ran on one core" in (output := run(command, directory, python, code, expected)):
            sys.exit(f"{output}{command}: the workers failed")


def write(directory: str, files: dict[str, str]) -> None:
    """Write files, given by their relative paths."""
    for name, content in files.items():
        path = Path(directory, name)
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(content, encoding="utf-8")


def try_package_called_models(wheel: Path, directory: str, python: str) -> None:
    """Neither a test nor the command gets a script of a dependency in place of that package."""
    test = "def test_it():\n    import models.user\n"
    files = {"__init__.py": "", "user.py": "", "vote.py": VOTE}
    write(f"{directory}/models", files)
    write(directory, {"tests/test_app.py": test})
    run(f"{WITH_PYTEST} {shlex.quote(str(wheel))}", directory, python)
    run("PYTHONPATH=. .venv/bin/pytest", directory, python, 0, "1 passed")
    run(".venv/bin/paxiom check models/vote.py", directory, python, 1, "VIOLATED")
    run(".venv/bin/paxiom prove paxos --infer", directory, python, 2, "pip install python-sat")


def try_new_dependencies(wheel: Path, directory: str, python: str) -> None:
    """A lock file for all platforms can have releases that some platforms lack."""
    required = '"numpy>=2.4", "z3-solver>=4.16"'
    write(directory, {"pyproject.toml": PROJECT.format(required), "src/myapp/__init__.py": ""})
    run(f"uv add --dev {shlex.quote(str(wheel))}", directory, python)
    run("uv run paxiom check paxos", directory, python, 0, "HOLDS")


def try_tox(wheel: Path, directory: str, python: str) -> None:
    """The copy that tox installs gets the verdicts and the baseline of an editable installation."""
    files = {
        "pyproject.toml": PROJECT.format(""),
        "tox.ini": TOX.format(wheel),
        "src/myapp/__init__.py": "",
        "src/myapp/rules.py": RULES,
        "tests/test_models.py": TESTS_OF_MODELS,
    }
    write(directory, files)
    run(f"{WITH_PYTEST} {shlex.quote(str(wheel))} -e .", directory, python)
    baseline = "--paxiom-baseline counts.json"
    run(f".venv/bin/pytest {baseline} --paxiom-update-baseline", directory, python, 0, "2 passed")
    run("grep QUORUM counts.json", directory, python)
    run(f"uvx tox -- {baseline}", directory, python, 0, "2 passed")


PROJECTS = {"models": try_package_called_models, "numpy": try_new_dependencies, "tox": try_tox}


def main() -> None:
    """Try each of the given ways and projects."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("wheel", type=Path)
    parser.add_argument("python")
    parser.add_argument("ways", nargs="+", choices=[*WAYS, *PROJECTS])
    args = parser.parse_args()
    python = Path(shutil.which(args.python) or args.python).absolute()
    for name in args.ways:
        with TemporaryDirectory() as directory:
            if name in WAYS:
                try_way(WAYS[name], args.wheel.absolute(), directory, str(python))
            else:
                PROJECTS[name](args.wheel.absolute(), directory, str(python))
        print(f"as expected: {name} on {args.python}", flush=True)


if __name__ == "__main__":
    main()
