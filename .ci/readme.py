"""Run the README's examples with the installed paxiom, and compare their results with the README.

It also runs test_vote.py, from the tutorial on pytest.

It needs only paxiom and pytest, and runs on every platform: python .ci/readme.py
"""

import re
import subprocess
import sys
from pathlib import Path
from tempfile import TemporaryDirectory
from textwrap import dedent

ROOT = Path(__file__).parents[1]
README = (ROOT / "README.md").read_text(encoding="utf-8")
TUTORIAL = (ROOT / "docs/tutorial/pytest.md").read_text(encoding="utf-8")
FILES = re.findall(
    r"^```python\n(# (\w*vote\.py)\n.*?)^```$", README + TUTORIAL, re.MULTILINE | re.DOTALL
)
((COMMAND, SHOWN),) = re.findall(r"^    \$ (paxiom .*)\n((?:    .*\n|\n)+)", README, re.MULTILINE)
# A command, its exit code, and a part of its output, in which a line "..." stands for any lines.
EXAMPLES = (
    (COMMAND, 1, dedent(SHOWN).strip()),
    ("pytest test_vote.py::test_election", 1, "VIOLATED"),
    ("pytest test_vote.py -k TestElection", 1, 'violates "one leader"'),
    (
        "paxiom check paxos --ballots 3 --crashes 0 --network duplicating",
        0,
        "HOLDS",
    ),  # make check, which needs the engine
    ("paxiom prove paxos", 0, "PROVED"),
)

with TemporaryDirectory() as directory:
    for source, name in FILES:
        Path(directory, name).write_text(source, encoding="utf-8")
    for command, code, expected in EXAMPLES:
        ran = subprocess.run(  # noqa: S603 - our own commands
            [sys.executable, "-X", "utf8", "-m", *command.split()],
            cwd=directory,
            capture_output=True,
            encoding="utf-8",
            check=False,
        )
        pattern = ".*".join(re.escape(part) for part in expected.split("\n..."))
        if ran.returncode != code or not re.search(pattern, ran.stdout, re.DOTALL):
            sys.exit(f"{ran.stdout}{ran.stderr}{command}: expected exit {code}, and:\n{expected}")
        print(f"as expected: {command}")
