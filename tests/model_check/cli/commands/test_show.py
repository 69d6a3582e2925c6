"""``paxiom show`` honours each option or refuses it, whatever the format and the destination."""

import json
from inspect import signature
from itertools import combinations
from pathlib import Path

import pytest

from paxiom.model_check.cli.commands.show import show
from paxiom.model_check.traces.export.formats import FORMATS
from support.helpers.command import Run, refused

MODELS = "support.models.kinds_of_trace"
# An option, and what it adds to the output.
OPTIONS = {
    "detail": ("--detail=full", "n1 starts as"),
    "diff": ("--diff=other.json", "other.json"),
    "model": (f"--model={MODELS}:explained", ".py:explained"),
}
HONOURED = {("text", "detail"), ("html", "diff"), ("test", "model"), ("json", "model")}
# A format, the words that choose it, and the file that they name.
DESTINATIONS = [
    ("text", [], None),
    *((name, [f"--format={name}"], None) for name in FORMATS),
    *((name, [f"--format={name}", "-o", "out"], "out") for name in FORMATS),
    *((name, ["-o", f"out{each.suffix}"], f"out{each.suffix}") for name, each in FORMATS.items()),
]


@pytest.fixture
def traces(paxiom: Run) -> None:
    paxiom("check", f"{MODELS}:invariant", "--reference", "--trace=run.json")
    Path("other.json").write_bytes(Path("run.json").read_bytes())


def test_every_option_is_tested() -> None:
    assert set(signature(show).parameters) == {"file", "form", "out", *OPTIONS}


@pytest.mark.thorough
@pytest.mark.usefixtures("traces")
@pytest.mark.parametrize(("form", "words", "file"), DESTINATIONS)
def test_each_set_of_options_is_honoured_or_refused(
    paxiom: Run, form: str, words: list[str], file: str | None
) -> None:
    subsets = [each for size in range(len(OPTIONS) + 1) for each in combinations(OPTIONS, size)]
    for given in subsets:
        ran = paxiom("show", "run.json", *words, *(OPTIONS[name][0] for name in given))
        written = ran.out
        if file and Path(file).exists():
            written = Path(file).read_text(encoding="utf-8")
            Path(file).unlink()

        if unfit := [name for name in given if (form, name) not in HONOURED]:
            assert refused(ran).startswith(f"error: --{unfit[0]} is for ")
            assert f"not for {form}: omit it, or use --format " in refused(ran)
            assert not written
        else:
            assert ran.code == 0
            assert written
            assert tuple(name for name, (_, mark) in OPTIONS.items() if mark in written) == given


@pytest.mark.usefixtures("traces")
@pytest.mark.parametrize(
    ("words", "reason"),
    [
        (["--diff=missing.json"], "use --format html -o FILE.html"),
        (["--diff=missing.json", "--format=html"], "cannot read missing.json"),
        (["--detail=relevant", "--format=mermaid"], "use --format text -o FILE.txt"),
        (["--diff=other.json", "--format=html", "-o", "/dev/full"], "cannot write"),
    ],
)
def test_no_problem_passes_in_silence(paxiom: Run, words: list[str], reason: str) -> None:
    assert reason in refused(paxiom("show", "run.json", *words))


@pytest.mark.usefixtures("traces")
@pytest.mark.parametrize("kind", ["Teleport", "Fire", "Reset"])
def test_an_unknown_or_incomplete_event_is_not_exported_as_a_test(paxiom: Run, kind: str) -> None:
    trace = json.loads(Path("run.json").read_bytes())
    trace["steps"][1]["event"] = {"$": kind}
    Path("run.json").write_text(json.dumps(trace))

    assert "cannot express step 2" in refused(paxiom("show", "run.json", "--format=test"))
