"""Liveness checking: temporal properties of fair behaviours."""
