"""Protocols side by side: delays, messages, and how many nodes may stop."""
