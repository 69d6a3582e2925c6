"""Reports, and their forms: text, JSON, JUnit, annotations and baselines."""
