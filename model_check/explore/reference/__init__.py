"""The explorers in plain Python, which share one breadth-first search."""
