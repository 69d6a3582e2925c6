"""HotStuff: models and mutants."""
