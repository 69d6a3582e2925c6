"""Zyzzyva: model and mutants."""
