"""Runs the prover, and reports proofs, inference and the chain from code to spec."""
