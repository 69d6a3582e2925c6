"""End-to-end verification of an implementation: refinement, proofs and quorum theorems."""
