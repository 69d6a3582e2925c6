"""Mutants of Raft and of its extensions."""
