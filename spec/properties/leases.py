"""The rule that makes a leader's lease safe, for any protocol.

Source: Cary Gray and David Cheriton, "Leases: An Efficient Fault-Tolerant Mechanism for Distributed
File Cache Consistency", SOSP 1989. A stale read takes a write and two reads, so this rule fails at
smaller bounds than linearizability does.
"""

from typing import Any

from paxiom.spec.properties.replicated_log import Names
from paxiom.spec.property import Explanation, Subject, always


def _elected_too_early(names: Names, _holder: Any, _other: Any) -> Explanation:
    return Explanation(f"{names[1]} has been elected, but {names[0]} still holds its lease.")


@always(Subject.PAIR, explain=_elected_too_early)
def no_election_during_lease(holder: Any, other: Any) -> bool:
    """No node is elected while an earlier leader holds a lease.

    It reads ``holds_lease``, ``leads`` and ``term`` of each observation.
    """
    return not (holder.holds_lease and other.leads and other.term > holder.term)
