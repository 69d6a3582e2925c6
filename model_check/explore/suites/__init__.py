"""Runs the rows of a suite or of a sweep, in this process, in workers or on Ray."""
