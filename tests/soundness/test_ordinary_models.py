"""Correct models in ten styles pass at their smallest bounds, at which their flawed twins fail."""

from importlib import import_module

import pytest

from paxiom import Verdict, check
from support.models.ordinary import transfer

pytestmark = pytest.mark.usefixtures("plain_first")

# Each model, with the property that its seeded bug violates.
VIOLATED = {
    "allocator": "no dangling reference",
    "bounded_queue": "within capacity",
    "commit": "veto is respected",
    "deployed_paxos": "validity",
    "election": "one leader per term",
    "mirror": "converges",
    "peterson": "mutual exclusion",
    "standby": "stays passive",
    "stock": "never oversold",
}


@pytest.mark.parametrize("name", VIOLATED)
def test_a_correct_model_passes_and_its_twin_fails(name):
    model = import_module(f"support.models.ordinary.{name}").model

    assert check(model, workers=1).verdict is Verdict.HOLDS
    assert check(model(), workers=1).verdict is Verdict.HOLDS
    assert check(model(flawed=True), workers=1).violated == VIOLATED[name]


def test_a_script_passes_and_its_twin_fails():
    assert transfer.main([]).verdict is Verdict.HOLDS
    assert transfer.main([], flawed=True).violated == "money is conserved"
