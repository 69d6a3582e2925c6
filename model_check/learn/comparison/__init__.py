"""Protocols side by side: message delays, message counts and fault tolerance."""
