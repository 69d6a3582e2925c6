"""The command ``paxiom check``: output, exit codes, traces, help."""

import json
import os
import subprocess
import sys
from contextlib import suppress
from pathlib import Path
from threading import Thread

import pytest

from paxiom.model_check import api
from paxiom.model_check.explore.reference.explorer import explore
from paxiom.model_check.model.environment import Faults
from paxiom.model_check.protocols.paxos.model import paxos
from paxiom.model_check.targets import load
from support.helpers.command import (
    COMMAND,
    COMPILED_COMMAND,
    ENDLESS,
    SMALL,
    STUBBORN,
    Run,
    refused,
    spawn,
    write,
)

COUNTS = ("states", "transitions", "depth", "actions", "pruned")


def drain(terminal: int, seen: list[bytes]) -> None:
    """Read from a terminal until it is closed."""
    with os.fdopen(terminal, "rb", buffering=0) as opened, suppress(OSError):
        while some := opened.read(4096):
            seen.append(some)


# --- verdicts and exit codes -------------------------------------------------------------------


@pytest.mark.thorough
def test_a_model_that_holds_exits_with_0(paxiom: Run) -> None:
    ran = paxiom("check", *SMALL)

    assert ran.code == 0
    assert ran.out.startswith("HOLDS  paxos")
    assert "\x1b" not in ran.out
    assert ran.err == ""


@pytest.mark.thorough
def test_a_violation_exits_with_1_and_shows_its_trace(paxiom: Run) -> None:
    ran = paxiom("check", write("mine.py", STUBBORN), "--reference")

    assert ran.code == 1
    assert ran.out.startswith("VIOLATED  Stubborn (paxos): agreement, after 18 steps\n")
    assert ran.out.splitlines()[1].strip() == "No two decisions have different values."
    assert "\n18. " in ran.out
    assert "\n19. " not in ran.out


@pytest.mark.parametrize(
    ("limit", "reason"), [("--max-states=50", "50 states"), ("--max-seconds=0.000001", "1e-06 s")]
)
def test_an_incomplete_search_exits_with_3(paxiom: Run, limit: str, reason: str) -> None:
    ran = paxiom("check", *SMALL, limit)

    assert ran.code == 3
    assert ran.out.startswith("INCOMPLETE  paxos: ")
    assert reason in ran.out


@pytest.mark.thorough
@pytest.mark.parametrize("explorer", ["reference", "plain", "engine"])
def test_an_interrupted_search_exits_with_130_and_reports_partial_results(
    tmp_path: Path, explorer: str
) -> None:
    (tmp_path / "endless.py").write_text(ENDLESS)
    words = ["--verbose", "--reference"] if explorer == "reference" else ["--verbose"]
    command = COMPILED_COMMAND if explorer == "engine" else COMMAND
    ran = spawn("check", "endless.py", *words, cwd=tmp_path, command=command)

    assert ran.code == 130
    assert ran.out.startswith("INCOMPLETE  endless: interrupted")
    if explorer != "engine":  # there the repeated call is a second Ctrl-C, which leaves no details
        assert f"explorer {explorer}," in " ".join(ran.out.split())
    assert "Traceback" not in ran.err


@pytest.mark.thorough
def test_progress_is_shown_on_a_terminal_and_erased_afterwards(tmp_path: Path) -> None:
    """Standard error is a terminal, standard output is not: no escape sequence reaches it."""
    ours, theirs = os.openpty()
    seen: list[bytes] = []
    reader = Thread(target=drain, args=(ours, seen))
    reader.start()
    ran = subprocess.run(  # noqa: S603 - our own command
        [*COMMAND, "check", *SMALL],
        cwd=tmp_path,
        env=os.environ | {"TERM": "xterm", "COLUMNS": "100"},
        stdout=subprocess.PIPE,
        stderr=theirs,
        check=False,
    )
    os.close(theirs)
    reader.join()
    shown = b"".join(seen)

    assert ran.returncode == 0
    assert ran.stdout.startswith(b"HOLDS")
    assert b"\x1b" not in ran.stdout
    assert b" states" in shown
    assert shown.count(b"\x1b[?25l") == shown.count(b"\x1b[?25h") == 1  # cursor hidden, shown
    assert shown.rstrip().endswith(b"\x1b[2K")  # the line is erased


@pytest.mark.thorough
def test_a_closed_pipe_is_not_an_error_and_files_are_still_written(tmp_path: Path) -> None:
    (tmp_path / "mine.py").write_text(STUBBORN)
    reading, writing = os.pipe()
    os.close(reading)
    with os.fdopen(writing, "wb") as broken:
        ran = subprocess.run(  # noqa: S603 - our own command
            [*COMMAND, "check", "mine.py", "--reference", "--trace", "run.json", "--html=run.html"],
            cwd=tmp_path,
            stdout=broken,
            stderr=subprocess.PIPE,
            check=False,
        )

    assert ran.stderr == b""
    assert ran.returncode == 141  # as a shell reports SIGPIPE
    assert (tmp_path / "run.json").exists()
    assert (tmp_path / "run.html").exists()


