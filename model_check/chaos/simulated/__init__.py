"""Clusters in a simulated world: the same code as on real machines, and the same run each time."""
