"""Keep a node from the real machine and from other nodes, and limit the time of its events."""
