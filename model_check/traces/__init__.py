"""Recorded traces: their file format, their analysis, and their forms for a reader."""
