"""The lists of signed votes that a Byzantine node offers as a certificate.

In the messages of PBFT and Zyzzyva, a certificate is only a *claim*, such as "a quorum has sent
``Commit(view=0, slot=1, request=a)``". Each protocol has a rule that says whether a list of signed
votes proves a claim. It stands for the check that every receiver makes. The Byzantine node calls
that rule with valid and invalid lists, and may use a certificate if the rule accepts one of them.
So a variant whose rule is too lax receives forged certificates, and a correct rule costs no states.
"""

from collections.abc import Collection, Hashable, Iterator

from paxiom.impl.names import NodeId

# Votes with their signers. A signer may occur twice.
type Signed[Vote: Hashable] = tuple[tuple[NodeId, Vote], ...]


def signers_of[Vote: Hashable](
    claim: Vote, votes: Collection[tuple[NodeId, Vote]]
) -> frozenset[NodeId]:
    """Return the nodes that have signed exactly ``claim``."""
    return frozenset(signer for signer, vote in votes if vote == claim)


def offers[Vote: Hashable](
    claim: Vote, node: NodeId, held: Collection[tuple[NodeId, Vote]], longest: int
) -> Iterator[Signed[Vote]]:
    """Yield the lists that ``node`` can offer for ``claim`` if it has received the ``held`` votes.

    The first has its own vote and the matching ones, which may be too few. The others fill that
    list up: with copies of its own vote, to each length up to ``longest``, or with the signatures
    on one other vote, such as that of another view. None forges a signature.
    """
    own = (node, claim)
    signers = signers_of(claim, held) | {node}
    matching = (own, *((signer, claim) for signer in sorted(signers - {node})))
    yield matching
    for copies in range(1, longest - len(matching) + 1):
        yield (*matching, *(own,) * copies)
    for other in dict.fromkeys(vote for signer, vote in held if signer not in signers):
        yield (
            *matching,
            *((signer, other) for signer in sorted(signers_of(other, held) - signers)),
        )
