"""Each rule of a built-in protocol has a mutant that violates a property, or needs none."""

import inspect
import re
from functools import cache

import pytest

from paxiom.model_check.model.source import INTERFACES, layers
from paxiom.model_check.protocols import MODELS_BY_CLASS
from suite.rows import ROWS
from support.models.mutants import KILLED, SURVIVORS, KnownMutant, own_rules

pytestmark = pytest.mark.thorough

# Rules that safety does not need. The docstring of a safe variant argues that for the whole rule.
SAFE_VARIANTS = {
    "MultiPaxos.may_propose",
    "NormalCase.still_waiting",
    "PreVoteRaft.may_grant_pre_vote",
    "Replication.may_send_log",
    "ViewChanges.join_later_view",
    "Zab.follows",
}
# The other rules without a mutant, and why they need none.
REASONS = {
    "BenOr.without_proposal": (
        "Either bit is safe: a node gets here only if nobody can decide in this round, and the "
        "inputs differ. WithoutCoin always takes 0. The coin serves termination."
    ),
    "ChainedHotStuff.is_voting_phase": (
        "A vote of any phase counts only as its sender's one vote, which a Byzantine sender "
        "could also cast in the right phase."
    ),
    "FollowerReadRaft.after_restart": "It only sets the flag that may_forward reads.",
    "FollowerReadRaft.may_forward": (
        "The clients of the models send a Request, which it always allows. "
        "ForwardsAfterRestart in extensions/test_reads.py breaks it with other commands."
    ),
    "FullLeaseRaft.append": "It only calls lease_after_change, which has a mutant.",
    "FullRaft.may_transfer_to": (
        "It only delays a transfer, and an election is safe at any time. "
        "test_raft_transfer_during_joint_consensus.py tests the progress that it serves."
    ),
    "FullRaft.replicate_to": "It only shortens a batch, as the parameter batch does in the models.",
    "HotStuff.block_to_extend": "Safety cannot rest on it, since a leader may be Byzantine.",
    "HotStuff.is_voting_phase": (
        "Only a vote that the protocol does not list for Byzantine nodes breaks it. The fuzzer "
        "finds CountsVotesOfAnyPhase, in test_fuzzed_messages.py."
    ),
    "HotStuff.may_propose": "Safety cannot rest on it, since a leader may be Byzantine.",
    "LeaseRaft.after_restart": "It only calls grant_after_restart, which has a mutant.",
    "LeaseTransferRaft.may_grant_vote": (
        "It only waives the rule of LeaseRaft, so that a transferee need not wait. The waiver "
        "is safe because of holds_lease and may_resume, which have mutants."
    ),
    "Membership.applied_configuration": "It only reads the field that with_members writes.",
    "Membership.with_members": (
        "It only writes a field. SnapshotWithoutMembers loses the content of that field."
    ),
    "NormalCase.accept_result": (
        "No replica calls it. The model checks that the reply of each correct replica is true, and "
        "pbft/test_replies.py that f replicas are too few for a client."
    ),
    "PreElectedRaft.log_at_election": "It only omits a no-op, as the rows with --no-noop do.",
    "Raft.commit_quorum_of": (
        "It declares the quorums that durability asks for. is_stored, which applies them, has "
        "mutants, and raft/test_quorums.py has wrong declarations."
    ),
    "Raft.initial_vote": "A vote that nobody was sent only keeps a server from voting for others.",
    "Raft.may_commit": "It only joins is_of_current_term and is_stored, which have mutants.",
    "Raft.members_for_snapshot": "It is a hook for Membership, whose override has mutants.",
    "Raft.peers_of": "It is a hook for Membership, whose override has a mutant.",
    "Raft.quorum_of": "It is a hook for Membership, whose override has a mutant.",
    "Raft.with_members": "It is a hook for Membership, and does nothing.",
    "Zab.may_accept": (
        "It is implied by follows, since a leader's messages arrive in order. zab/test_mutants.py "
        "shows that it changes no state alone, and that Zab is unsafe without both."
    ),
}
# These classes only combine others, set a constant, add an adversary or wrap another protocol.
WITHOUT_RULES = {"LeasedCatchUpPaxos", "TwoPhaseHotStuff", "Pbft", "Replicated"}


@cache
def built_in_classes() -> list[type]:
    """Return the classes that the suites check, with their layers and their bases."""
    rows = [row for row in ROWS if row.check == row.model_name or row.declared.mutant]
    kinds = {type(layer) for row in rows for layer in layers(row.target.model().protocol)}
    kinds.update(each.original for each in KILLED)
    bases = {base for kind in kinds for base in kind.__mro__ if base not in INTERFACES}
    mutants = {each.protocol for each in (*KILLED, *SURVIVORS)}
    return [kind for kind in bases - mutants if kind.__module__.startswith("paxiom.")]


def broken_rules(mutants: list[KnownMutant]) -> set[str]:
    """Name the methods that these mutants replace. An override is another rule than its base's."""
    methods = (getattr(each.original, each.rule, None) for each in mutants)
    return {method.__qualname__ for method in methods if inspect.isfunction(method)}


def under_headings(kind: type) -> set[str]:
    """Return the methods in the sections of a class whose heading starts with "Rules"."""
    sections = inspect.getsource(kind).split("\n    # ")
    text = "".join(section for section in sections if section.startswith("Rules"))
    return set(re.findall(r"^    def (\w+)", text, re.MULTILINE))


def test_each_rule_has_a_mutant_or_a_reason() -> None:
    rules = {f"{kind.__name__}.{name}" for kind in built_in_classes() for name in own_rules(kind)}

    assert rules - broken_rules(KILLED) == SAFE_VARIANTS | REASONS.keys()


def test_the_listed_safe_variants_exist() -> None:
    assert SAFE_VARIANTS - broken_rules(SURVIVORS) == set()


def test_no_class_is_left_out() -> None:
    assert MODELS_BY_CLASS.keys() - {kind.__name__ for kind in built_in_classes()} == set()


def test_no_class_hides_its_rules_behind_its_handlers() -> None:
    classes = built_in_classes()
    shipped = [kind for kind in classes if kind.__module__.startswith("paxiom.impl.")]

    assert [kind for kind in classes if under_headings(kind) - own_rules(kind)] == []
    assert {kind.__name__ for kind in shipped if not own_rules(kind)} == WITHOUT_RULES
