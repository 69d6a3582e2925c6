"""Baselines: a changed count fails until it is updated; a damaged file is left unchanged."""

import json
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest
from msgspec.structs import replace

from paxiom.model_check.analyses.record import ResultRecord, record_of
from paxiom.model_check.explore.reference import explore
from paxiom.model_check.view.reports.baseline import compare
from paxiom.model_check.view.reports.suites import CaseOutcome
from support.command import Run, refused
from support.counter import COUNTER
from support.fault_free import paxos
from support.junit_schema import read

pytestmark = pytest.mark.thorough

CHECK = ("check", "counter.py", "--reference", "--baseline", "counts.json")


@pytest.fixture
def counter(paxiom: Run) -> Run:
    """Record the model's baseline in this directory."""
    Path("counter.py").write_text(COUNTER)
    ran = paxiom(*CHECK, "--update-baseline")
    assert ran.code == 0
    assert ran.err == "counts.json: counter.py: updated\n  not recorded before\n"
    return paxiom


def changed(old: str, new: str) -> None:
    text = Path("counter.py").read_text()
    assert text.count(old) == 1
    Path("counter.py").write_text(text.replace(old, new))


def counts(*words: str, paxiom: Run) -> dict[str, Any]:
    ran = paxiom("check", "counter.py", "--reference", "--json", *words)
    found: dict[str, Any] = json.loads(ran.out)
    return found


# --- comparing ---------------------------------------------------------------------------------


def test_unchanged_counts_pass(counter: Run) -> None:
    before = Path("counts.json").read_bytes()
    ran = counter(*CHECK)

    assert ran.code == 0
    assert ran.out.startswith("HOLDS")
    assert ran.err == "counts.json: counter.py: unchanged\n"
    assert Path("counts.json").read_bytes() == before


def test_a_changed_count_fails_and_is_attributed_to_the_protocol(counter: Run) -> None:
    """Without one timer, the properties hold, but the state space changes."""
    before = counts(paxiom=counter)
    changed("if count < 3", "if count < 2")
    after = counts(paxiom=counter)
    ran = counter(*CHECK, "--junit", "report.xml")
    (suite,) = read(Path("report.xml").read_bytes())
    _, failure = suite.iter("failure")

    assert ran.code == 1
    assert ran.out.startswith("UNREACHED")
    for name in ("states", "transitions"):
        assert f'  - "{name}": {before[name]}\n' in ran.err
        assert f'  + "{name}": {after[name]}\n' in ran.err
    assert '  - "three": "reached"\n  + "three": "never reached"\n' in ran.err
    assert "The claim is the same, so the protocol or its model has changed" in ran.err
    assert "--update-baseline" in ran.err
    assert failure.get("type") == "changed"
    assert f'+ "states": {after["states"]}' in (failure.text or "")


def test_a_change_that_shows_only_after_gst_fails(tmp_path: Path) -> None:
    model, path = paxos(nodes=1, ballots=1, liveness=True), tmp_path / "counts.json"
    record = record_of(model, explore(model))
    compare(path, "live", record, update=True)
    grown = replace(record, states_after_gst=record.states_after_gst + 1)

    assert compare(path, "live", record, update=False).verdict == "unchanged"
    assert compare(path, "live", grown, update=False).verdict == "changed"


def test_updated_counts_become_the_baseline(counter: Run) -> None:
    changed("(Send(self.nodes[-1], count),)", "()")
    ran = counter(*CHECK, "--update-baseline")

    assert ran.code == 0
    assert "counts.json: counter.py: updated\n" in ran.err
    assert '+ "states": ' in ran.err
    assert counter(*CHECK).code == 0
    assert counter(*CHECK, "--update-baseline").err == "counts.json: counter.py: unchanged\n"


