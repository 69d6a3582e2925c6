"""The parameters of a model function: their options, their ranges, and the rows of a suite."""
