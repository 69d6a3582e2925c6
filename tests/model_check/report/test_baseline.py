"""Baselines: a changed count fails until it is updated; a damaged file is left unchanged."""

import json
import re
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest
from inline_snapshot import snapshot
from msgspec.structs import replace

from paxiom import Report, Verdict, check
from paxiom import suite as paxiom_suite
from paxiom.model_check.report.baseline import OTHER_CLAIM, SAME_CLAIM, VERSION, Baseline
from paxiom.protocols import raft
from support.helpers.command import CommandResult, Run, refused
from support.models.counter_file import COUNTER
from support.models.fault_free import paxos
from support.oracles.junit_schema import read

pytestmark = pytest.mark.thorough

CHECK = ("check", "counter.py", "--reference", "--baseline", "counts.json")


@pytest.fixture
def counter(paxiom: Run) -> Run:
    """Record the model's baseline in this directory."""
    Path("counter.py").write_text(COUNTER)
    ran = paxiom(*CHECK, "--update-baseline")
    assert ran.code == 0
    assert said(ran).endswith("baseline counts.json is updated not recorded before")
    return paxiom


def said(ran: CommandResult) -> str:
    return " ".join(ran.out.split())


def with_counts(report: Report, **changes: Any) -> Report:
    assert report.counts
    return report.replace(counts=replace(report.counts, **changes))


def changed(old: str, new: str) -> None:
    text = Path("counter.py").read_text()
    assert text.count(old) == 1
    Path("counter.py").write_text(text.replace(old, new))


def counts(*words: str, paxiom: Run) -> dict[str, Any]:
    ran = paxiom("check", "counter.py", "--reference", "--json", *words)
    found: dict[str, Any] = json.loads(ran.out)["counts"]
    return found


# --- comparing ---------------------------------------------------------------------------------


def test_unchanged_counts_pass(counter: Run) -> None:
    before = Path("counts.json").read_bytes()
    ran = counter(*CHECK)

    assert ran.code == 0
    assert ran.out.startswith("HOLDS")
    assert said(ran).endswith("counts.json is unchanged")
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
    assert ran.out.startswith("VIOLATED  counter")
    assert "otherwise VACUOUS: three" in said(ran)
    for name in ("states", "transitions"):
        assert f"{name}: from {before[name]} to {after[name]} " in said(ran)
    assert ran.out == snapshot("""\
VIOLATED  counter: the counts differ from those in counts.json
                states: from 209 to 47
                transitions: from 682 to 109
                depth: from 10 to 7
                actions: fire tick: from 192 to 40
                actions: receive int: from 490 to 69
                verdict: from "HOLDS" to "VACUOUS"
                properties: three: from "HOLDS" to "VACUOUS"
                The claim is the same, so the protocol or its model has changed.
                If this is intended, use --update-baseline (with pytest:
                --paxiom-update-baseline)
  otherwise     VACUOUS: three: satisfied by no state within these bounds. One
                gets to 3.
  protocol      Counter on n1 and n2
  network       messages may be reordered or delayed forever, but not duplicated
  faults        none
  constants     step=1
  bound         counts <= 3 (pruned nothing)
  visited       47 distinct states, depth 7
""")
    assert failure.get("message", "").startswith("VIOLATED: the counts differ")
    assert f"states: from {before['states']}" in (failure.text or "")


def test_a_change_that_shows_only_after_gst_fails(tmp_path: Path) -> None:
    report = check(paxos(nodes=1, ballots=1, liveness=True), reference=True)
    Baseline(tmp_path / "counts.json", "live", update=True).applied_to(report)
    baseline = Baseline(tmp_path / "counts.json", "live")

    assert baseline.applied_to(report)
    assert baseline.applied_to(with_counts(report, states_after_gst=10**6)).violated == "baseline"


def test_updated_counts_become_the_baseline(counter: Run) -> None:
    changed("(Send(self.nodes[-1], count),)", "()")
    ran = counter(*CHECK, "--update-baseline")

    assert ran.code == 0
    assert "counts.json is updated" in said(ran)
    assert "states: from " in said(ran)
    assert counter(*CHECK).code == 0
    assert "counts.json is unchanged" in said(counter(*CHECK, "--update-baseline"))


