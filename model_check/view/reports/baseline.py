"""Baselines: snapshot tests of the size of a state space.

A change to a protocol usually changes its state space, even if every property still holds. A
baseline file records the counts of each search together with the search's *claim*, which consists
of the model's bounds and properties. Any difference fails the check until the baseline is updated.
Only exhaustive searches are recorded. For a sweep, these are the exhausted configurations, which
later runs repeat.
"""

import json
from collections.abc import Iterator
from contextlib import contextmanager
from difflib import unified_diff
from pathlib import Path
from typing import Literal

import msgspec

from paxiom.model_check.analyses.record import ResultRecord
from paxiom.model_check.model.json_values import Json, plain, read_json
from paxiom.model_check.view.reports.suites import Case, CaseOutcome, ReportError

VERSION = 2
COUNT_FIELDS = ("states", "transitions", "depth", "local_states", "actions", "pruned")
EXHAUSTED, DIGESTS = "exhausted", "digests"
UPDATE = "--update-baseline (with pytest: --paxiom-update-baseline)"
SAME_CLAIM = "The claim is the same, so the protocol or its model has changed."
OTHER_CLAIM = "The claim has changed, so these are the counts of a different search."


class Entry(msgspec.Struct, frozen=True):
    """One search: the version of paxiom, the claim that was checked, and the counts."""

    paxiom: str
    claim: dict[str, Json]
    found: dict[str, Json]


class Baseline(msgspec.Struct, frozen=True):
    """A baseline file; entries are keyed by a model with its options, such as "paxos --nodes 3"."""

    format: Literal["paxiom baseline"]
    version: int
    models: dict[str, Entry]


def require_usable(path: Path) -> None:
    """Raise ReportError, before the search, if the baseline is invalid."""
    _read(path)


def configurations(path: Path, name: str) -> list[str] | None:
    """Return the options of each configuration that the sweep ``name`` exhausted, if recorded."""
    if (entry := _read(path).get(name)) is None:
        return None
    exhausted = entry.found.get(EXHAUSTED)
    if not isinstance(exhausted, dict) or not exhausted:
        raise ReportError(f"{path} has no exhausted configuration of {name}. To sweep: {UPDATE}")
    return list(exhausted)


def compare(path: Path, name: str, result: ResultRecord, *, update: bool) -> Case:
    """Compare a complete search's counts with the baseline; with ``update``, record them there."""
    new = _entry(result)
    old = _record(path, name, new) if update else _read(path).get(name)
    diff = _differences(old, new) if old else ["not recorded before"]
    if not (old or update):
        others = ", ".join(_read(path)) or "none"
        diff = [f"{path} has no counts of {name}; it has {others}. To add them, use {UPDATE}"]
    if old and diff and not update:
        diff.append(SAME_CLAIM if old.claim == new.claim else OTHER_CLAIM)
        if old.paxiom != new.paxiom:
            diff.append(
                f"The baseline is from paxiom {plain(old.paxiom)}, which may count differently."
            )
        diff.append(f"If this is intended, use {UPDATE}")
    return Case(
        name="baseline",
        outcome=CaseOutcome.FAILED if diff and not update else CaseOutcome.PASSED,
        verdict=("updated" if update else "changed" if old else "missing") if diff else "unchanged",
        description=f"The counts are those in {path}.",
        detail="\n".join(diff),
    )


def _entry(result: ResultRecord) -> Entry:
    if sweep := result.sweep:
        checked = sorted({name for each in sweep.exhausted for name in each.properties})
        exhausted = {
            each.options: f"{each.states} states, {each.transitions} transitions"
            + (f", {each.states_after_gst} states after GST" if each.states_after_gst else "")
            for each in sweep.exhausted
        }
        digests = {each.options: each.claim for each in sweep.exhausted}
        claim = {"ranges": sweep.ranges, "properties": checked, DIGESTS: digests}
        reached = sorted({name for each in sweep.exhausted for name in each.reached})
        return Entry(result.paxiom, claim, {EXHAUSTED: exhausted, "reached": reached})
    names = [each.name for each in result.properties]
    counts = {name: getattr(result, name) for name in COUNT_FIELDS}
    if result.states_after_gst:
        counts["states_after_gst"] = result.states_after_gst
    verdicts = {each.name: each.verdict for each in result.properties}
    model = msgspec.to_builtins(result.model)
    model["assumptions"].pop("audit", None)  # the number of checks is not part of the claim
    return Entry(
        paxiom=result.paxiom,
        claim={
            **model,
            "properties": names,
            "permutations": result.symmetry,
            "reduced": "covering" if result.covering else result.reduced,
        },
        found={**counts, "verdict": result.verdict.value, "properties": verdicts},
    )


def _differences(old: Entry, new: Entry) -> list[str]:
    """Diff two entries. The local-state count is ignored if either entry has a count of 0.

    The reference explorer does not count local states.
    """
    if 0 in (old.found.get("local_states"), new.found.get("local_states")):
        old.found["local_states"] = new.found.get("local_states")
    before, after = (
        _text({"claim": each.claim, "found": each.found}).splitlines() for each in (old, new)
    )
    return [
        f"{line[0]} {line[1:].strip(' ,')}"
        for line in list(unified_diff(before, after, n=0, lineterm=""))[2:]
        if not line.startswith("@@")
    ]


def _text(value: object) -> str:
    return json.dumps(msgspec.to_builtins(value), indent=1, sort_keys=True)


# --- the file ----------------------------------------------------------------------------------


def _read(path: Path) -> dict[str, Entry]:
    """Read the entries; a missing file has none."""
    try:
        baseline = msgspec.convert(read_json(path.read_bytes()), Baseline)
    except FileNotFoundError:
        return {}
    except OSError as error:
        raise ReportError(f"cannot read {path}: {error.strerror}") from None
    except ValueError as error:  # includes msgspec's errors
        raise ReportError(
            f"{path} is not a valid baseline, and was left unchanged: {error}"
        ) from None
    if baseline.version != VERSION:
        raise ReportError(
            f"{path} has baseline format version {baseline.version}, not {VERSION}, and was left "
            f"unchanged. Delete it and record the counts again with {UPDATE}"
        )
    for entry in baseline.models.values():  # a user may delete a slow configuration from a sweep
        digests, exhausted = entry.claim.get(DIGESTS), entry.found.get(EXHAUSTED)
        if isinstance(digests, dict) and isinstance(exhausted, dict):
            entry.claim[DIGESTS] = {key: digests[key] for key in digests if key in exhausted}
    return baseline.models


def _record(path: Path, name: str, new: Entry) -> Entry | None:
    """Record an entry, and return the one that it replaces."""
    with _locked(path.resolve()) as target:
        entries = _read(path)
        if entries.get(name) != new:
            baseline = Baseline("paxiom baseline", VERSION, entries | {name: new})
            temporary = target.with_name(f".{target.name}.new")
            temporary.write_text(f"{_text(baseline)}\n", encoding="ascii")
            temporary.replace(target)
    return entries.get(name)


@contextmanager
def _locked(path: Path) -> Iterator[Path]:
    """Exclude other writers, with a lock file that is removed afterwards."""
    from filelock import SoftFileLock, Timeout  # noqa: PLC0415 - slow to import

    lock = path.with_name(f".{path.name}.lock")
    try:
        path.parent.stat()  # fail if the directory is missing; SoftFileLock would create it
        with SoftFileLock(lock, timeout=60):
            yield path
    except Timeout:
        raise ReportError(f"cannot write {path}: remove {lock} if no check is running") from None
    except OSError as error:
        raise ReportError(f"cannot write {path}: {error.strerror}") from None
