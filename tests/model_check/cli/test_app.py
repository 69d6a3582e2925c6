"""The command tree: its help screens, and which commands work without POSIX-only modules."""

import re
import subprocess
import sys
from pathlib import Path

import pytest

from paxiom.model_check.cli.app import COMMANDS, SUBCOMMANDS
from paxiom.model_check.protocols import MODELS
from support.helpers.command import COMMAND, SMALL, Run, refused

NESTED = [f"{parent} {name}" for parent, names in SUBCOMMANDS.items() for name in names]
TOP_LEVEL = [name for names in COMMANDS.values() for name in names]
POSIX_ONLY = [each for each in NESTED if each.startswith("cluster")]
# psutil comes first: its Linux backend imports resource, which its Windows backend does not.
WITHOUT_POSIX = "import psutil, sys; sys.modules.update(fcntl=None, resource=None); "


def headings(screen: str) -> list[str]:
    """Return the titles of the panels of a help screen."""
    return re.findall(r"(?m)^\W+ (\w+) [─-]{9}", screen)


def test_ten_commands_are_listed_under_four_headings(paxiom: Run) -> None:
    screen = paxiom("--help").out

    assert headings(screen) == ["Check", "Prove", "Debug", "Run", "Options"]
    assert re.findall(r"(?m)^\W (\w+)  ", screen) == TOP_LEVEL
    assert " ".join(sorted(TOP_LEVEL)) == (
        "check cluster explore graph models prove replay show simulate verify"
    )


def test_the_options_of_check_are_grouped(paxiom: Run) -> None:
    groups = ["Arguments", "Search", "Limits", "Reductions", "Checkpoints", "Output", "CI"]

    assert headings(paxiom("check", "--help").out) == groups


@pytest.mark.thorough
@pytest.mark.parametrize("command", [*TOP_LEVEL, *NESTED])
def test_every_command_has_a_help_screen(paxiom: Run, command: str) -> None:
    ran = paxiom(*command.split(), "--help")

    assert ran.code == 0
    assert ran.out.startswith(f"Usage: paxiom {command} ")


@pytest.mark.parametrize(
    ("args", "message"),
    [
        ("status", "no command 'status' (did you mean cluster status?); paxiom -h lists them"),
        ("cluster cal", "no command 'cal' (did you mean call?); paxiom cluster -h lists them"),
        ("simulate paxos --htlm x", "paxos has no option --htlm (did you mean --html?)"),
        ("models paxso", "there is no built-in model 'paxso' (did you mean paxos?)"),
    ],
)
def test_a_usage_error_suggests_a_remedy(paxiom: Run, args: str, message: str) -> None:
    assert refused(paxiom(*args.split())).startswith(f"error: {message}")


def test_the_list_of_models_fits_one_screen(paxiom: Run) -> None:
    screen = paxiom("models").out

    assert len(screen.splitlines()) < 24
    assert set(MODELS) <= set(screen.replace(",", " ").split())


@pytest.mark.parametrize("command", POSIX_ONLY)
def test_cluster_commands_report_that_they_need_posix(
    paxiom: Run, monkeypatch: pytest.MonkeyPatch, command: str
) -> None:
    monkeypatch.setitem(sys.modules, "fcntl", None)

    assert "POSIX only" in refused(paxiom(*command.split()))


@pytest.mark.thorough
def test_all_other_commands_work_without_posix_modules(tmp_path: Path) -> None:
    """Each is imported, and one search records a baseline, in a process that blocks them."""
    portable = [each for each in (*TOP_LEVEL, *NESTED) if each not in POSIX_ONLY]
    commands = [[*each.split(), "--help"] for each in portable]
    commands.append(["check", *SMALL, "--baseline", "counts.json", "--update-baseline"])
    script = f"from paxiom.model_check.cli.app import run; sys.exit(max(map(run, {commands})))"

    ran = subprocess.run(  # noqa: S603 - our own code
        [*COMMAND[:-1], WITHOUT_POSIX + script],
        cwd=tmp_path,
        capture_output=True,
        text=True,
        check=False,
    )

    assert ran.returncode == 0, ran.stderr
    assert (tmp_path / "counts.json").exists()
