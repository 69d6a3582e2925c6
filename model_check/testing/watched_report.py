"""A failing report that notices when somebody looks at it; dropped.py explains why."""

import sys
import weakref
from typing import Any

from msgspec import structs

from paxiom.model_check.report.report import Report

PUBLIC = frozenset(name for name in dir(Report) if not name.startswith("_"))


class Watch:
    """Hands out a copy of ``report``, and records whether a test still has to look at that."""

    def __init__(self, report: Report) -> None:
        self.report = report
        self.is_unread = True

    def hand_out(self) -> Report:
        """Return the copy for the test."""
        copy = WatchedReport(**structs.asdict(self.report))
        vars(copy)["watch"] = self
        self._copy = weakref.ref(copy)
        self._excuse_if_example_ends_early()
        return copy

    @property
    def is_kept(self) -> bool:
        """Whether anybody still has the copy, and so could look at it."""
        return self._copy() is not None

    def _excuse_if_example_ends_early(self) -> None:
        """An example that Hypothesis discards, as after ``assume``, is like a skipped test."""
        control = sys.modules.get("hypothesis.control")  # slow to import, if no test uses it
        if control is None or not control.currently_in_test_context():
            return
        outer = sys.exception()  # one that was being handled before

        def at_end_of_example() -> None:
            if sys.exception() not in (None, outer):
                self.is_unread = False

        control.cleanup(at_end_of_example)


class WatchedReport(Report, frozen=True, dict=True, weakref=True):
    """Behaves as a Report. Its truth, text and parts are all derived from public attributes.

    Other names are no look, since pytest probes a value for some, such as ``__await__``.
    """

    def __getattribute__(self, name: str) -> Any:
        if name in PUBLIC:
            mark_as_read(self)
        return super().__getattribute__(name)

    # msgspec implements these without reading an attribute.

    def __eq__(self, other: object) -> bool:
        return _plain(self) == (_plain(other) if isinstance(other, WatchedReport) else other)

    def __ne__(self, other: object) -> bool:
        return not self == other

    def __hash__(self) -> int:
        return hash(_plain(self))

    def __copy__(self) -> Report:
        return _plain(self)

    def __replace__(self, **changes: Any) -> Report:
        return self.replace(**changes)

    def __reduce__(self) -> str | tuple[Any, ...]:
        return _plain(self).__reduce__()

    def replace(self, **changes: Any) -> Report:
        """Return a plain copy with other attributes."""
        return _plain(self).replace(**changes)


def mark_as_read(value: object) -> None:
    """Count a look at ``value``, if it is a watched report."""
    if isinstance(value, WatchedReport) and (watch := vars(value).get("watch")):
        watch.is_unread = False


def _plain(report: WatchedReport) -> Report:
    mark_as_read(report)
    return Report(**structs.asdict(report))
