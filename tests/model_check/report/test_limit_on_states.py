"""A report names the limit on states as a limit, and explains a count that differs from it."""

import pytest

from paxiom import Model, TransitionSystem, action, always, check
from support.models.fault_free import paxos


class Tree(TransitionSystem):
    """Each state has five new successors."""

    def initial(self):
        yield 1

    @action(digit=lambda _: range(5))
    def append(self, number, digit):
        yield 5 * number + digit


TREE = Model(protocol=Tree(), properties=(always(lambda number: number > 0),))


@pytest.mark.parametrize("limit", [1, 2])
@pytest.mark.parametrize(
    ("model", "reference"),
    [
        (TREE, True),
        (TREE, False),
        (paxos(nodes=2), True),
        pytest.param(paxos(nodes=2), False, marks=pytest.mark.thorough),
    ],
    ids=["shared, reference", "batched", "nodes, reference", "engine"],
)
def test_the_limit_is_not_given_as_the_count(model, reference, limit):
    report = check(model, max_states=limit, reference=reference, workers=1)

    assert f"reached the limit of {limit} state" in report.headline
    assert ("notices its limit only" in str(report)) == (report.counts.states != limit)
