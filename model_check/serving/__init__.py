"""Running a service for a user: the scan that admits it, and nodes inside an application."""
