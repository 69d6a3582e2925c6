"""The subcommands of ``paxiom trace``, which work on traces."""
