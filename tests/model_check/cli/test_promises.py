"""An output file describes this run, even if that is an error. Only a pass removes a trace."""

import errno
import os
import sys
from pathlib import Path

import pytest

from paxiom.model_check.cli import promises
from paxiom.model_check.cli.app import COMMANDS, SUBCOMMANDS, app
from support.helpers.command import COMMAND, spawn, write
from support.helpers.mounts import failing
from support.oracles.junit_schema import read

COUNTER = """
import os, signal
from paxiom import Bound, Model, TransitionSystem, action, always, eventually, reachable

class Counter(TransitionSystem):
    def initial(self):
        yield 0

    @action
    def count(self, number):
        if number < 3:
            yield number + 1

def model(*, limit: int = 1, goal: int = 0, pending: bool = False, send: str = ""):
    if send:
        os.kill(os.getpid(), signal.Signals[send])

    @always
    def low(number):
        return number <= limit

    @reachable
    def far(number):
        return number >= goal

    if pending:
        ends = eventually(lambda number: number == 3)
        return Model(protocol=Counter(), properties=(ends,), bounds=(Bound("low", (1).__ge__),))
    return Model(protocol=Counter(), properties=(low, far))
"""
VIOLATED = "check", "counter.py"
HOLDS = *VIOLATED, "--limit=3"
TRACES = "--trace", "t.json", "--html=t.html"
GREEN = '<?xml version="1.0"?>\n<testsuites tests="1" failures="0" errors="0"/>'


@pytest.fixture(autouse=True)
def counter(paxiom):  # noqa: ARG001 - it changes the directory first
    write("counter.py", COUNTER)
    write("broken.py", "def model(:\n")
    write("r.xml", GREEN)


def error_in(name="r.xml"):
    """Return the type and the message of the only test case, which must have an error."""
    (case,) = read(Path(name).read_bytes()).iter("testcase")
    (error,) = case
    assert error.tag == "error"
    return error.get("type"), error.get("message")


def contents():
    return {path.name: path.read_bytes() for path in Path().glob("t.*")}


# --- JUnit and GitHub ----------------------------------------------------------------------------


@pytest.mark.parametrize("code", [errno.ENOSPC, errno.EDQUOT])
@pytest.mark.parametrize("words", [VIOLATED, ("check", "broken.py")])
def test_a_full_disk_leaves_no_old_success(paxiom, monkeypatch, words, code):
    monkeypatch.setattr(Path, "replace", failing(code))

    ran = paxiom(*words, "--junit", "r.xml")

    assert ran.code != 0
    assert f"cannot write r.xml: {os.strerror(code)}" in ran.err
    assert Path("r.xml").read_text() == ""


def test_the_lists_of_commands_agree_with_the_parser():
    names = [[name] for group in COMMANDS.values() for name in group if name not in SUBCOMMANDS]
    names += [[name, sub] for name, subs in SUBCOMMANDS.items() for sub in subs]

    def having(flag):
        found = set()
        for words in names:
            options = app.parse_commands(words)[1][-1].assemble_argument_collection()
            if any(flag in option.names for option in options):
                found.add(" ".join(words))
        return found

    assert having("--junit") == having("--github") == having("--html") == set(promises.REPORTING)
    assert having("--out") == set(promises.CONVERTING)


@pytest.mark.parametrize(
    ("words", "message"),
    [
        *(
            (f"{name} broken.py", "invalid syntax")
            for name in ("check", "simulate", "prove", "verify")
        ),
        ("replay missing.json", "cannot read missing.json"),
        ("check counter.py --limt 3", "--limt"),
        ("check counter.py --max-states many", "many"),
        ("check counter.py --trace nowhere/t.json", "no directory"),
        ("chek counter.py", "no command 'chek'"),
        ("cluster simulate", "--junit"),
    ],
)
def test_an_error_replaces_the_report(paxiom, monkeypatch, words, message):
    monkeypatch.setenv("GITHUB_STEP_SUMMARY", "summary.md")

    ran = paxiom(*words.split(), "--junit", "r.xml", "--github")

    kind, text = error_in()
    assert (ran.code, kind) == (2, "ERROR")
    assert message in text
    assert ran.err.count("::error ") == 1
    assert message in Path("summary.md").read_text()


