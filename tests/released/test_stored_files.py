"""Traces, baselines and the other files that each release wrote still open, with the same content.

A user commits a baseline or an exported test, or attaches a trace to a bug report, and upgrades
paxiom later. Every later release must read these files. It may refuse only a file from a newer
release, and must leave that file untouched. A checkpoint is an exception, since a search can
compute it again.

Each test works in a copy of a release's folder in stored/; test_stored_folders.py has the rules for
these. No test here has a tier, whatever it costs, so that the gate runs them all.
"""

import json
import runpy
from pathlib import Path
from typing import Any

import pytest

from paxiom.model_check.adapters.processes import processes
from paxiom.model_check.explore.transition_systems import checkpoint
from paxiom.model_check.report import baseline
from paxiom.model_check.traces import format as trace_format
from support.helpers.command import CommandResult, Run, refused
from support.helpers.stored import checksums, latest_release, load, save, since

pytestmark = pytest.mark.usefixtures("release")

TRACES = {  # with the file of the model, unless that is built in
    "trace_safety.json": "election.py",
    "trace_liveness.json": "corridor.py",
    "trace_shared.json": "spin_lock.py",
    "trace_byzantine.json": "reliable_broadcast.py",
    "trace_processes.json": "check_node.py",
    "trace_paxos.json": "",
    "trace_gst.json": "",
    "report.json": "increments.py",
}
BASELINES = {  # with the arguments of paxiom check
    "baseline_own.json": "durable.py",
    "baseline_suite.json": "rows.py --suite",
    "baseline_raft.json": "raft --nodes 2 --terms 1 --crashes 0 --reference",
}


def stored_trace(file: str) -> Any:
    """Return the trace in a file, which may be the report of ``check --json``."""
    content = load(file)
    return content.get("trace", content)


def without_new_keys(found: Any, stored: Any) -> Any:
    """Drop the keys that ``stored`` lacks, at every depth, since a later release may add keys."""
    if isinstance(found, dict) and isinstance(stored, dict):
        return {key: without_new_keys(found[key], stored[key]) for key in stored if key in found}
    if isinstance(found, list) and isinstance(stored, list) and len(found) == len(stored):
        return list(map(without_new_keys, found, stored))
    return found


def assert_same_run(found: Any, stored: Any) -> None:
    """Require that two traces violate the same property, by the same steps and states."""

    def outline(trace: Any) -> list[Any]:
        return [[step["node"], step["action"], step["after"]] for step in trace["steps"]]

    assert found["property"]["name"] == stored["property"]["name"]
    assert without_new_keys(outline(found), outline(stored)) == outline(stored)


def assert_is_shown_whole(paxiom: Run, file: str) -> None:
    stored = stored_trace(file)
    del stored["paxiom"], stored["version"]  # a migration may change these

    ran = paxiom("show", file, "--format", "json")

    assert ran.code == 0, ran.err
    assert without_new_keys(json.loads(ran.out), stored) == stored


# Traces.


@pytest.mark.parametrize("file", TRACES)
def test_show_keeps_all_of_a_trace(paxiom: Run, file: str) -> None:
    assert_is_shown_whole(paxiom, file)


@pytest.mark.parametrize("file", TRACES)
def test_a_trace_replays_to_the_same_violation(paxiom: Run, file: str) -> None:
    ran = paxiom("replay", file, *TRACES[file].split(), "--json")

    assert ran.code == 1, ran.err
    assert_same_run(json.loads(ran.out)["trace"], stored_trace(file))


@since("0.2.0")
@pytest.mark.parametrize(("file", "code"), [("trace_explained.json", 0), ("trace_logs.json", 1)])
def test_the_run_of_a_log_keeps_its_lines_and_replays(paxiom: Run, file: str, code: int) -> None:
    stored = stored_trace(file)
    assert stored["logs"]
    assert all(step["process"] and step["logged"] for step in stored["steps"])

    assert_is_shown_whole(paxiom, file)
    assert "a.jsonl, line 2" in paxiom("show", file, "--detail", "all").out
    assert paxiom("replay", file, "increments.py").code == code


@latest_release
@pytest.mark.parametrize("file", ["trace_safety.json", "report.json"])
@pytest.mark.parametrize("command", ["show {0} --out {0}", "replay {0} {1} --trace {0}"])
def test_a_newer_trace_is_refused_and_left_untouched(paxiom: Run, file: str, command: str) -> None:
    newer = trace_format.VERSION + 1
    content = load(file)
    content["version"] = newer
    content.get("trace", content).update(version=newer, steps="in a form that is unknown today")
    save(file, content)
    before = checksums(".")

    message = refused(paxiom(*command.format(file, TRACES[file]).split()))

    assert f"{file} is from a newer paxiom" in message
    assert f"version {newer}" in message
    assert checksums(".") == before


# Baselines.


def check_with_baseline(paxiom: Run, file: str, *options: str) -> CommandResult:
    return paxiom("check", *BASELINES[file].split(), "--baseline", file, "--workers", "1", *options)


@pytest.mark.parametrize("release", ["0.1.0"], indirect=True)
def test_a_suite_that_omits_its_defaults_differs_only_by_that_row(paxiom: Run) -> None:
    file = "baseline_suite.json"
    (stored,) = load(file)["models"].values()

    assert check_with_baseline(paxiom, file).code == 1
    assert check_with_baseline(paxiom, file, "--update-baseline").code == 0

    (renewed,) = load(file)["models"].values()
    for part in ("claim", "found"):
        del renewed[part]["(the defaults)"]
        assert renewed[part] == stored[part]


