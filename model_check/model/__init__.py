"""Models: a protocol, its bounded environment and its properties."""
