"""Suites and sweeps: chooses their rows, runs them, and reports what they found."""