@pytest.mark.parametrize("file", BASELINES)
def test_a_baseline_matches(paxiom: Run, release: str, file: str) -> None:
    if (release, file) == ("0.1.0", "baseline_suite.json"):
        pytest.skip("it lacks the row of the defaults: see the test above")
    before = checksums(".")

    ran = check_with_baseline(paxiom, file)

    assert ran.code == 0, ran.out + ran.err
    assert f"{file} is unchanged" in ran.out
    assert checksums(".") == before


@pytest.mark.parametrize(
    ("file", "keys"),
    [
        ("baseline_own.json", ("claim", "faults.crashes")),
        ("baseline_own.json", ("found", "states")),
        ("baseline_own.json", ("found", "transitions")),
        ("baseline_own.json", ("found", "states_after_gst")),
        ("baseline_own.json", ("found", "depth")),
        ("baseline_own.json", ("found", "actions", "recover")),
        ("baseline_suite.json", ("claim", "--goal 1 --liveness", "constants.goal")),
        ("baseline_suite.json", ("found", "--goal 3", "states")),
        ("baseline_raft.json", ("found", "states")),
    ],
    ids=lambda value: value if isinstance(value, str) else value[-1],
)
def test_the_numbers_in_a_baseline_are_compared(
    paxiom: Run, file: str, keys: tuple[str, ...]
) -> None:
    content = load(file)
    (part,) = content["models"].values()
    for key in keys[:-1]:
        part = part[key]
    stored = part[keys[-1]]
    part[keys[-1]] = stored + 1
    save(file, content)

    ran = check_with_baseline(paxiom, file)

    assert ran.code == 1, ran.out + ran.err
    assert f"{keys[-1]}: from {stored + 1} to {stored}" in " ".join(ran.out.split())


def test_recording_another_search_keeps_the_stored_one(paxiom: Run) -> None:
    options = "--baseline", "baseline_own.json", "--update-baseline", "--workers", "1"

    assert paxiom("check", "rows.py", *options).code == 0
    assert set(load("baseline_own.json")["models"]) == {"durable.py", "rows.py"}
    assert check_with_baseline(paxiom, "baseline_own.json").code == 0


@latest_release
@pytest.mark.parametrize("changes", [{}, {"models": []}], ids=["same form", "new form"])
@pytest.mark.parametrize("options", [(), ("--update-baseline",)], ids=["compare", "update"])
def test_a_newer_baseline_is_refused_and_left_untouched(
    paxiom: Run, changes: dict[str, Any], options: tuple[str, ...]
) -> None:
    file = "baseline_own.json"
    newer = baseline.VERSION + 1
    save(file, load(file) | changes | {"version": newer})
    before = checksums(".")

    message = refused(check_with_baseline(paxiom, file, *options))

    assert f"{file} is from a newer paxiom" in message
    assert f"version {newer}" in message
    assert "--update-baseline" not in message  # that advice would destroy a colleague's counts
    assert checksums(".") == before


# Programs that speak the node protocol.


def test_a_program_of_the_node_protocol_has_the_same_bug(paxiom: Run) -> None:
    stored = stored_trace("trace_processes.json")

    ran = paxiom("check", "check_node.py", "--workers", "1", "--json")

    assert ran.code == 1, ran.err
    found = json.loads(ran.out)["trace"]
    assert found["property"]["name"] == "one leader"
    assert len(found["steps"]) == len(stored["steps"])  # a search may choose any shortest run


@latest_release
@pytest.mark.parametrize("more", ["", ', "features": []'], ids=["same form", "new form"])
def test_a_program_of_a_newer_node_protocol_is_refused(paxiom: Run, more: str) -> None:
    newer = processes.VERSION + 1
    program = Path("node.py")
    program.write_text(program.read_text().replace('"protocol": 1', f'"protocol": {newer}{more}'))
    before = checksums(".")

    message = refused(paxiom("check", "check_node.py", "--workers", "1"))

    assert "is written for a newer paxiom" in message
    assert f"version {newer}" in message
    assert checksums(".") == before


# Code that paxiom has generated.


def run_exported_test() -> None:
    runpy.run_path(str(Path("test_bug.py").resolve()))["test_one_leader"]()


def test_an_exported_test_fails_while_the_bug_is_there() -> None:
    with pytest.raises(AssertionError, match="one leader, after 8 steps"):
        run_exported_test()


def test_an_exported_test_passes_once_the_bug_is_fixed() -> None:
    test = Path("test_bug.py")
    test.write_text(test.read_text().replace("election.py", "durable.py"))

    run_exported_test()


def test_inferred_lemmas_still_complete_their_proof(paxiom: Run) -> None:
    with_lemmas = paxiom("prove", "lemmas.py:Proved", "--json")
    without_lemmas = paxiom("prove", "terms.py:History", "--json")

    assert with_lemmas.code == 0, with_lemmas.err
    assert json.loads(with_lemmas.out)["verdict"] == "PROVED"
    assert json.loads(without_lemmas.out)["verdict"] != "PROVED"


# Checkpoints.


@pytest.mark.parametrize("engine", ["current", "changed"])
def test_a_checkpoint_is_resumed_or_else_refused_and_left_untouched(
    paxiom: Run, monkeypatch: pytest.MonkeyPatch, engine: str
) -> None:
    if engine == "changed":
        monkeypatch.setattr(checkpoint, "VERSION", "of a later release")
    Path("checkpoint/lock").touch()  # every search creates this empty file, so it is not stored
    before = checksums("checkpoint")
    options = "--compare", "--resume", "checkpoint", "--workers", "1", "--json"

    ran = paxiom("check", "increments.py", *options)

    if ran.code == 2 or engine == "changed":
        assert "from another version of paxiom" in refused(ran)
        assert checksums("checkpoint") == before
    else:
        report = json.loads(ran.out)
        assert report["verdict"] == "HOLDS"
        assert report["counts"]["states"] == load("expected.json")["checkpoint"]
