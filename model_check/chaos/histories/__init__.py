"""Recording and showing histories of client operations."""
