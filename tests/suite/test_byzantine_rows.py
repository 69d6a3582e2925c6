"""The rows of the Byzantine models find flaws from public reports, as lost guarantees."""

from dataclasses import replace

import pytest
from variants.deep_variants import AssumesThreeFPlusOne

from paxiom import NodeId, Step, check, simulate
from paxiom.impl.byzantine.chained_hotstuff import ChainedHotStuff, TwoPhaseHotStuff
from paxiom.impl.byzantine.hotstuff import Block, HotStuff, Phase, Replica
from paxiom.impl.byzantine.pbft import NewView, Pbft, Prepare, ViewChange
from paxiom.impl.byzantine.pbft import Replica as PbftReplica
from paxiom.impl.byzantine.pbft.core import Proposal
from paxiom.impl.byzantine.pbft.view_change import Reported
from paxiom.model_check.protocols.mutant import Mutant
from paxiom.model_check.targets.lookup import find
from paxiom.protocols import hotstuff, hotstuff_chained, pbft
from suite.rows import rows_of, sampled_rows_of
from support.helpers.seeds import MANY_SEEDS

pytestmark = pytest.mark.thorough


class SkipsProofOfFirstView(Pbft):
    """A certificate of the first view is believed without its signatures (sigp/anchor#549)."""

    def is_valid_report(self, report: ViewChange) -> bool:
        return report.stable.complete and all(
            (each.complete or each.view == 0) and each.view < report.view
            for each in report.prepared
        )


class GivesUpAtInvalidCertificate(Pbft):
    """An invalid certificate hides the valid ones below it (vmware/concord-bft#50)."""

    def is_valid_report(self, report: ViewChange) -> bool:
        return report.stable.complete and all(each.view < report.view for each in report.prepared)

    def choose(self, reported: Reported) -> Proposal:
        _, best = max(reported, key=lambda each: (each[1].view, each[0]))
        return best.request if best.complete else None


@pytest.mark.parametrize(
    ("name", "violated"), [("VotesTwice", "votes only rise"), ("LockMovesBack", "locks only rise")]
)
def test_a_broken_premise_names_another_model_and_is_not_excused(name: str, violated: str) -> None:
    report = check(find("hotstuff-chained").given(["--mutant", name]), suite=True, workers=1)

    text = " ".join(report.text().split())
    assert report.violated == violated
    assert "This model depends on that rule, and the model hotstuff does not." in text
    assert "may be safe" not in text
    assert "--without" not in text


@pytest.mark.slow
def test_five_replicas_expose_a_quorum_that_is_right_only_for_four() -> None:
    model = hotstuff(protocol=AssumesThreeFPlusOne, nodes=5, views=1, value_count=2)

    assert "hotstuff --nodes 5 --views 1 --values 2" in [row.check for row in rows_of("hotstuff")]
    assert check(model, workers=1).violated == "state machine safety"


@pytest.mark.parametrize(
    "variant",
    [pytest.param(SkipsProofOfFirstView, marks=pytest.mark.slow), GivesUpAtInvalidCertificate],
)
def test_walks_at_the_defaults_of_pbft_expose_a_trusted_forgery(variant: type[Pbft]) -> None:
    (row,) = (each.declared for each in sampled_rows_of("pbft") if not each.declared.args)
    model = pbft(protocol=variant)

    reports = (simulate(model, walks=row.walks, seed=seed, workers=1) for seed in MANY_SEEDS[:5])

    assert any(each.violated in {"state machine safety", "same order"} for each in reports)


class BackupCountsReports(Pbft):
    """A backup takes each report in a NEW-VIEW as that of another replica."""

    def on_new_view(
        self, replica: PbftReplica, source: NodeId, message: NewView
    ) -> Step[PbftReplica] | None:
        pairs = sorted(message.reports, key=lambda pair: (pair[0], len(pair[1].prepared)))
        renamed = frozenset(zip(self.nodes, (report for _, report in pairs), strict=False))
        return super().on_new_view(replica, source, replace(message, reports=renamed))


