"""Run the tests that ``paxiom show --format test`` writes."""

from typing import Any

from paxiom import Model


def execute(script: str, model: Model | None = None) -> None:
    """Run the script's test, in ``model`` if one is given."""
    names: dict[str, Any] = {"__file__": __file__, "given": model}
    exec(script.replace("regression(model,", "regression(given or model,"), names)  # noqa: S102
    (test,) = (each for name, each in names.items() if name.startswith("test_"))
    test()
