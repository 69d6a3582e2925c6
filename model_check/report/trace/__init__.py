"""Recorded traces: the file format, and analyses of a trace's messages and causality."""