@pytest.mark.parametrize(
    ("old", "new", "difference"),
    [
        ('Bound("counts <= 3"', 'Bound("count at most 3"', 'bounds: from ["counts <= 3"]'),
        ("properties=(small, three)", "properties=(small,)", "properties.three: "),
        ("node_ids(nodes)", "node_ids(nodes - 1)", 'nodes: from ["n1", "n2"] to ["n1"]'),
        ('Model(name="counter"', 'Model(name="other"', 'name: from "counter" to "other"'),
        ("class Counter", "class Other", 'protocol: from "Counter" to "Other"'),
        ("observe=", "network=Network(lossy=True), observe=", "network.lossy: from unset to true"),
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
    assert difference in said(ran)
    assert OTHER_CLAIM in said(ran)
    assert SAME_CLAIM not in said(ran)


@pytest.mark.usefixtures("compiled")
def test_the_engine_counts_what_the_reference_explorer_counts(counter: Run) -> None:
    """Except local states, which the latter does not count."""
    words = ("check", "counter.py", "--no-reduction", "--baseline", "counts.json")
    assert counter(*words).code == 0
    assert counter(*words, "--update-baseline").code == 0
    entry = json.loads(Path("counts.json").read_text())["models"]["counter.py"]

    assert entry["found"]["local_states"] == 2 * 4 + 2  # 0 to 3, a history and the budgets
    assert counter(*CHECK).code == 0


@pytest.mark.usefixtures("compiled")
@pytest.mark.parametrize("suite", [False, True])
def test_the_size_of_the_engines_tables_is_not_compared(suite, tmp_path):
    path = tmp_path / "counts.json"
    model = paxiom_suite("")(lambda: raft(nodes=2, terms=1, value_count=1))
    report = check(model, suite=suite, workers=1)
    Baseline(path, "raft", update=True).applied_to(report)
    text = path.read_text()

    def passes(key, count):
        edited, edits = re.subn(rf'("{key}": (?:\{{\s*"[^"]*": )?)\d+', rf"\g<1>{count}", text)
        assert edits
        path.write_text(edited)
        return bool(Baseline(path, "raft").applied_to(report))

    assert passes("local_states", 999_999)
    assert passes("pruned", 999_999)
    assert not passes("transitions", 999_999)


def test_another_version_of_paxiom_is_named(counter: Run) -> None:
    text = Path("counts.json").read_text()
    Path("counts.json").write_text(text.replace('"paxiom": "', '"paxiom": "9.'))
    assert counter(*CHECK).code == 0
    changed("if count < 3", "if count < 2")

    assert "The baseline is from paxiom 9." in said(counter(*CHECK))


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
    why = "found a violation" if code == 1 else "was incomplete"
    assert f"not compared: the search {why}" in said(ran)
    assert Path("counts.json").read_bytes() == before


# --- the file ----------------------------------------------------------------------------------


def test_an_entry_belongs_to_a_model_and_its_options(counter: Run) -> None:
    ran = counter(*CHECK, "--nodes", "1", "--junit", "report.xml")
    assert ran.code == 1
    assert said(ran).startswith(
        "VIOLATED counter: counts.json has no counts of counter.py --nodes 1"
    )
    assert "otherwise HOLDS" in said(ran)
    assert "The file has only counter.py." in said(ran)
    assert "--update-baseline" in said(ran)
    assert '<failure type="VIOLATED"' in Path("report.xml").read_text()

    assert counter(*CHECK, "--nodes", "1", "--update-baseline").code == 0
    assert counter(*CHECK, "--nodes", "1").code == 0
    assert counter(*CHECK).code == 0


@pytest.mark.parametrize("name", ["counter.py:model", "./counter.py"])
def test_an_entry_serves_every_spelling_of_its_model(counter: Run, name: str) -> None:
    ran = counter("check", name, *CHECK[2:], "--workers", "1")

    assert ran.code == 0
    assert said(ran).endswith("counts.json is unchanged")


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
        (" ", "Expecting value"),
        ("{", "line 1"),
        ("<<<<<<< HEAD\n", "line 1"),
        ("[]", "Expected `object`"),
        ('{"format": "paxiom baseline", "version": 1, "models": {}}', f"version 1, not {VERSION}"),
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


def test_an_empty_file_is_a_baseline_only_for_an_update(paxiom):
    Path("counter.py").write_text(COUNTER)
    Path("counts.json").touch()

    assert "is not a valid baseline" in refused(paxiom(*CHECK))
    assert paxiom(*CHECK, "--update-baseline").code == 0
    assert paxiom(*CHECK).code == 0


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


@pytest.mark.slow
def test_concurrent_processes_lose_no_entry(tmp_path: Path) -> None:
    """Four processes, each with entries of its own."""
    script = """
import sys
from pathlib import Path
from msgspec.structs import replace
from paxiom import check
from paxiom.model_check.report.baseline import Baseline
from paxiom.protocols import paxos
report = check(paxos(nodes=1), reference=True)
for number in range(25):
    counted = report.replace(counts=replace(report.counts, states=number))
    Baseline(Path("counts.json"), f"{sys.argv[1]}-{number}", update=True).applied_to(counted)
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
    report, path = check(paxos(nodes=1), reference=True), tmp_path / "counts.json"
    first = with_counts(report, actions={"receive \x1b]0;": 1})
    assert Baseline(path, "\x1b[m", update=True).applied_to(first)
    other, missing = (Baseline(path, name).applied_to(report) for name in ("\x1b[m", "\x1b[2J"))

    assert other.verdict is missing.verdict is Verdict.VIOLATED
    assert "\x1b" not in f"{other}{missing}"
    assert "receive \\x1b]0;: from 1" in str(other)


def test_a_link_to_a_baseline_stays_a_link(counter: Run) -> None:
    Path("link.json").symlink_to("counts.json")
    changed("(Send(self.nodes[-1], count),)", "()")
    words = ("check", "counter.py", "--reference", "--baseline", "link.json")

    assert counter(*words, "--update-baseline").code == 0
    assert Path("link.json").is_symlink()
    assert counter(*CHECK).code == 0
