"""The covering search, which stores only states that no other stored state covers.

``search.CoveringSearch`` is the entry point. docs/reduction.md says why it is exact.
"""
