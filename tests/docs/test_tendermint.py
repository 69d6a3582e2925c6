"""tendermint.py is as its guide says. test_readme.py searches it, with and without its flaw."""

from inspect import getsource

from tendermint import VALUES, Prevote, Proposal, Tendermint, Validator, decidable

from paxiom import node_ids
from support.helpers.checkout import SOURCE


def test_the_guide_quotes_both_techniques() -> None:
    guide = (SOURCE / "docs/how-to/large-searches.md").read_text()

    assert getsource(Tendermint.awaits) in guide
    assert getsource(decidable) in guide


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
