"""Consensus protocols in pure Python, each following its paper, and the runtime that runs them.

The protocols are public. :mod:`paxiom.impl.runtime` is internal: use :func:`paxiom.serve` and
:func:`paxiom.connect`.
"""
