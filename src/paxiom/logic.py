"""First-order specs, refinement checking and proofs of inductive invariants.

A spec is a transition system in the style of Ivy (Padon et al., PLDI 2016).
"""

from paxiom._lazy import attach

# The names are listed in logic.pyi.
__getattr__, __dir__, __all__ = attach(__name__, __file__)
