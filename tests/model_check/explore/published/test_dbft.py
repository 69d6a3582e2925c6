"""dBFT with the semantics of dbft.tla, as TLC counts it.

TLC's figures: the specification at 0ff31fd, searched from Init by Next within MaxViewConstraint,
under the tools at tlaplus/tlaplus cc6b616, built from source and run with one worker on 2026-12-17.
The invariants of the specification hold in all rows. The 2,029 states of the first were given to
the project; TLC confirms them.
"""

from dataclasses import replace

import pytest

from paxiom.model_check.explore import engine
from paxiom.model_check.explore.plan import Options
from paxiom.model_check.model.environment import Bound
from paxiom.model_check.model.model import Model
from support.helpers.explorers import Explore, both_explorers
from support.models.dbft import dbft
from support.oracles.compare_explorers import no_violation
from support.oracles.tlc_counts import Counts, as_tlc_counts

ZERO, ONE = frozenset({0}), frozenset({1})  # node 0 is the primary of view 0

SMALL = [
    pytest.param(dbft(), Counts(2_029, 9_872, 15), id="all good"),
    pytest.param(
        dbft(faulty=ZERO), Counts(3_801, 21_613, 16), id="faulty primary", marks=pytest.mark.slow
    ),
    pytest.param(dbft(faulty=ONE), Counts(4_049, 23_489, 16), id="faulty", marks=pytest.mark.slow),
    pytest.param(
        dbft(dead=ZERO), Counts(3_210, 16_135, 15), id="dead primary", marks=pytest.mark.slow
    ),
    pytest.param(dbft(dead=ONE), Counts(3_174, 15_866, 15), id="dead", marks=pytest.mark.slow),
    pytest.param(
        dbft(faulty=ZERO, dead=ZERO),
        Counts(5_573, 33_850, 17),
        id="both, primary",
        marks=pytest.mark.slow,
    ),
    pytest.param(
        dbft(faulty=ONE, dead=ONE), Counts(6_069, 36_954, 17), id="both", marks=pytest.mark.slow
    ),
]
LARGE = [
    pytest.param(dbft(size=5), Counts(16_428, 94_600, 19), id="5 nodes"),
    pytest.param(dbft(max_view=1), Counts(103_419, 487_785, 27), id="2 views"),
]


@pytest.mark.thorough
@both_explorers
@pytest.mark.parametrize(("model", "counts"), SMALL)
def test_dbft_as_tlc_counts_it(explore: Explore, model: Model, counts: Counts) -> None:
    result = explore(model)

    assert no_violation(result)
    assert as_tlc_counts(result) == counts


@pytest.mark.slow
@pytest.mark.parametrize(("model", "counts"), LARGE)
def test_more_dbft_as_tlc_counts_it(model: Model, counts: Counts) -> None:
    result = engine.explore(model, Options(symmetry=False, reduce=False))

    assert no_violation(result)
    assert as_tlc_counts(result) == counts


@pytest.mark.slow
@both_explorers
def test_two_of_seven_nodes_may_fail(explore: Explore) -> None:
    """For TLC, Cardinality(msgs) <= 2 was added to the constraint."""
    model = dbft(size=7, max_view=1, faulty=ZERO | ONE, dead=ONE)
    few = Bound("messages <= 2", lambda state: len(state.sent) <= 2)

    result = explore(replace(model, bounds=(*model.bounds, few)))

    assert no_violation(result)
    assert as_tlc_counts(result) == Counts(1_353, 16_551, 8)
