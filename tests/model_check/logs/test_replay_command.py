"""``paxiom replay LOG... MODEL --logged FUNCTION``."""

import json
from pathlib import Path
from runpy import run_path

import pytest
from inline_snapshot import snapshot

from paxiom.model_check.traces.files import load
from paxiom.model_check.traces.format import TraceDocument
from paxiom.model_check.traces.viewer.comparison import compare
from paxiom.model_check.traces.viewer.session import Session
from support.helpers.command import Run, refused, spawn, write
from support.helpers.log_files import write_log
from support.models.logged_lock import LOCK

GOOD = "acquire ann, release ann, acquire bob"
BAD = "acquire ann, acquire bob"
CHECK = "replay", "lock.jsonl", "lock.py", "--logged", "logged"


def prepare(events: str) -> None:
    write("lock.py", LOCK)
    pairs = (event.split() for event in events.split(", "))
    write_log(
        "lock.jsonl", ({"event": event, "client": who, "level": "info"} for event, who in pairs)
    )


@pytest.mark.parametrize(
    ("events", "options", "code", "wording"),
    [
        (
            GOOD,
            [],
            0,
            snapshot("""\
PASSED  lock: a run of 5 steps explains 3 lines
  properties    exclusive
  compared      client, event
  ignored       level
"""),
        ),
        (
            BAD,
            [],
            1,
            snapshot("""\
VIOLATED  lock: no run explains lock.jsonl, line 2
  The system does what the model cannot. The model's bounds were lifted, but not
  the limits in its guards, or on faults from which a node does not recover.

   state starts as State(waiting={}, holders={})
   ann   bob
   │     │
1. ●     │  ask(ann)  lock.py:21
   │     │    waiting: + ann
2. ●     │  acquire(ann)  lock.py:26
   │     │    waiting: - ann, holders: + ann
   │     │    logs lock.jsonl, line 1

  the log has   {"client": "bob", "event": "acquire", "level": "info"}
                (lock.jsonl, line 2)
  possible      {"client": "ann", "event": "release"}
  assumed       no limit on the silent steps
"""),
        ),
        (
            BAD,
            ["--seats", "2"],
            1,
            snapshot("""\
VIOLATED  lock: exclusive, after 4 steps

   state starts as State(waiting={}, holders={})
   ann   bob
   │     │
1. ●     │  ask(ann)  lock.py:21
   │     │    waiting: + ann
2. ●     │  acquire(ann)  lock.py:26
   │     │    waiting: - ann, holders: + ann
   │     │    logs lock.jsonl, line 1
3. │     ●  ask(bob)  lock.py:21
   │     │    waiting: + bob
4. │     ●  acquire(bob)  lock.py:26
   │     │    waiting: - bob, holders: + bob
   │     │    logs lock.jsonl, line 2
   │     │    violates exclusive

Violation, after step 4
  state  waiting = {}
         holders = {ann, bob}

  log           this run agrees with it as far as lock.jsonl, line 2; the system
                may have taken another
"""),
        ),
        (
            BAD,
            ["--max-states", "2"],
            3,
            snapshot("""\
INCOMPLETE  lock: found no run that explains lock.jsonl, line 2: searched 2
            states in vain
  There may be one. Log more steps or more values, or raise the limit.

   state starts as State(waiting={}, holders={})
   ann   bob
   │     │
1. ●     │  ask(ann)  lock.py:21
   │     │    waiting: + ann
2. ●     │  acquire(ann)  lock.py:26
   │     │    waiting: - ann, holders: + ann
   │     │    logs lock.jsonl, line 1

  the log has   {"client": "bob", "event": "acquire", "level": "info"}
                (lock.jsonl, line 2)
  possible      {"client": "ann", "event": "release"}
  silent steps  most states came from "ask". Log those, or limit them, as in
                --max-silent ask=1 (max_silent=)
"""),
        ),
    ],
)
def test_the_report_and_the_exit_code_give_the_verdict(
    paxiom: Run, events: str, options: list[str], code: int, wording: str
) -> None:
    prepare(events)
    ran = paxiom(*CHECK, *options)

    assert ran.code == code
    assert ran.out == wording


def test_the_options_of_the_model_and_of_the_search_may_be_mixed(paxiom: Run) -> None:
    prepare("acquire ann, acquire cy")

    assert paxiom(*CHECK, "--clients", "3", "--without", "exclusive", "--seats=2").code == 0


@pytest.mark.parametrize(("last", "code"), [("release", 0), ("acquire", 1)])
def test_each_process_may_have_its_own_log(paxiom: Run, last: str, code: int) -> None:
    write("lock.py", LOCK)
    write_log("ann.jsonl", [{"event": "acquire"}])
    write_log("bob.jsonl", [{"event": "acquire"}, {"event": last}])
    words = "ann.jsonl", "bob.jsonl", "lock.py", "--clients", "3", "--logged", "by_file"

    assert paxiom("replay", *words).code == code


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("events", "options", "replayed"), [(GOOD, [], 0), (BAD, [], 3), (BAD, ["--seats=2"], 1)]
)
def test_the_run_can_be_saved_shown_and_replayed(
    paxiom: Run, events: str, options: list[str], replayed: int
) -> None:
    prepare(events)
    paxiom(*CHECK, *options, "--trace", "run.json", "--html", "run.html")
    write("report.json", paxiom(*CHECK, *options, "--json").out)

    assert "lock.jsonl, line 1" in Path("run.html").read_text()
    for file in "run.json", "report.json":
        assert "lock.jsonl, line 1" in paxiom("show", file).out
        assert paxiom("replay", file, "lock.py").code == replayed
    for form in "itf", "mermaid":
        assert paxiom("show", "run.json", "--format", form).code == 0


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("options", "verdict", "line"), [([], "VIOLATED", 2), (["--max-states=1"], "INCOMPLETE", 1)]
)
def test_the_saved_run_has_the_verdict_and_the_unexplained_line(
    paxiom: Run, options: list[str], verdict: str, line: int
) -> None:
    prepare(BAD)
    paxiom(*CHECK, *options, "--trace", "bad.json")
    saved = json.loads(Path("bad.json").read_text())
    shown = " ".join(paxiom("show", "bad.json").out.split())

    assert saved["verdict"] == saved["log_verdict"]["verdict"] == verdict
    assert shown.startswith(verdict)
    assert f'"level": "info"}} (lock.jsonl, line {line}) possible' in shown
    assert f"saved verdict is {verdict}" in paxiom("replay", "bad.json", "lock.py").out
    assert "explains lock.jsonl" in paxiom("show", "bad.json", "--format=mermaid").out
    assert "about logs" in refused(paxiom("show", "bad.json", "--format=test"))


