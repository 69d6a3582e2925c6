"""Mutants of Ben-Or's protocol."""

from paxiom.impl.ben_or import BenOr, Node
from paxiom.impl.names import Value
from paxiom.impl.protocol import Step
from paxiom.model_check.protocols.ben_or.model import ben_or
from paxiom.model_check.protocols.mutant import mutant


@mutant(ben_or, "agreement")
class IgnoresOneProposal(BenOr):
    """A node flips its coin although another node may have decided."""

    def must_adopt(self, proposals: int) -> bool:
        return proposals > 1


@mutant(ben_or, "agreement")
class DecidesTooEarly(BenOr):
    """A node decides a value that others may never receive."""

    def may_decide(self, proposals: int) -> bool:
        return proposals >= 1


@mutant(ben_or, "validity")
class IgnoresInput(BenOr):
    """A node flips its coin for its first value, so the decision may be no node's input."""

    def begin(self, node: Node, value: Value) -> Step[Node]:
        return self.without_proposal(node)


@mutant(ben_or, "refines BenOr", nodes=4, rounds=1, refinement=True)
class WaitsForTooFew(BenOr):
    """A node waits for t + 1 messages, which is N - t only if N = 2t + 1."""

    def has_heard_enough(self, node: Node) -> bool:
        return len(node.heard) > self.stops


@mutant(ben_or, "refines BenOr", nodes=4, rounds=1, refinement=True)
class ProposesWithHalf(BenOr):
    """A node proposes a value that only half of the nodes report."""

    def may_propose(self, reports: int) -> bool:
        return 2 * reports >= len(self.nodes)
