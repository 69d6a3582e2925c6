"""docs/tutorial/cluster.md: who follows it has a running service at the end."""

import re
import shlex
import subprocess
import sys
from functools import partial
from pathlib import Path

from support.cluster.in_subprocesses import cluster, port_of_three, retry_until_up
from support.helpers.checkout import SOURCE
from support.helpers.command import spawn
from support.helpers.documented_output import require_shown

PAGE = (SOURCE / "docs/tutorial/cluster.md").read_text()
PYTHON = re.compile(r"^```python\n(.*?)^```$", re.MULTILINE | re.DOTALL)
SHOWN = re.compile(r"^ {4}\$ paxiom (.*)\n((?: {4}(?!\$).*\n)*)", re.MULTILINE)
PID = re.compile(r"(?<=process )\d+")


def output_of(program: str, directory: Path, *arguments: str) -> str:
    (directory / "program.py").write_text(program)
    command = [sys.executable, "program.py", *arguments]
    return subprocess.check_output(command, cwd=directory, text=True)  # noqa: S603 - ours


def test_the_page_leads_to_a_running_service(tmp_path: Path) -> None:
    program, model, better, client, embedded, reads, tests = PYTHON.findall(PAGE)
    file = tmp_path / "theatre.py"
    (violated, told), (holds, also_told), (init, advice), (run, addresses), *calls = SHOWN.findall(
        PAGE
    )

    file.write_text(program)
    (tmp_path / "theatre_model.py").write_text(model)
    require_shown(told, spawn(*violated.split(), cwd=tmp_path).out)
    worse = better.splitlines(keepends=True)[1].removeprefix("    ")
    assert worse in program
    file.write_text(f"{program.replace(worse, better)}\n\n{reads}")
    require_shown(also_told, spawn(*holds.split(), cwd=tmp_path).out)

    require_shown(advice, spawn(*init.split(), cwd=tmp_path).err)
    port = port_of_three()
    with cluster(tmp_path, *run.split()[2:], "--port", str(port)) as running:
        assert running.stderr
        for line in addresses.splitlines()[:4]:
            shown = re.sub("700([123])", lambda found: str(port + int(found[1]) - 1), line.strip())
            assert PID.sub("", running.stderr.readline()) == PID.sub("", f"{shown}\n")
        for words, answer in calls:
            call = [*shlex.split(words), "--endpoints", f"127.0.0.1:{port}"]
            require_shown(answer, retry_until_up(partial(spawn, *call, cwd=tmp_path)).out)
        assert output_of(client.replace("7001", str(port)), tmp_path) == "cem\n"
    embedded = embedded.replace("7011", str(port))
    assert output_of(embedded, tmp_path, "init") == "dee\n"
    assert output_of(embedded.replace("dee", "eve"), tmp_path) == "dee\n"
    (tmp_path / "test_theatre.py").write_text(tests)
    tested = subprocess.run(
        [sys.executable, "-m", "pytest", "-q", "test_theatre.py"],
        cwd=tmp_path,
        capture_output=True,
        text=True,
        check=False,
    )
    assert "1 passed" in tested.stdout
