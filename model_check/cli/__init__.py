"""The ``paxiom`` command line; each command is a module in ``commands``."""
