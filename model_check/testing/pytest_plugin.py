"""The pytest plugin: the ``model_check`` fixture, and the failure of a test that drops a report.

pytest imports this module wherever paxiom is installed, so the rest of paxiom is imported only when
a test uses the fixture. See :class:`paxiom.testing.ModelCheck` for its use.
"""

from typing import TYPE_CHECKING, Any

import pytest

if TYPE_CHECKING:
    from paxiom.model_check.testing.fixture import ModelCheck

MARKER = (
    "model_check(**options): options of the fixture model_check, such as max_states=, max_seconds= "
    "and allow_incomplete="
)


def pytest_addoption(parser: pytest.Parser) -> None:
    """Add the options for baselines and for saving counterexamples."""
    group = parser.getgroup("paxiom", "model checking (paxiom)")
    group.addoption(
        "--paxiom-artifacts",
        metavar="DIR",
        default=".paxiom",
        help="Save counterexamples in this directory (default: %(default)s).",
    )
    group.addoption(
        "--paxiom-baseline",
        metavar="FILE",
        help="Fail a test if its state or transition counts differ from those in this file.",
    )
    group.addoption(
        "--paxiom-update-baseline",
        action="store_true",
        help="Update the baseline with the counts of each model whose search completes.",
    )


def pytest_configure(config: pytest.Config) -> None:
    """Register the marker and the hooks, and reject --paxiom-update-baseline without a baseline."""
    from paxiom.model_check.testing.dropped import DroppedReports  # noqa: PLC0415 - see above

    config.pluginmanager.register(DroppedReports(), "paxiom-dropped-reports")
    config.addinivalue_line("markers", MARKER)
    if config.getoption("--paxiom-update-baseline") and not config.getoption("--paxiom-baseline"):
        raise pytest.UsageError("--paxiom-update-baseline needs --paxiom-baseline FILE")


@pytest.fixture
def model_check(request: pytest.FixtureRequest) -> "ModelCheck":  # noqa: UP037 - pytest 8 reads it
    """Return the function that checks a model and returns the result."""
    from paxiom.model_check.testing.fixture import ModelCheck  # noqa: PLC0415 - see above

    config = request.config
    directory = config.invocation_params.dir
    baseline = config.getoption("--paxiom-baseline")
    options: dict[str, Any] = {}
    for mark in reversed(list(request.node.iter_markers("model_check"))):
        if mark.args:
            pytest.fail(f"{mark.args[0]!r} must be a keyword argument: {MARKER}", pytrace=False)
        options |= mark.kwargs
    return ModelCheck(
        request.node,
        artifacts=directory / config.getoption("--paxiom-artifacts"),
        baseline=directory / baseline if baseline else None,
        update=config.getoption("--paxiom-update-baseline"),
        options=options,
    )
