"""Deterministic simulator: the real runtime code on simulated clocks, networks and disks."""
