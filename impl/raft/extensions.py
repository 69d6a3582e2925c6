"""Which extensions of Raft may be combined.

Extensions are not orthogonal. A lease can outlive the configuration that granted it, or remain in
force after a leadership transfer has deposed its holder. A witness could be chosen as a transferee,
or the rules for membership changes could allow it to campaign. So only the combinations that this
package defines and tests are supported:

- ``TransferRaft`` includes ``PreVoteRaft``.
- ``FollowerReadRaft`` and ``LeaseRaft`` each include ``ReadIndexRaft``.
- ``LeaseTransferRaft`` combines leases and leadership transfer.
- ``FullRaft`` has everything except witnesses and leases, and ``FullLeaseRaft`` adds leases.
"""

from typing import Any


def check_extensions(cls: Any) -> None:
    """Raise TypeError unless a subclass of Raft has a supported combination of extensions."""
    built_in = [base for base in cls.__mro__ if base.__module__.startswith(f"{__package__}.")]
    # Avoid ``issubclass``: calling it while an ABC is being created would fill the caches of that
    # ABC's base class.
    leaves = [a for a in built_in if not any(a in b.__mro__[1:] for b in built_in)]
    if len(leaves) > 1:
        names = " and ".join(base.__name__ for base in leaves)
        raise TypeError(
            f"{cls.__name__}: combining {names} is not supported, because extensions interact; "
            "inherit from FullRaft or FullLeaseRaft in paxiom.impl.raft.full"
        )
    for base in built_in:
        if not issubclass(cls.state, base.state):
            raise TypeError(
                f"{cls.__name__}.state must be a subclass of {base.state.__name__}, which "
                f"{base.__name__} requires"
            )
