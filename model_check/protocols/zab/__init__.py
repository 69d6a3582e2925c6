"""Zab: model, refinement mapping and mutants."""
