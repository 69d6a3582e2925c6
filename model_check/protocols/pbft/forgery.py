"""Checks the spec's assumption that nobody can forge a prepared certificate.

Only the primary of a view can sign the PRE-PREPARE for a forged certificate. In two views that is
n1, whose certificate loses every tie in ``choose``, so the harm shows only in a third view, which
no search with a Byzantine replica exhausts. But ``proves_prepared`` is a pure function, so it can
be called with every list of votes that the Byzantine replica would offer.
"""

from collections.abc import Iterator
from functools import cache
from itertools import product

from paxiom.impl.byzantine.certificates import Signed, offers
from paxiom.impl.byzantine.pbft import Pbft, Prepare
from paxiom.model_check.base.json_values import short, to_json
from paxiom.spec.property import Explanation, Property, Subject, always, implementation_rule

VIEWS = range(3)
SLOTS = 1, 2


def certificate_rule(protocol: Pbft) -> Property:
    """Return a property that is false in every state if the protocol accepts a forgery."""

    @implementation_rule
    @always(Subject.HISTORY, explain=lambda _: Explanation(_first_forgery(protocol)))
    def certificates_are_genuine(_facts: object) -> bool:
        """A prepared certificate is complete only if a quorum has voted for its view and request.

        This depends on no step, since paxiom calls the rule with the votes of three views.
        """
        return not _first_forgery(protocol)

    return certificates_are_genuine


@cache
def _first_forgery(protocol: Pbft) -> str:
    """Describe the first invalid list that the protocol accepts, or return ""."""
    for claim, votes in _invalid_lists(protocol):
        if protocol.proves_prepared(claim, votes):
            signed = ", ".join(f"{short(to_json(vote))} from {node}" for node, vote in votes)
            return (
                f"This needs no run. Suppose that {protocol.primary(claim.view)} is Byzantine. Its "
                f"certificate for {short(to_json(claim))} is accepted with these votes: {signed}."
            )
    return ""


def _invalid_lists(protocol: Pbft) -> Iterator[tuple[Prepare, Signed[Prepare]]]:
    """Yield what a primary offers if too few backups vote for a claim, and all for every other."""
    requests = (*sorted(protocol.initial_requests, key=repr), None)
    prepares = [Prepare(*subject) for subject in product(VIEWS, SLOTS, requests)]
    for claim in prepares:
        primary = protocol.primary(claim.view)
        backups = protocol.others(primary)
        rivals = [(node, vote) for node, vote in product(backups, prepares) if vote != claim]
        for count in range(len(backups)):
            if not protocol.quorum.is_quorum({primary, *backups[:count]}):
                held = [*rivals, *((node, claim) for node in backups[:count])]
                lists = offers(claim, primary, held, len(protocol.nodes))
                yield from ((claim, votes) for votes in lists)
