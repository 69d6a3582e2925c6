"""Maps are compared with ``==``, because their ``!=`` is not its negation."""

from types import SimpleNamespace
from typing import Any

import pytest

from paxiom.impl.maps import Map
from paxiom.impl.service import Failure, attempt
from paxiom.model_check.semantics.purity import differ


@pytest.mark.parametrize(("old", "new"), [({}, {}), ({"a": 1, "b": 1}, {"a": 1, "b": 2})])
def test_maps_differ_like_dicts(old: dict[str, int], new: dict[str, int]) -> None:
    service: Any = SimpleNamespace(apply=lambda *_: (Map(new), None))
    _, answer = attempt(service, Map(old), SimpleNamespace(only_reads=True))

    assert isinstance(answer, Failure) is (old != new)
    assert differ(Map(old), Map(new)) is (old != new)
