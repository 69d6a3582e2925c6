"""The model checker: semantics, explorers, traces and the command line.

This package is internal. Import from :mod:`paxiom`, :mod:`paxiom.testing`, :mod:`paxiom.logic`
or :mod:`paxiom.protocols` instead.
"""
