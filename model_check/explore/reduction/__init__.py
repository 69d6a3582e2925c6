"""Reductions that need no native code: symmetry and unbounded rounds."""