@pytest.mark.parametrize(
    ("old", "new", "difference"),
    [
        ('Bound("counts <= 3"', 'Bound("count at most 3"', '- "counts <= 3"'),
        ("properties=(small, three)", "properties=(small,)", '- "three"'),
        ("node_ids(nodes)", "node_ids(nodes - 1)", '- "n2"'),
        ('Model(name="counter"', 'Model(name="other"', '+ "name": "other"'),
        ("class Counter", "class Other", '+ "protocol": "Other"'),
        ("observe=", "network=Network(lossy=True), observe=", '+ "lossy": true'),
    ],
)
def test_a_changed_claim_is_reported_as_such(
    counter: Run, old: str, new: str, difference: str
) -> None:
    changed(old, new)
    if "Other" in new:
        changed("protocol=Counter", "protocol=Other")
    ran = counter(*CHECK)

    assert ran.code == 1
    assert difference in ran.err
    assert "The claim has changed" in ran.err
    assert "The claim is the same" not in ran.err


def test_the_engine_counts_what_the_reference_explorer_counts(counter: Run) -> None:
    """Except local states, which the latter does not count."""
    words = ("check", "counter.py", "--no-reduction", "--baseline", "counts.json")
    assert counter(*words).code == 0
    assert counter(*words, "--update-baseline").code == 0
    entry = json.loads(Path("counts.json").read_text())["models"]["counter.py"]

    assert entry["found"]["local_states"] == 2 * 5  # 0 to 3, and the 4 that is pruned
    assert counter(*CHECK).code == 0


def test_another_version_of_paxiom_is_named(counter: Run) -> None:
    text = Path("counts.json").read_text()
    Path("counts.json").write_text(text.replace('"paxiom": "', '"paxiom": "9.'))
    assert counter(*CHECK).code == 0
    changed("if count < 3", "if count < 2")

    assert "The baseline is from paxiom 9." in counter(*CHECK).err


@pytest.mark.parametrize("more", [(), ("--update-baseline",)], ids=["compare", "update"])
@pytest.mark.parametrize(
    ("words", "allowed", "code"), [(("--max-states", "3"), 4, 3), ((), 2, 1)], ids=["cut", "fell"]
)
def test_an_incomplete_search_is_neither_compared_nor_recorded(
    counter: Run, words: tuple[str, ...], allowed: int, code: int, more: tuple[str, ...]
) -> None:
    changed("return count <= 4", f"return count <= {allowed}")
    before = Path("counts.json").read_bytes()
    ran = counter(*CHECK, *words, *more)

    assert ran.code == code
    assert "not compared: the search was incomplete" in ran.err
    assert Path("counts.json").read_bytes() == before


# --- the file ----------------------------------------------------------------------------------


def test_an_entry_belongs_to_a_model_and_its_options(counter: Run) -> None:
    ran = counter(*CHECK, "--nodes", "1", "--junit", "report.xml")
    assert ran.code == 1
    assert ran.out.startswith("HOLDS")
    assert "no counts of counter.py --nodes 1; it has counter.py." in ran.err
    assert "--update-baseline" in ran.err
    assert '<failure type="missing"' in Path("report.xml").read_text()

    assert counter(*CHECK, "--nodes", "1", "--update-baseline").code == 0
    assert counter(*CHECK, "--nodes", "1").code == 0
    assert counter(*CHECK).code == 0


@pytest.mark.parametrize("name", ["counter.py:model", "./counter.py"])
def test_an_entry_serves_every_spelling_of_its_model(counter: Run, name: str) -> None:
    ran = counter("check", name, *CHECK[2:], "--workers", "1")

    assert (ran.code, ran.err.strip()) == (0, "counts.json: counter.py: unchanged")


def test_the_file_is_sorted_and_a_change_changes_few_lines(counter: Run) -> None:
    for step in ("3", "2"):
        counter(*CHECK, "--step", step, "--update-baseline")
    before = Path("counts.json").read_text()
    changed("if count < 3", "if count < 2")
    counter(*CHECK, "--update-baseline")
    after = Path("counts.json").read_text()
    document = json.loads(after)

    assert after == json.dumps(document, indent=1, sort_keys=True) + "\n"
    assert list(document["models"]) == ["counter.py", "counter.py --step 2", "counter.py --step 3"]
    assert before.split('"counter.py --step 2"')[1] == after.split('"counter.py --step 2"')[1]


