"""The adapter for mutable Python objects."""
