"""The model checker: semantics, explorers, traces and the command line.

This package is internal. docs/api/index.md lists the modules to import instead.
"""
