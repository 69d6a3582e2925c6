"""docs/cluster/operations.md: who follows it has replaced a dead node, and restored a cluster."""

import re
import shlex
import subprocess
from contextlib import ExitStack
from pathlib import Path

import pytest

from support.cluster.in_process import free_addresses
from support.helpers.checkout import SOURCE
from support.helpers.command import COMMAND, spawn
from support.helpers.documented_output import require_shown

PAGE = (SOURCE / "docs/cluster/operations.md").read_text()
EVENT = re.compile(r"\*\*(n\d) dies\*\*|^ {4}\$ paxiom (.*)\n((?: {4}(?!\$).*\n)*)", re.MULTILINE)


@pytest.mark.slow
def test_the_page_replaces_a_node_and_restores_the_cluster(tmp_path: Path) -> None:
    page = PAGE
    for number, address in enumerate(free_addresses(5), start=1):
        page = page.replace(f"127.0.0.1:700{number}", address)
    running: dict[str, subprocess.Popen[str]] = {}
    with ExitStack() as ended:
        for dead, command, told in EVENT.findall(page):
            words = shlex.split(command)
            if dead:
                running[dead].kill()
                running[dead].wait()
            elif words[:2] == ["cluster", "start"]:
                process = subprocess.Popen(  # noqa: S603 - our own command
                    [*COMMAND, *words], cwd=tmp_path, stderr=subprocess.PIPE, text=True
                )
                running[words[words.index("--name") + 1]] = ended.enter_context(process)
                ended.callback(process.kill)
            else:
                ran = spawn(*words, cwd=tmp_path)
                while "no node responds" in ran.err:  # it has not started yet
                    ran = spawn(*words, cwd=tmp_path)
                require_shown(told, ran.out + ran.err)
