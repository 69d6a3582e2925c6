"""tendermint.py is as its guide says. test_readme.py searches it, with and without its flaw."""

from dataclasses import replace
from inspect import getsource

import pytest
from tendermint import VALUES, Prevote, Proposal, Tendermint, Validator, decidable, model

from paxiom import Value, check, node_ids
from support.helpers.checkout import SOURCE


def test_the_guide_quotes_both_techniques() -> None:
    guide = (SOURCE / "docs/checking/large-searches.md").read_text()

    assert getsource(Tendermint.awaits) in guide
    assert getsource(decidable) in guide


class LocksOnAnyRound(Tendermint):
    """Locks a value without testing the round of its prevotes."""

    def may_lock(self, state: Validator, value: Value) -> bool:
        assert state.counted
        return state.step == "prevote" and self.has_quorum(state, state.counted)


@pytest.mark.slow
def test_awaits_does_not_hide_a_missing_test_of_the_round() -> None:
    protocol = LocksOnAnyRound(node_ids(4), rounds=2, forgets_lock=False)
    report = check(replace(model(crashes=0), protocol=protocol), workers=1)

    assert report.violated == "agreement"


def test_a_later_quorum_overrides_a_lock() -> None:
    """Unlocking takes a third round, which the searches lack."""
    nodes = node_ids(4)
    old, new = VALUES
    protocol = Tendermint(nodes, rounds=3, forgets_lock=False)
    state = Validator(nodes[0], round=2, locked_round=0, locked_value=old)
    proposal = Proposal(2, new, valid_round=1)

    for voter in nodes[1:]:
        assert protocol.receive(state, nodes[2], proposal) is None
        step = protocol.receive(state, voter, Prevote(1, new))
        assert step
        state = step.state

    assert protocol.receive(state, nodes[2], proposal)
