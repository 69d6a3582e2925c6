"""Reductions that need no native code: symmetry, ample sets and unbounded rounds."""
