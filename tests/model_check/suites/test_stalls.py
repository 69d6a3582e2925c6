"""After a violated temporal property, a suite looks on for a violated property of safety."""

import pytest

from paxiom import Model, Step, Subject, always, check, eventually, suite
from paxiom.model_check.explore.progress import Progress
from support.models.transition_tables import Automata


@eventually(Subject.NODE)
def finishes(state):
    return state == "done"


@always(Subject.NODE)
def keeps_data(state):
    return state != "lost"


def checked(*rows, **options):
    """Check a node that ends in the state which a row names."""

    @suite(*rows)
    def model(end: str = "done"):
        protocol = Automata((Step("idle"),), {"idle": Step(end)})
        return Model(protocol=protocol, properties=(finishes, keeps_data))

    return check(model, suite=True, workers=1, **options)


def test_a_later_violation_of_safety_is_preferred() -> None:
    shown: list[Progress] = []

    report = checked("--end stuck", "--end done", "--end lost", on_progress=shown.append)

    assert report.violated == "keeps data"
    assert report["--end stuck"].violated == "finishes"
    (notice,) = filter(None, (progress.notice for progress in shown))
    assert notice.startswith("the suite has failed in the row --end stuck")


def test_the_first_stall_is_reported_if_safety_holds() -> None:
    report = checked("--end stuck", "--end late")

    assert report.violated == "finishes"
    assert dict(report.overview)["configuration"] == "--end stuck"


def test_a_violation_of_safety_ends_the_suite() -> None:
    report = checked("--end lost", "--end stuck")

    assert report.violated == "keeps data"
    assert "--end stuck" not in list(report)


def test_a_stall_is_reported_if_it_alone_is_selected() -> None:
    assert checked("--end stuck", "--end lost", properties=["finishes"]).violated == "finishes"


def test_the_suite_continues_only_briefly(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("paxiom.model_check.suites.check.CONTINUED_SECONDS", -1_000)

    assert checked("--end stuck", "--end lost").violated == "finishes"
