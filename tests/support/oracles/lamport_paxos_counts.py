"""Count the states of Lamport's Paxos combinatorially, without exploring them.

In each ballot, an acceptor may or may not have sent 1b, and likewise 2b. Every combination is
reachable, by sending in ballot order and 1b before 2b. A ballot has no 1a, a 1a but no 2a, or a 2a
for one value. A 2a needs a quorum whose 1b messages allow it, and these report their senders' votes
in lower ballots. There are no other constraints, and the dependencies are acyclic.
"""

from collections import Counter
from collections.abc import Iterator
from itertools import combinations_with_replacement, product
from math import comb, factorial, prod

NOT_BEGUN, BEGUN = -2, -1  # a ballot without 1a, without 2a; else the value of its 2a
Ballots = tuple[int, ...]
Deeds = tuple[
    tuple[bool, ...], ...
]  # per ballot: whether the acceptor has sent 1b, and whether it has sent 2b


def states(acceptors: int, values: int, ballots: int, quorum: int) -> int:
    """Count the distinct states, any ``quorum`` of the acceptors being a quorum."""
    found = 0
    for begun in product((NOT_BEGUN, BEGUN, *range(values)), repeat=ballots):
        for group in combinations_with_replacement(tuple(_histories(begun)), acceptors):
            if all(_allowed(begun, at, group, quorum) for at in range(ballots)):
                alike = Counter(group).values()
                found += factorial(acceptors) // prod(map(factorial, alike))
    return found


def _histories(begun: Ballots) -> Iterator[Deeds]:
    """List the possible message histories of an acceptor."""
    choices = {NOT_BEGUN: [(False, False)], BEGUN: [(False, False), (True, False)]}
    both = list(product((False, True), repeat=2))
    return product(*(choices.get(each, both) for each in begun))


def _allowed(begun: Ballots, at: int, group: tuple[Deeds, ...], quorum: int) -> bool:
    """Whether some quorum's 1b messages allow the 2a of a ballot, if there is one."""
    if begun[at] in (NOT_BEGUN, BEGUN):
        return True
    reported = [_last_vote(histories, at) for histories in group if histories[at][0]]
    for highest in set(reported):
        enough = sum(each <= highest for each in reported) >= quorum
        if enough and (highest == -1 or begun[highest] == begun[at]):
            return True
    return False


def _last_vote(histories: Deeds, before: int) -> int:
    return max((at for at in range(before) if histories[at][1]), default=-1)


def states_of_one_ballot(acceptors: int, values: int, quorum: int) -> int:
    """Count in closed form: nothing, 1a alone, or 2a after a quorum has sent 1b."""
    promising = sum(comb(acceptors, some) for some in range(quorum, acceptors + 1))
    count: int = 1 + 2**acceptors * (1 + values * promising)
    return count


def states_of_two_ballots(acceptors: int, values: int, quorum: int) -> int:
    """Count in closed form: ballots are independent, unless their values conflict.

    The second ballot may have another value only if a quorum has sent its 1b and no 2b of the first
    ballot. Each remaining acceptor may have sent either message, both or neither.
    """
    sizes = range(quorum, acceptors + 1)
    either: int = 2**acceptors * sum(comb(acceptors, some) for some in sizes)
    free: int = sum(comb(acceptors, some) * 3 ** (acceptors - some) for some in sizes)
    excluded = values * (values - 1) * either * (either - free)
    return states_of_one_ballot(acceptors, values, quorum) ** 2 - excluded
