"""Testing with pytest and Hypothesis.

The ``model_check`` fixture needs no import: installing paxiom registers its pytest plugin.
"""

from paxiom._lazy import attach

# The names are listed in testing.pyi.
__getattr__, __dir__, __all__ = attach(__name__, __file__)
