"""Random testing finds the mutants that it is recorded to find."""

import pytest

from paxiom.model_check.protocols import zoo
from paxiom.model_check.protocols.bug import Bug
from paxiom.model_check.protocols.generals.model import generals
from paxiom.model_check.protocols.hotstuff.chained import hotstuff_chained
from paxiom.model_check.protocols.hotstuff.model import hotstuff
from paxiom.model_check.protocols.pbft.model import pbft
from paxiom.model_check.protocols.zyzzyva.model import zyzzyva
from paxiom.model_check.testing.stateful import Violated, run
from support.kill_table import MULTI_PAXOS, RAFT
from support.mutants import each

BYZANTINE = [
    bug for bug in zoo.BUGS if bug.model in (generals, pbft, hotstuff, hotstuff_chained, zyzzyva)
]
BUGS = [*RAFT.bugs, *MULTI_PAXOS.bugs, *BYZANTINE]
FOUND = [bug for bug in zoo.BUGS if bug.examples]
LONG = {bug.number for bug in FOUND if (bug.examples or 0) > 350}
LONG |= {"P14", "MP03", "MP07", "MP14", "MP15"}  # ten or more examples, or long ones
LONG |= {"MP13", "R04", "R14", "R20", "R24", "R25", "PB12", "ZY1"}


@pytest.mark.thorough
@pytest.mark.parametrize("bug", each(FOUND, LONG))
def test_random_tests_find_the_bug(bug: Bug) -> None:
    """Within the recorded number of examples, by any property."""
    with pytest.raises(Violated):
        run(bug.mutant_model(), runs=bug.examples or 0, seed=1)


@pytest.mark.parametrize("bug", each(BUGS))
def test_a_mutant_records_either_a_budget_or_a_miss(bug: Bug) -> None:
    assert bool(bug.examples) != bool(bug.random_miss)
