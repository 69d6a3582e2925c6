"""Reports for CI: JUnit XML, GitHub annotations, and baselines of state counts."""
