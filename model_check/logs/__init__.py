"""Trace validation: checks that a model explains the log of a real system."""
