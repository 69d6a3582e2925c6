"""Script what the watch of a check measures, so that no test depends on the machine."""

from paxiom.model_check.explore import watch


def measure_always(monkeypatch):
    """Measure memory and report progress at every opportunity."""
    monkeypatch.setattr(watch, "MEASURE_SECONDS", 0)
    monkeypatch.setattr(watch, "REPORT_SECONDS", 0)


def script_seconds(monkeypatch, seconds):
    """Let a function say how long every check has taken."""
    measure_always(monkeypatch)
    monkeypatch.setattr(watch.Clock, "seconds", property(lambda _: seconds()))


def script_memory(monkeypatch, memory):
    """Let a function say how many bytes this process uses."""
    measure_always(monkeypatch)
    monkeypatch.setattr(watch, "used_memory", memory)