@pytest.mark.parametrize(
    ("error", "code", "kind"),
    [(KeyboardInterrupt, 130, "INTERRUPTED"), (ZeroDivisionError, 70, "FAILURE")],
)
def test_so_does_an_interruption_or_a_crash(paxiom, monkeypatch, error, code, kind):
    def fail(*_, **__):
        assert error_in()[0] == "UNFINISHED"
        raise error

    monkeypatch.setattr("paxiom.model_check.api.check", fail)

    ran = paxiom(*HOLDS, "--junit=r.xml", "--github")

    assert (ran.code, error_in()[0]) == (code, kind)
    assert ran.err.count("::error ") == 1


@pytest.mark.skipif(os.name != "posix", reason="needs signals")
@pytest.mark.thorough
@pytest.mark.parametrize(("name", "kind"), [("SIGKILL", "UNFINISHED"), ("SIGTERM", "INTERRUPTED")])
def test_a_signal_leaves_no_green_report(tmp_path, name, kind):
    ran = spawn(*HOLDS, "--send", name, "--junit", "r.xml", cwd=tmp_path)

    assert ran.code in (-9, 130)
    assert error_in()[0] == kind


@pytest.mark.thorough
def test_a_failure_to_import_the_checker_is_reported(tmp_path):
    command = (*COMMAND[:-1], f"import sys; sys.modules['msgspec'] = None; {COMMAND[-1]}")

    ran = spawn(*HOLDS, "--junit", "r.xml", "--github", cwd=tmp_path, command=command)

    assert ran.code == 70
    assert "msgspec" in error_in()[1]
    assert "::error " in ran.err


def test_a_report_stays_if_printing_it_fails(paxiom, monkeypatch):
    def interrupt(*_, **__):
        raise KeyboardInterrupt

    monkeypatch.setattr("paxiom.model_check.cli.output.show", interrupt)

    assert paxiom(*VIOLATED, "--junit=r.xml").code == 130
    assert read(Path("r.xml").read_bytes()).get("failures") == "1"


@pytest.mark.skipif(sys.platform != "linux", reason="needs /dev/fd")
@pytest.mark.parametrize("words", [HOLDS, ("check", "broken.py")])
def test_a_stream_gets_one_document(paxiom, words):
    with Path("log").open("a") as log:
        paxiom(*words, f"--junit=/dev/fd/{log.fileno()}")

    assert read(Path("log").read_bytes()).get("errors") == ("0" if words is HOLDS else "1")


@pytest.mark.parametrize(
    "words",
    [
        "check --junit counter.py",  # the path is missing
        "check counter.py --junit r.xml --help",
        "check counter.py -- --junit r.xml",
        "check counter.py --junit --trace r.xml",
    ],
)
def test_a_file_that_is_not_meant_for_a_report_is_spared(paxiom, words):
    paxiom(*words.split())

    assert (Path("counter.py").read_text(), Path("r.xml").read_text()) == (COUNTER, GREEN)
    assert not Path("--trace").exists()


def test_an_old_report_is_known_by_its_content(paxiom):
    paxiom(*HOLDS, "--junit=results")
    paxiom("check", "broken.py", "--junit=results")

    assert error_in("results")[0] == "ERROR"


# --- traces --------------------------------------------------------------------------------------


@pytest.mark.parametrize("command", ["check", "simulate"])
def test_a_pass_removes_the_old_trace_and_page(paxiom, command):
    paxiom(*VIOLATED, *TRACES)

    ran = paxiom(command, *HOLDS[1:], *TRACES, *["--walks=5"] * (command == "simulate"))

    assert (ran.code, contents()) == (0, {})
    assert "removed t.json" in ran.err
    assert "removed t.html" in ran.err


@pytest.mark.parametrize(
    ("options", "code"),
    [
        ("--max-states=1", 3),
        ("--pending", 3),
        ("--max-states=1 --property far", 3),
        ("--goal=9", 1),
        ("--baseline=missing.json", 1),
        ("--limt=3", 2),
    ],
)
def test_any_other_run_keeps_them_and_says_so(paxiom, options, code):
    paxiom(*VIOLATED, *TRACES)
    before = contents()

    ran = paxiom(*HOLDS, *options.split(), *TRACES)

    assert (ran.code, len(before), contents()) == (code, 2, before)
    assert "t.json is from an earlier run" in ran.err
    assert "t.html is from an earlier run" in ran.err


