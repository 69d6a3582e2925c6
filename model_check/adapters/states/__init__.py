"""The stored state of a mutable node: reading, freezing and comparing its objects."""
