"""Raft: models, refinement mappings and mutants."""
