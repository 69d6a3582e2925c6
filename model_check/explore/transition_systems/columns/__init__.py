"""Evaluates a function of the model in many states at once. Start at :mod:`.evaluator`."""
