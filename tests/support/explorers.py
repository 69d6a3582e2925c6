"""Both explorers behind one signature, so that tests of unreduced searches run on each."""

from collections.abc import Callable
from functools import partial

import pytest

from paxiom.model_check.explore import engine
from paxiom.model_check.explore.reference import explorer as reference
from paxiom.model_check.explore.result import Result

Explore = Callable[..., Result]  # a model, and limits

EXPLORERS = (
    pytest.param(reference.explore, id="reference"),
    pytest.param(partial(engine.explore, symmetry=False, reduce=False), id="engine"),
)
both_explorers = pytest.mark.parametrize("explore", EXPLORERS)
