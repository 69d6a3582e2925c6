"""Teaching material. Only the command line imports it."""
