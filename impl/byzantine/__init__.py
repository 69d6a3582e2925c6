"""Byzantine fault-tolerant protocols."""
