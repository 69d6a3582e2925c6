"""Install paxiom as users do, and check some models with it: make installs WAYS='poetry conda'.

The versions of the dependencies are not pinned, since their choice is part of the test.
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


def try_way(name: str, wheel: Path, python: str) -> None:
    """Install the wheel in a new directory, and run the checks there."""
    way = WAYS[name]
    with TemporaryDirectory() as directory:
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
        for file, source in ("vote.py", VOTE), ("impure.py", IMPURE), ("clock.py", CLOCK):
            Path(directory, file).write_text(source, encoding="utf-8")
        for model, code, expected in CHECKS:
            command = f"{way.paxiom} check {model} --workers 2"
            if "ran on one core" in (output := run(command, directory, python, code, expected)):
                sys.exit(f"{output}{command}: the workers failed")
    print(f"as expected: {name} on Python {version}", flush=True)


def main() -> None:
    """Try each of the given ways."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("wheel", type=Path)
    parser.add_argument("python")
    parser.add_argument("ways", nargs="+", choices=WAYS)
    args = parser.parse_args()
    python = Path(shutil.which(args.python) or args.python).absolute()
    for name in args.ways:
        try_way(name, args.wheel.absolute(), str(python))


if __name__ == "__main__":
    main()
