"""Sweeps: a time budget spent on many configurations of one model function."""
