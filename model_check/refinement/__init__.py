"""Bounded checking that an implementation refines its spec."""
