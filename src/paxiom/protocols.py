"""The built-in models: each function returns a :class:`~paxiom.Model`.

``paxiom check raft-pre-vote`` checks ``raft_pre_vote()``. To extend that model, subclass
``RaftPreVoteModel``: see :class:`~paxiom.Parameters`. The protocols themselves are in
:mod:`paxiom.impl`.
"""

from paxiom._lazy import attach

# The names are listed in protocols.pyi.
__getattr__, __dir__, __all__ = attach(__name__, __file__)
