"""Simulated and live fault injection for the runtime, and linearizability checks of histories."""
