"""Distributed search: one state space, partitioned over several machines."""
