"""The benchmark of all features, at tiny sizes."""

import sys
from dataclasses import replace

import feature_calls
import features
import pytest
from features import FEATURES, Feature

import paxiom

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="it confines commands to one core")

SMALL = replace(FEATURES[0], name="small", sizes=(2,))


@pytest.mark.thorough
def test_a_row_has_a_figure_for_each_interface(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setattr(features, "FEATURES", (SMALL, FEATURES[1]))

    features.main(["--only", "SMALL"])

    _, _, row = capsys.readouterr().out.strip().splitlines()
    name, work, *seconds = row.split("|")[1:-1]
    assert name == " small "
    assert work == f" {feature_calls.bare_search('barrier', 2)} "
    assert [float(figure) > 0 for figure in seconds] == [True] * 4


@pytest.mark.slow
@pytest.mark.parametrize("feature", FEATURES[1:-1], ids=lambda feature: feature.name)
def test_the_interfaces_of_each_feature_do_the_same_work(feature: Feature) -> None:
    size = 2 if "states" in feature.work or "GST" in feature.work else feature.sizes[0]
    assert features.compare(feature, size).startswith(f"| {feature.name} |")


def test_columns_that_do_different_work_end_the_benchmark(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(features, "measure", lambda _feature, _size, column: (1.0, column))
    with pytest.raises(SystemExit, match="the columns of small have done different work"):
        features.compare(SMALL, 2)


@pytest.mark.thorough
@pytest.mark.parametrize(("name", "size"), [("barrier", 3), ("switch", 1)])
def test_the_bare_loop_visits_the_states_of_a_check(name: str, size: int) -> None:
    assert feature_calls.check(name, size).startswith(feature_calls.bare_search(name, size))


def test_the_bare_loop_evaluates_the_invariants() -> None:
    assert not paxiom.check(feature_calls.build("ring", 3))
    with pytest.raises(AssertionError):
        feature_calls.bare_search("ring", 3)


def test_a_name_that_matches_no_feature_is_explained(capsys: pytest.CaptureFixture[str]) -> None:
    with pytest.raises(SystemExit):
        features.main(["--only", "graph", "spin"])
    assert "--only takes parts of these" in capsys.readouterr().err
