"""Stable storage: a node's data directory, and its write-ahead log."""
