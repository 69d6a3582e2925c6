"""The trace viewer, a self-contained HTML page."""
