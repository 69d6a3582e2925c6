"""Testing models with pytest and Hypothesis."""
