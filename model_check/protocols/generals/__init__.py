"""The Byzantine generals: model and mutants."""
