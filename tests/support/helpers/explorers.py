"""Both explorers behind one signature, so that tests of unreduced searches run on each."""

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any

import pytest

from paxiom.model_check.explore import engine, levels
from paxiom.model_check.explore.engine import parts
from paxiom.model_check.explore.plan import Options
from paxiom.model_check.explore.reference import explorer as reference
from paxiom.model_check.explore.reference import gst
from paxiom.model_check.explore.result import Result
from paxiom.model_check.model.model import Model
from paxiom.model_check.semantics.purity import calls

Explore = Callable[..., Result]  # a model, and limits


def with_keywords(explore: Callable[[Model, Options], Any], **fixed: Any) -> Explore:
    """Return an explorer that takes the fields of its options as keywords."""
    return lambda model, **keywords: explore(model, Options(**fixed | keywords))


EXPLORERS = (
    pytest.param(with_keywords(reference.explore, reference=True), id="reference"),
    pytest.param(with_keywords(engine.explore, symmetry=False, reduce=False), id="engine"),
)
both_explorers = pytest.mark.parametrize("explore", EXPLORERS)


@contextmanager
def whole_graphs_only() -> Iterator[None]:
    """Check temporal properties only once a search has ended, so that each gets a verdict."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(Model, "terminal_properties", ())
        patch.setattr(gst, "OutOfStates", ())  # no search after GST follows an unfinished one
        for module in (levels, parts):
            patch.setattr(module, "graph_properties", lambda _: ())
        yield


@contextmanager
def assuming_purity() -> Iterator[None]:
    """Call the model's code once for each input, where a test is not about the checks of purity."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(calls, "_require_same_result", lambda *_, **__: None)
        patch.setattr(calls, "MAX_LOGGED", 0)
        yield
