"""Fault injection for the runtime, simulated and live, and linearizability of its histories."""
