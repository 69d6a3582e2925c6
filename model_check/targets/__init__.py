"""Resolves names and options on the command line to models, specs, services and searches."""