class PrimaryCountsReports(Pbft):
    """A new primary counts two different reports of one replica."""

    def count_report(
        self, replica: PbftReplica, source: NodeId, report: ViewChange
    ) -> Step[PbftReplica] | None:
        after = replace(replica, reports=replica.reports | {(source, report)})
        is_enough = len(after.reports) >= len(self.nodes) - self.tolerates
        return self.start_view(after) if is_enough else Step(after)


class IgnoresViewOfPrepares(Pbft):
    """A PREPARE of any view counts in the current one."""

    def on_prepare(
        self, replica: PbftReplica, source: NodeId, prepare: Prepare
    ) -> Step[PbftReplica] | None:
        return super().on_prepare(replica, source, replace(prepare, view=replica.view))


@pytest.mark.slow
@pytest.mark.parametrize(
    ("variant", "options", "violated"),
    [
        (BackupCountsReports, "--walks 100 --byzantine-node 2", "state machine safety"),
        (IgnoresViewOfPrepares, "--walks 100 --refinement", "refines Pbft"),
        (PrimaryCountsReports, "--walks 100 --refinement --byzantine-node 4", "refines Pbft"),
    ],
)
def test_the_first_walks_of_pbft_expose_a_miscounted_quorum(
    variant: type[Pbft], options: str, violated: str
) -> None:
    (row,) = (row for row in sampled_rows_of("pbft")[:3] if row.declared.text == options)
    model = replace(row.target, mutant=Mutant(variant, pbft, None, {})).model()

    reports = (
        simulate(model, walks=row.declared.walks, seed=seed, workers=1) for seed in MANY_SEEDS[:5]
    )

    assert any(report.violated == violated for report in reports)


class FailsToCatchUpInNewView(Pbft):
    """A replica raises if a NEW-VIEW has a stable checkpoint that was made without it."""

    def enter_view(self, replica: PbftReplica, message: NewView) -> Step[PbftReplica]:
        assert all(report.stable.slot <= replica.executed for _, report in message.reports)
        return super().enter_view(replica, message)


@pytest.mark.slow
def test_an_exhausted_row_brings_a_checkpoint_to_a_replica_outside_the_quorum() -> None:
    (row,) = (row for row in rows_of("pbft") if row.check == "pbft --interval 1 --byzantine 0")
    target = replace(row.target, mutant=Mutant(FailsToCatchUpInNewView, pbft, None, {}))

    assert check(target.model(), workers=1).violated == "no handler raises"


class RejectsDuplicatesButNeedsTooFew(HotStuff):
    """A certificate needs f+1 signatures, and is invalid if a replica has signed it twice."""

    def is_certificate(self, signers: tuple[NodeId, ...]) -> bool:
        return len(set(signers)) == len(signers) > self.tolerates


class RejectsDuplicates(ChainedHotStuff):
    """Safe: a certificate is invalid if a replica has signed it twice."""

    def is_certificate(self, signers: tuple[NodeId, ...]) -> bool:
        return len(set(signers)) == len(signers) and super().is_certificate(signers)


@pytest.mark.slow
def test_a_rule_against_duplicate_signatures_does_not_disarm_the_adversary() -> None:
    flawed = hotstuff(protocol=RejectsDuplicatesButNeedsTooFew, views=1, value_count=2)

    assert check(flawed, workers=1).violated == "state machine safety"
    assert check(hotstuff_chained(protocol=RejectsDuplicates, views=4), workers=1)


class UnlocksAfterRefusal(TwoPhaseHotStuff):
    """After refusing one proposal, a replica takes its lock from the next."""

    def lock(self, replica: Replica, block: Block) -> Block:
        return block if replica.phase is Phase.PREPARE else super().lock(replica, block)

    def on_proposal(self, replica: Replica, source: NodeId, block: Block) -> Step[Replica] | None:
        step = super().on_proposal(replica, source, block)
        if step is None:
            return None
        phase = Phase.NEW_VIEW if self.is_safe(replica, block) else Phase.PREPARE
        return Step(replace(step.state, phase=phase), step.effects)


def test_a_proposal_that_a_variant_remembers_is_not_omitted() -> None:
    model = hotstuff_chained(protocol=UnlocksAfterRefusal, views=4)

    assert check(model, workers=1).violated == "locks only rise"
