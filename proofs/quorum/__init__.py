"""Quorum intersection and availability theorems, proved for every number of nodes.

:mod:`~paxiom.proofs.quorum.counting` defines the language of statements,
:mod:`~paxiom.proofs.quorum.theorems` lists the theorems, and :mod:`~paxiom.proofs.quorum.solving`
proves them and refutes their weakened variants.

An axiom of a spec names the theorem that it follows from: ``@axiom(because="majorities
intersect")``.
"""

from paxiom.proofs.quorum.solving import prove
from paxiom.proofs.quorum.theorems import THEOREMS

__all__ = ["THEOREMS", "prove"]
