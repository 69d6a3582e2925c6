"""Viewstamped Replication: model, refinement mapping and mutants."""
