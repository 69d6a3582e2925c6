"""The built-in specs and refinement mappings, and those of Lamport's Paxos."""

from collections.abc import Callable

from paxiom.spec import abstract
from paxiom.spec.abstract import abstractions
from paxiom.spec.abstract.consensus import Consensus
from paxiom.spec.abstract.paxos import Round
from paxiom.spec.logic.abstraction import Abstraction
from paxiom.spec.logic.formulas import exists
from paxiom.spec.logic.system import Spec
from support.models.lamport_paxos import LamportPaxos, Quorum


def consensus_of_votes(paxos: LamportPaxos) -> Abstraction:
    """A value is chosen if a quorum has voted for it in some round.

    In Lamport's TLA+ specifications, this is how Voting implements Consensus.
    """
    abstract = Consensus()
    chosen = abstract.chosen.becomes(
        lambda v: exists(Quorum, Round, lambda q, r: paxos.is_chosen(q, r, v))
    )
    proposed = abstract.proposed.becomes(lambda v: exists(Round, lambda r: paxos.proposal(r, v)))
    return Abstraction(
        abstract.system,
        (proposed, chosen),
        {
            "propose": lambda _r, v, _q, _highest: ("propose", (v,)),
            "propose_any": lambda _r, v, _q: ("propose", (v,)),
            "cast": lambda _n, _r, v: ("choose", (v,)),
        },
    )


SPECS: dict[str, type[Spec]] = {**abstract.SPECS, "lamport-paxos": LamportPaxos}
ABSTRACTIONS: dict[str, Callable[[], Abstraction]] = {
    **abstractions.ABSTRACTIONS,
    "lamport-paxos": lambda: consensus_of_votes(LamportPaxos()),
}
