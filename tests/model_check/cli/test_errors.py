"""Errors on the command line are reported in one line."""

import errno
import subprocess
import sys
from pathlib import Path

import pytest

from paxiom.model_check import api
from paxiom.model_check.cli import app as cli
from paxiom.model_check.cli import main as command
from support.helpers.command import COMMAND, Run, refused
from support.helpers.mounts import refuse_new_files

CLUSTER = "paxiom.model_check.explore.engine.on_ray"
WITH_THEIR_OWN = ("check", "simulate", "graph", "explore", "prove", "verify")


@pytest.mark.parametrize(
    ("words", "message"),
    [
        ("chek", "no command 'chek' (did you mean check?); paxiom -h lists them"),
        ("zzz", "no command 'zzz'; paxiom -h lists them"),
        ("--versoin", "no command '--versoin' (did you mean --version?); paxiom -h lists them"),
        ("prove --cross-chek", "unknown option: --cross-chek. Did you mean --cross-check?"),
        ("check paxos --version", "paxos has no option --version"),
        ("prove -z", "unknown option: -z."),
        ("models paxos raft", "unexpected argument 'raft'"),
        ("check paxos --workers", 'command "check" parameter --workers requires an argument.'),
        ("check paxos --workers 0", 'invalid value "0" for --workers. Must be >= 1.'),
        ("check paxos --workers two", 'invalid value for --workers: unable to convert "two" into '),
        (
            "check paxos --detail up",
            'invalid value "up" for --detail. Choose from: "relevant", "all", ',
        ),
        ("check paxos --max-seconds x", 'invalid value for --max-seconds: unable to convert "x"'),
        ("check paxos --max-seconds nan", "--max-seconds must be a number above 0, not nan"),
        ("check paxos --checkpoint-seconds -1", 'invalid value "-1.0" for --checkpoint-seconds.'),
        (
            "check paxos --max-state 3",
            "paxos has no option --max-state (did you mean --max-stat",
        ),
        ("simulate paxos --depht 3", "paxos has no option --depht (did you mean --depth?); it "),
        ("check paxso", "there is no built-in model 'paxso' (did you mean paxos?); the built-in "),
        ("check spec:paxs", "there is no spec 'paxs' (did you mean paxos?); the built-in "),
        ("prove quroum", "there is no spec 'quroum' (did you mean quorum?); the built-in "),
        ("check mine.py:", "'mine.py:' ends with a colon; write mine.py:NAME or just mine.py"),
        ("check mine.py:my-model", "'my-model' is not a Python name; write mine.py:NAME or just"),
        ("check spec:mine.py:", "'mine.py:' ends with a colon; write mine.py:NAME or just mine"),
        ("check paxos --trace .", "cannot write to .: it is a directory"),
        ("check paxos --trace no/a.json", "cannot write to no/a.json: there is no directory no"),
        ("check paxos --trace --json", 'command "check" parameter --trace requires an argument.'),
    ],
)
def test_a_usage_error_names_the_problem_and_the_closest_match(
    paxiom: Run, words: str, message: str
) -> None:
    ran = paxiom(*words.split())

    assert refused(ran).startswith(f"error: {message}")
    assert ran.err.count("\n") == 1


def test_a_distributed_search_needs_ray(paxiom: Run, monkeypatch: pytest.MonkeyPatch) -> None:
    """The error says how to install it."""
    monkeypatch.setitem(sys.modules, "ray", None)
    monkeypatch.delitem(sys.modules, CLUSTER, raising=False)

    assert "pip install ray" in refused(paxiom("check", "paxos", "--ray"))


def test_a_file_without_write_permission_is_rejected(
    paxiom: Run, monkeypatch: pytest.MonkeyPatch
) -> None:
    Path("shut").mkdir()
    refuse_new_files(monkeypatch, Path("shut"), errno.EACCES)

    assert "Permission denied" in refused(paxiom("check", "paxos", "--trace=shut/a"))


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("command", "redirected", "code"),
    [
        ("--version", ">/dev/full", 2),
        ("--version", ">&-", 2),
        ("models", ">/dev/full 2>&-", 2),
        ("check nowhere", "2>/dev/full", 2),
        ("--version", "2>&-", 0),
    ],
)
def test_output_that_cannot_be_written_is_neither_a_verdict_nor_a_bug(
    command: str, redirected: str, code: int
) -> None:
    ran = subprocess.run(  # noqa: S603 - our own command
        ["/bin/sh", "-c", f'"$@" {command} {redirected}', "sh", *COMMAND],
        capture_output=True,
        text=True,
        timeout=120,
        check=False,
    )

    assert ran.returncode == code
    assert "Traceback" not in ran.stderr
    if redirected in {">/dev/full", ">&-"}:
        assert ran.stderr.startswith("error: cannot write to standard output: ")


@pytest.mark.parametrize("size", ["\N{SUPERSCRIPT TWO}", "0", "-1", "wide", "9" * 30])
def test_an_invalid_terminal_size_is_ignored(
    paxiom: Run, monkeypatch: pytest.MonkeyPatch, size: str
) -> None:
    usual = paxiom("models")
    monkeypatch.setenv("COLUMNS", size)
    monkeypatch.setenv("LINES", size)

    assert paxiom("models") == usual


@pytest.mark.parametrize("command", ["", *WITH_THEIR_OWN])
def test_help_lists_the_exit_codes(paxiom: Run, command: str) -> None:
    ran = paxiom(*command.split(), "--help")

    assert ran.code == 0
    assert "Exit codes" in ran.out


def test_verify_offers_no_spec(paxiom: Run) -> None:
    assert "spec:SPEC" not in paxiom("verify", "--help").out


def test_resuming_is_suggested_only_if_the_search_was_saved(
    paxiom: Run, monkeypatch: pytest.MonkeyPatch
) -> None:
    def interrupted(*_: object, **__: object) -> None:
        raise KeyboardInterrupt

    monkeypatch.setattr(api, "search", interrupted)
    new = paxiom("check", "paxos", "--checkpoint", "new")
    Path("old").mkdir()
    Path("old/manifest.json").touch()
    old = paxiom("check", "paxos", "--resume", "old", "--checkpoint", "new")

    assert (new.code, new.err) == (130, "")
    assert "resume it with --resume old" in old.err


class _Interrupts:
    """Simulates Ctrl-C during the import of the commands."""

    @staticmethod
    def find_spec(name: str, *_: object) -> None:
        if name == cli.__name__:
            raise KeyboardInterrupt


def test_an_interrupt_during_start_up_is_not_an_error(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.delitem(sys.modules, cli.__name__)
    monkeypatch.setattr(sys, "meta_path", [_Interrupts, *sys.meta_path])
    with pytest.raises(SystemExit) as exited:
        command.main()

    assert exited.value.code == 130
    assert capsys.readouterr() == ("", "")
