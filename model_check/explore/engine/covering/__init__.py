"""The covering search, which stores only states that no other stored state covers.

``search.cover`` is the entry point. docs/explanation/reduction.md explains why it is sound.
"""
