"""Consensus protocols in pure Python, each following its paper, and the runtime that runs them.

docs/api/index.md says what is public. To use the runtime, call :func:`paxiom.serve` and
:func:`paxiom.connect`.
"""