def test_a_bug_in_paxiom_is_not_mistaken_for_a_violation(
    paxiom: Run, monkeypatch: pytest.MonkeyPatch
) -> None:
    def broken(*_: object, **__: object) -> None:
        raise ZeroDivisionError

    monkeypatch.setattr(api, "search", broken)
    ran = paxiom("check", *SMALL)

    assert ran.code == 70
    assert "ZeroDivisionError" in ran.err
    assert "please report" in ran.err


# --- JSON, traces ------------------------------------------------------------------------------


@pytest.mark.thorough
def test_with_json_nothing_else_is_printed_to_standard_output(paxiom: Run) -> None:
    text = STUBBORN + "\nprint('printed while importing')\n"
    ran = paxiom("check", write("mine.py", text), "--reference", "--json")
    result = json.loads(ran.out)

    assert ran.code == 1
    assert "printed while importing" in ran.err
    assert result["verdict"] == "VIOLATED"
    assert len(result["trace"]["steps"]) == 18
    assert result["model"]["nodes"] == ["n1", "n2"]


@pytest.mark.thorough
def test_json_has_the_counts_of_the_search(paxiom: Run) -> None:
    expected = explore(paxos(nodes=2, ballots=2, faults=Faults()))
    result = json.loads(paxiom("check", *SMALL, "--json").out)

    for name in COUNTS:
        assert result["counts"][name] == getattr(expected, name)
    assert result["trace"] is None


@pytest.mark.thorough
def test_a_saved_trace_is_shown_like_the_original(paxiom: Run) -> None:
    """From a file, from standard input, and from the JSON of a result."""
    write("mine.py", STUBBORN)
    checked = paxiom("check", "mine.py", "--reference", "--trace", "trace.json")
    shown = paxiom("show", "trace.json")
    result = paxiom("check", "mine.py", "--reference", "--json").out

    assert shown.code == 0
    assert shown.out.startswith("Shortest counterexample")
    assert shown.out.partition("\n")[2] in checked.out
    assert paxiom("show", "-", stdin=Path("trace.json").read_bytes()).out == shown.out
    assert paxiom("show", "-", stdin=result.encode()).out == shown.out


@pytest.mark.thorough
def test_without_a_counterexample_no_trace_is_written(paxiom: Run) -> None:
    ran = paxiom("check", *SMALL, "--trace", "trace.json")

    assert ran.code == 0
    assert "trace.json was not written" in ran.err
    assert not Path("trace.json").exists()


@pytest.mark.parametrize("place", ["nowhere/trace.json", "."])
def test_an_unwritable_trace_file_is_rejected(paxiom: Run, place: str) -> None:
    assert "cannot write" in refused(paxiom("check", *SMALL, "--trace", place))


@pytest.mark.parametrize(
    ("content", "reason"),
    [
        (b"", "not JSON"),
        (b"{}", "is not a trace"),
        (b'{"format": "paxiom trace", "version": 9}', "9"),
    ],
)
def test_a_file_that_is_not_a_trace_is_rejected(paxiom: Run, content: bytes, reason: str) -> None:
    assert reason in refused(paxiom("show", "-", stdin=content))


def test_a_missing_trace_is_rejected(paxiom: Run) -> None:
    assert "No such file" in refused(paxiom("show", "nowhere.json"))
    assert "directory" in refused(paxiom("show", "."))


def test_control_characters_in_file_names_are_escaped(paxiom: Run) -> None:
    ran = paxiom("show", "\x1b[2J.json")

    assert "\x1b" not in ran.err
    assert "\\x1b[2J.json" in refused(ran)


# --- the same output every time ----------------------------------------------------------------


@pytest.mark.slow
def test_output_does_not_depend_on_the_hash_seed(tmp_path: Path) -> None:
    """Only times vary, not even which of the shortest counterexamples is found."""
    (tmp_path / "mine.py").write_text(STUBBORN)
    results = []
    for seed in ("1", "2"):
        ran = spawn("check", "mine.py", "--json", "--crashes=1", cwd=tmp_path, PYTHONHASHSEED=seed)
        results.append(json.loads(ran.out) | {"seconds": None, "details": None})

    assert results[0]["verdict"] == "VIOLATED"
    assert results[0] == results[1]


# --- help --------------------------------------------------------------------------------------


def test_without_arguments_the_help_is_shown(paxiom: Run) -> None:
    ran = paxiom()

    assert ran.code == 0
    for command in ("check", "models", "trace"):
        assert command in ran.out


def test_the_version_is_printed(paxiom: Run) -> None:
    ran = paxiom("--version")

    assert ran.code == 0
    assert ran.out.split()[0] == "paxiom"


