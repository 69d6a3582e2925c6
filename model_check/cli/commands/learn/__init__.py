"""The subcommands of ``paxiom learn``, which teach consensus."""
