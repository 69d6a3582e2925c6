"""``paxiom explore``: stepping through a model interactively in the trace viewer."""