@pytest.mark.parametrize("words", [["models", "paxos"], ["check", "paxos", "--help"]])
def test_a_model_shows_its_options(paxiom: Run, words: list[str]) -> None:
    ran = paxiom(*words)

    assert ran.code == 0
    for option in (
        "--nodes INT = 3",
        "--network once|duplicating|fifo = duplicating",
        "--lossy",
        "--values",
    ):
        assert option in ran.out
    assert "--protocol" not in ran.out


@pytest.mark.thorough
def test_help_leaves_the_mutants_to_the_command_models(paxiom: Run) -> None:
    help_text = paxiom("check", "raft", "--help").out

    assert "`paxiom models raft` lists the mutants." in help_text
    assert "ForgetsVote" not in help_text
    assert 'ForgetsVote: violates "election safety"' in paxiom("models", "raft").out


def test_a_model_shows_its_ranges_if_it_has_any(paxiom: Run) -> None:
    with_ranges, without = paxiom("models", "generals"), paxiom("models", "paxos-dueling")

    assert "Ranges for --sweep --nodes 4, 5, 3" in " ".join(with_ranges.out.split())
    assert without.code == 0
    assert "Ranges" not in without.out


@pytest.mark.parametrize("flag", ["-h", "--help"])
@pytest.mark.parametrize("command", ["graph", "replay", "show", "explore"])
def test_help_needs_neither_model_nor_file(paxiom: Run, command: str, flag: str) -> None:
    ran = paxiom(command, flag)

    assert ran.code == 0
    assert ran.out.startswith(f"Usage: paxiom {command}")


def test_graph_shows_the_options_of_a_model(paxiom: Run) -> None:
    assert "--nodes INT = 3" in paxiom("graph", "paxos", "-h").out


@pytest.mark.parametrize(
    ("word", "wrong"),
    [("--nodes", "--nodes needs a value"), ("--no-lossy=1", "--lossy takes no value")],
)
def test_a_missing_or_needless_value_is_an_error(paxiom: Run, word: str, wrong: str) -> None:
    ran = paxiom("check", "paxos", word)

    assert ran.code == 2
    assert f"{wrong}: --" in ran.err


def test_built_in_models_are_found_by_name() -> None:
    assert load.built_in()["paxos"] is paxos


@pytest.mark.thorough
def test_help_does_not_wait_for_numba(tmp_path: Path) -> None:
    """Nor does any other command that does not use the engine."""
    code = (
        "import sys\n"
        "from paxiom.model_check.cli.main import main\n"
        f"for words in (['--help'], ['models'], {['check', *SMALL]}):\n"
        "    sys.argv[1:] = words\n"
        "    try:\n        main()\n"
        "    except SystemExit:\n        pass\n"
        "print('numba' in sys.modules, file=sys.stderr)\n"
    )
    ran = subprocess.run(  # noqa: S603 - our own command
        [sys.executable, "-P", "-c", code],
        cwd=tmp_path,
        capture_output=True,
        text=True,
        check=False,
    )

    assert ran.stderr == "False\n"


# --- the engine --------------------------------------------------------------------------------


@pytest.mark.thorough
def test_engine_and_reference_explorer_agree(paxiom: Run) -> None:
    results: list[object] = []
    for explorer in (["--reference"], ["--no-reduction", "--no-symmetry", "--workers=1"]):
        ran = paxiom("check", "paxos", "--nodes=2", "--crashes=0", *explorer, "--json")
        result = json.loads(ran.out)
        assert result["counts"]["explorer"] == ("engine" if results else "reference")
        results.append([result["verdict"], *(result["counts"][name] for name in COUNTS)])

    assert results[0] == results[1]


@pytest.mark.thorough
def test_a_search_is_saved_and_resumed(paxiom: Run) -> None:
    command = ("check", "paxos", "--crashes=0")
    whole = json.loads(paxiom(*command, "--no-reduction", "--json").out)
    first = paxiom(*command, "--no-reduction", "--max-states=20k", "--checkpoint", "saved")
    rest = paxiom(*command, "--resume", "saved", "--json")

    assert first.code == 3
    assert "--resume saved" in first.err
    assert rest.code == 0
    for name in ("states", "actions"):
        assert json.loads(rest.out)["counts"][name] == whole["counts"][name]


@pytest.mark.thorough
def test_a_file_that_a_model_leaves_open_is_flushed_at_exit(tmp_path: Path) -> None:
    (tmp_path / "logging_model.py").write_text(
        "from paxiom.protocols import paxos\n"
        "LOG = open('log', 'w')\n"
        "def model():\n"
        "    LOG.write('built')\n"
        "    return paxos(nodes=1)\n"
    )
    spawn("check", "logging_model.py", cwd=tmp_path)

    assert "built" in (tmp_path / "log").read_text()
