"""MongoDB's reconfiguration, as in its TLA+ specification, against TLC.

TLC's figures: the specification at 05178a7 under the tools at tlaplus/tlaplus cc6b616, built from
source and run with one worker on 2026-12-23. A wrapper module lets all servers begin as members.
"""

import pytest

from paxiom.model_check.explore.engine import explore
from support.agreement import no_violation
from support.logless import Config, Logless, Server, Servers, logless
from support.tlc import Counts, as_tlc_counts


class NoTermCheck(Logless):
    """A leader reconfigures without a quorum that knows its term: TermQuorumCheck is TRUE."""

    def term_quorum_check(self, of: Servers, leader: Server) -> list[Config]:
        return [leader.config]


@pytest.mark.thorough
def test_three_servers_as_tlc_counts_them() -> None:
    result = explore(logless(3, terms=2, versions=2), reduce=False)

    assert no_violation(result)
    assert as_tlc_counts(result) == Counts(1_708, 14_509, 10)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("terms", "versions", "counts"),
    [(3, 2, Counts(6_304, 50_197, 12)), (2, 3, Counts(5_977, 46_357, 12))],
)
def test_larger_bounds_as_tlc_counts_them(terms: int, versions: int, counts: Counts) -> None:
    assert as_tlc_counts(explore(logless(3, terms, versions), reduce=False)) == counts


@pytest.mark.slow
def test_without_the_term_check_a_term_has_two_leaders() -> None:
    """TLC's counterexample has 8 states. ReconfiguresBeforeFirstCommit is this mistake in Raft."""
    violation = explore(
        logless(3, terms=3, versions=3, protocol=NoTermCheck), reduce=False
    ).violation

    assert violation is not None
    assert (violation.name, len(violation.trace)) == ("one primary per term", 7)
