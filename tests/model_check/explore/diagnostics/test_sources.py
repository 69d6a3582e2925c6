"""Which words count as misspelt."""

import pytest

from paxiom.model_check.explore.diagnostics.sources import misspelt_word


@pytest.mark.parametrize(
    ("word", "meant"),
    [
        ("gren", "green"),
        ("vot", "vote"),
        ("committted", "committed"),
        ("recieve", "receive"),
        ("fier", "fire"),
        ("nodez", "nodes"),
        ("Leader", "leader"),
        ("mayVote", "may_vote"),
        ("pre-vote", "pre_vote"),
    ],
)
def test_a_slip_is_a_misspelling(word, meant):
    assert misspelt_word(word, ["another", meant]) == meant


@pytest.mark.parametrize(
    ("word", "other"),
    [
        ("nack", "ack"),
        ("dead", "read"),
        ("unlocked", "locked"),
        ("inconsistent", "consistent"),
        ("node3", "node2"),
        ("node", "node2"),
        ("stats", "start"),
        ("on", "ok"),
    ],
)
def test_another_word_is_none(word, other):
    assert misspelt_word(word, [other]) == ""
