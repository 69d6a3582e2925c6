"""Proofs for any number of nodes: the specs of ``paxiom.spec``, checked by SMT solvers.

:mod:`~paxiom.proofs.obligations` derives the proof obligations, :mod:`~paxiom.proofs.prove`
discharges them, :mod:`~paxiom.proofs.vacuity` shows that the proofs are not vacuous, and
:mod:`~paxiom.proofs.audit` reports which guards, axioms and invariants the proofs need.
"""
