"""The searches of a transition system, which call its actions directly."""
