"""PBFT: model, refinement mapping and mutants."""
