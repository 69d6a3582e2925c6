"""The runtime, which runs protocol nodes: the only code in impl with I/O or randomness."""
