"""From a name on the command line to a model, with its options and its mutant."""
