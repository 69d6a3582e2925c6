"""Inference of inductive invariants; :func:`~paxiom.proofs.inference.infer.infer` starts it."""
