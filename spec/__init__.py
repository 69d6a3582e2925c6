"""Properties and first-order specs, each written once and shared by every checker."""
