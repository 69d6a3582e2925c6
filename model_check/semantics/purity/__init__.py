"""Checks that a model's code is pure, on which the caches of every explorer depend."""
