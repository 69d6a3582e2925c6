"""Quorums, for every number of nodes: which sets share a node, an honest one, or one with data.

:mod:`~paxiom.proofs.quorum.counting` is what statements are made of,
:mod:`~paxiom.proofs.quorum.theorems` are the statements, those that hold and some that do not,
:mod:`~paxiom.proofs.quorum.solving` proves them, and refutes them with looser hypotheses.

An axiom of a spec names the theorem that it follows from: ``@axiom(because="majorities intersect")``.
"""

from paxiom.proofs.quorum.solving import prove
from paxiom.proofs.quorum.theorems import THEOREMS

__all__ = ["THEOREMS", "prove"]
