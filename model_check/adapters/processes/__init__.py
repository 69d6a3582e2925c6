"""The adapter for programs in any language, which run as subprocesses."""
