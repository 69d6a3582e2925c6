"""Deterministic simulation: the real runtime code on simulated clocks, networks and disks."""