def test_an_undecided_run_replaces_another_and_a_counterexample_replaces_any(paxiom):
    for words in ("--pending", "--pending", "--limit=1", "--limit=2"):
        before = {path.stat().st_ino for path in Path().glob("t.*")}

        assert "earlier" not in paxiom(*VIOLATED, words, *TRACES).err
        assert {path.stat().st_ino for path in Path().glob("t.*")} != before


@pytest.mark.parametrize("source", ["t.json", "./link.json", "-"])
def test_the_input_of_a_replay_is_kept(paxiom, source):
    paxiom(*VIOLATED, *TRACES)
    Path("link.json").symlink_to("t.json")
    trace = Path("t.json").read_bytes()

    ran = paxiom("replay", source, *HOLDS[1:], *TRACES, stdin=trace)

    assert (ran.code, contents()) == (0, {"t.json": trace})


def test_a_file_that_paxiom_did_not_save_as_a_trace_is_kept(paxiom):
    write("t.json", paxiom(*VIOLATED, "--json").out)
    write("t.html", "<!doctype html><title>paxiom</title>")
    before = contents()

    ran = paxiom(*HOLDS, *TRACES)

    assert (ran.code, contents()) == (0, before)
    assert ran.err.count("stays as it was") == 2


@pytest.mark.skipif(os.name != "posix", reason="needs a named pipe")
def test_a_pipe_is_neither_read_nor_removed_and_a_link_is_followed(paxiom):
    paxiom(*VIOLATED, "--html=page")
    Path("t.html").symlink_to("page")
    os.mkfifo("t.json")

    assert paxiom(*HOLDS, *TRACES).code == 0
    assert Path("t.json").is_fifo()
    assert Path("t.html").is_symlink()
    assert not Path("page").exists()


def refuse_removing_traces(monkeypatch, number):
    real_unlink = Path.unlink

    def unlink(path, **options):
        (failing(number) if path.stem == "t" else real_unlink)(path, **options)

    monkeypatch.setattr(Path, "unlink", unlink)


@pytest.mark.parametrize("number", [errno.EBUSY, errno.EROFS, errno.EPERM])
def test_a_trace_that_cannot_be_removed_is_emptied(paxiom, monkeypatch, number):
    paxiom(*VIOLATED, *TRACES)
    refuse_removing_traces(monkeypatch, number)

    ran = paxiom(*HOLDS, *TRACES)

    assert (ran.code, contents()) == (0, {"t.json": b"", "t.html": b""})
    assert "emptied t.json" in ran.err
    assert "emptied t.html" in ran.err


def test_a_trace_that_can_be_neither_removed_nor_emptied_fails_the_command(paxiom, monkeypatch):
    paxiom(*VIOLATED, "--trace=t.json")
    refuse_removing_traces(monkeypatch, errno.EIO)
    monkeypatch.setattr(Path, "replace", failing(errno.EIO))

    ran = paxiom(*HOLDS, "--trace=t.json")

    assert ran.code == 2
    assert "cannot remove t.json, which is from an earlier run" in ran.err


# --- other outputs -------------------------------------------------------------------------------


@pytest.mark.parametrize("words", ["broken.py", "counter.py --walks none"])
def test_an_error_says_that_the_exported_runs_are_old(paxiom, words):
    paxiom("simulate", *HOLDS[1:], "--itf=runs", "--walks=2")
    assert Path("runs/run-002.itf.json").exists()

    ran = paxiom("simulate", *words.split(), "--itf", "runs")

    assert (ran.code, len(list(Path("runs").iterdir()))) == (2, 2)
    assert "those in runs are from an earlier command" in ran.err


@pytest.mark.parametrize("words", ["graph broken.py -o old.dot", "show missing.json -oold.dot"])
def test_a_failed_export_names_the_file_that_stays(paxiom, words):
    write("old.dot", "digraph {}")

    ran = paxiom(*words.split())

    assert (ran.code, Path("old.dot").read_text()) == (2, "digraph {}")
    assert "old.dot was not written, and stays as it was" in ran.err


def test_a_baseline_says_that_it_is_not_updated(paxiom):
    ran = paxiom(*VIOLATED, "--baseline=b.json", "--update-baseline")

    assert "b.json is not updated" in " ".join(ran.out.split())
