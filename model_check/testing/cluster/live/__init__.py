"""Fault injection into a cluster of real processes."""
