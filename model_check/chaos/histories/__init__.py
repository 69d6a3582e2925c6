"""Recording, reading and showing histories of client operations."""
