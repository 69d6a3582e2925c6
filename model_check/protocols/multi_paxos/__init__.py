"""Multi-Paxos: models, refinement mapping and mutants."""
