"""The subcommands of ``paxiom cluster``, which run and operate a replicated service."""