@pytest.mark.parametrize(
    ("content", "reason"),
    [
        ("", "Expecting value"),
        ("{", "line 1"),
        ("<<<<<<< HEAD\n", "line 1"),
        ("[]", "Expected `object`"),
        ('{"format": "paxiom baseline", "version": 1, "models": {}}', "format version 1, not 2"),
        ('{"format": "paxiom trace", "version": 1, "models": {}}', "at `$.format`"),
        ('{"format": "paxiom baseline", "version": 1, "models": []}', "at `$.models`"),
        (
            '{"format": "paxiom baseline", "version": 1, "models": {"counter.py": 3}}',
            "at `$.models[...]`",
        ),
        (
            '{"format": "paxiom baseline", "version": 1, "models": {"a": 1, "a": 2}}',
            "duplicate key 'a'",
        ),
        ("[" * 100_000, "nested too deeply"),
        ("\udcff", "utf-8"),
    ],
)
@pytest.mark.parametrize("more", [(), ("--update-baseline",)], ids=["compare", "update"])
def test_a_damaged_baseline_is_rejected_and_left_unchanged(
    paxiom: Run, content: str, reason: str, more: tuple[str, ...]
) -> None:
    Path("counter.py").write_text(COUNTER)
    encoded = content.encode(errors="surrogateescape")
    Path("counts.json").write_bytes(encoded)
    message = refused(paxiom(*CHECK, *more))

    assert "counts.json" in message
    assert "left unchanged" in message
    assert reason in message
    assert Path("counts.json").read_bytes() == encoded


@pytest.mark.parametrize(
    ("words", "reason"),
    [
        (("--update-baseline",), "--baseline FILE"),
        (("--baseline", "nowhere/counts.json", "--update-baseline"), "cannot write"),
        (("--baseline", "."), "cannot read"),
    ],
)
def test_a_baseline_that_cannot_be_used_is_rejected(
    paxiom: Run, words: tuple[str, ...], reason: str
) -> None:
    Path("counter.py").write_text(COUNTER)

    assert reason in refused(paxiom("check", "counter.py", "--reference", *words))


@pytest.mark.thorough
def test_concurrent_processes_lose_no_entry(tmp_path: Path) -> None:
    """Four processes, each with entries of its own."""
    script = """
import sys
from pathlib import Path
from msgspec.structs import replace
from paxiom.model_check.analyses.record import record_of
from paxiom.model_check.explore.reference import explore
from paxiom.model_check.protocols.paxos.model import paxos
from paxiom.model_check.view.reports.baseline import compare
model = paxos(nodes=1)
record = record_of(model, explore(model))
for number in range(25):
    counted = replace(record, states=number)
    compare(Path("counts.json"), f"{sys.argv[1]}-{number}", counted, update=True)
"""
    running = [
        subprocess.Popen([sys.executable, "-P", "-c", script, str(each)], cwd=tmp_path)  # noqa: S603
        for each in range(4)
    ]
    assert [each.wait() for each in running] == [0] * 4
    models = json.loads((tmp_path / "counts.json").read_text())["models"]

    assert set(models) == {f"{each}-{number}" for each in range(4) for number in range(25)}
    assert all(
        entry["found"]["states"] == int(name.split("-")[1]) for name, entry in models.items()
    )
    assert [path.name for path in tmp_path.iterdir()] == ["counts.json"]


def test_hostile_names_are_escaped(tmp_path: Path) -> None:
    model = paxos(nodes=1)
    record = record_of(model, explore(model))

    def named(name: str, actions: dict[str, int]) -> ResultRecord:
        return replace(record, model=replace(record.model, name=name), actions=actions)

    path = tmp_path / "counts.json"
    first = named("a\x1b[2J", {"receive \x1b]0;": 1})
    assert compare(path, "\x1b[m", first, update=True).outcome is CaseOutcome.PASSED
    case = compare(path, "\x1b[m", named("b\x07", {}), update=False)

    assert case.outcome is CaseOutcome.FAILED
    assert "\x1b" not in case.detail
    assert '- "receive \\u001b]0;": 1' in case.detail


def test_a_link_to_a_baseline_stays_a_link(counter: Run) -> None:
    Path("link.json").symlink_to("counts.json")
    changed("(Send(self.nodes[-1], count),)", "()")
    words = ("check", "counter.py", "--reference", "--baseline", "link.json")

    assert counter(*words, "--update-baseline").code == 0
    assert Path("link.json").is_symlink()
    assert counter(*CHECK).code == 0