def saved_run(paxiom: Run, events: str) -> TraceDocument:
    prepare(events)
    paxiom(*CHECK, "--trace", "run.json")
    return load(Path("run.json"))


def test_a_rejected_run_differs_from_one_that_passes_with_the_same_steps(paxiom: Run) -> None:
    comparison = compare(saved_run(paxiom, BAD), saved_run(paxiom, "acquire ann"))

    assert comparison.diverges_in == ["their ending"]


def test_the_explorer_keeps_the_lines_and_the_verdict_while_it_follows_the_run(paxiom: Run) -> None:
    saved = saved_run(paxiom, BAD)
    session = Session(run_path("lock.py")["model"](), saved)
    assert session.opened
    first, second = path = session.opened["path"]

    for followed in path, [*path, 0]:
        assert session.document(followed).log_verdict == saved.log_verdict
        assert session.document(followed).steps[1].logged == ["lock.jsonl, line 1"]
    other = session.document([first, 1 - second])
    assert not other.log_verdict
    assert not other.steps[1].logged
    assert not session.notes


@pytest.mark.parametrize("words", [["-", "bob.jsonl"], ["bob.jsonl", "-"]])
def test_one_of_the_logs_may_be_standard_input(paxiom: Run, words: list[str]) -> None:
    prepare("acquire ann, release ann")
    write_log("bob.jsonl", [{"event": "acquire", "client": "bob"}])

    ran = paxiom("replay", *words, *CHECK[2:], stdin=Path("lock.jsonl").read_bytes())

    assert "explains 3 lines" in ran.out


@pytest.mark.parametrize(("limit", "code"), [("ask=2", 0), ("ask=1", 1), ("ask", 2), ("ask=-1", 2)])
def test_the_command_limits_a_silent_action(paxiom: Run, limit: str, code: int) -> None:
    prepare(GOOD)

    assert paxiom(*CHECK, "--max-silent", limit).code == code


@pytest.mark.thorough
@pytest.mark.parametrize(("voter", "code"), [("n2", 0), ("n4", 1)])
def test_a_built_in_model_takes_the_function_from_a_file(
    paxiom: Run, voter: str, code: int
) -> None:
    write("events.py", 'def logged(step): return {"node": step.node, "event": step.action}')
    events = [("n1", "fire election"), (voter, "receive RequestVote")]
    write_log("raft.jsonl", ({"node": node, "event": event} for node, event in events))
    words = "replay", "raft.jsonl", "raft", "--logged", "events.py:logged", "--trace", "run.json"

    assert paxiom(*words, "--nodes", "2").code == code
    assert paxiom("replay", "run.json").code == (3 if code else 0)


@pytest.mark.parametrize(
    ("words", "wording"),
    [
        (
            "lock.jsonl lock.py",
            snapshot(
                "error: lock.jsonl is not a trace, or is truncated: it is not JSON (Extra data: line 2 column 1 (char 55)). To check a log, give --logged FUNCTION"
            ),
        ),
        (
            "lock.jsonl lock.py --logged missing",
            snapshot("error: lock.py has no function 'missing'"),
        ),
        (
            "lock.jsonl lock.py --logged missing.py:logged",
            snapshot("error: cannot read missing.py: No such file or directory"),
        ),
        (
            "lock.jsonl paxos --logged logged",
            snapshot("error: cannot find the function 'logged': write FILE.py:NAME"),
        ),
        (
            "lock.jsonl missing.jsonl lock.py --logged logged",
            snapshot("error: cannot read missing.jsonl: No such file or directory"),
        ),
        (
            "lock.jsonl lock.py --logged logged --pdb 1",
            snapshot(
                "error: --logged takes a function, and files of JSON lines. It excludes --pdb"
            ),
        ),
    ],
)
def test_a_mistake_in_the_command_is_named(paxiom: Run, words: str, wording: str) -> None:
    prepare(GOOD)

    assert refused(paxiom("replay", *words.split())) == wording


def test_a_log_needs_a_model(paxiom: Run) -> None:
    prepare(GOOD)

    assert "no model given" in refused(paxiom("replay", "lock.jsonl", "--logged", "logged"))


@pytest.mark.thorough
def test_the_run_does_not_depend_on_the_hash_seed(paxiom: Run) -> None:
    prepare(GOOD)
    words = *CHECK[:-1], "nameless", "--clients=4", "--json"
    here = json.loads(paxiom(*words).out)["trace"]["steps"]

    for seed in "1", "2":
        ran = spawn(*words, cwd=Path.cwd(), PYTHONHASHSEED=seed)
        assert json.loads(ran.out)["trace"]["steps"] == here
