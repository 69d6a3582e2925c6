"""The quorum register: model and mutants."""
