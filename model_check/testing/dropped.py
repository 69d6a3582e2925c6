"""Fails a test that has *dropped* a report: the report is false, and the test never looked at it.

This test would otherwise pass, although the model is VIOLATED::

    def test_queue():
        check(model())

While a test or a fixture runs, the public functions return a failing report as a
:class:`.WatchedReport`, which notices each look. Its *owner* is that test or fixture, and its
*readers* are the tests that have the chance to look: that one test, or all that share the fixture.
The last reader fails, if all others have passed. One that failed, was skipped, or ran in another
process of xdist may be the one that would have looked.

pytest loads this module in every session, so it imports little until there is a report.
"""

from collections.abc import Callable, Generator, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field
from functools import cached_property, partial
from typing import TYPE_CHECKING, Any, NamedTuple

import pytest

from paxiom.model_check.report.watching import WATCHERS

if TYPE_CHECKING:
    from paxiom.model_check.testing.watched_report import Watch

MAX_LISTED = 5  # the further reports whose headlines a failure shows


@dataclass(eq=False)
class Owner:
    """A test, or one instance of a fixture."""

    place: str  # as in "check() returned this report in the fixture 'broken'"
    find_readers: Callable[[], set[str]]
    lost: list[Watch] = field(default_factory=list)  # not kept by a fixture, so no test can look

    @cached_property
    def readers(self) -> set[str]:
        """The ids of the tests that can look at its reports."""
        return self.find_readers()


class Returned(NamedTuple):
    """A failing report, and who got it from which function."""

    watch: Watch
    function: str
    owner: Owner


class DroppedReports:
    """The hooks of pytest that find dropped reports."""

    def __init__(self) -> None:
        self._returned: list[Returned] = []
        self._has_passed: dict[str, bool] = {}  # so far, for each test that has begun
        self._current = ""  # the id of the test that is running

    @pytest.hookimpl(tryfirst=True)
    def pytest_runtest_logstart(self, nodeid: str) -> None:
        """Begin a test, which a plugin may run more than once."""
        self._current = nodeid
        self._has_passed[nodeid] = True

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        """Record the outcome of a phase of a test, or of a subtest."""
        if not report.passed:
            self._has_passed[report.nodeid] = False

    @pytest.hookimpl(wrapper=True)
    def pytest_fixture_setup(
        self, fixturedef: pytest.FixtureDef[object], request: pytest.FixtureRequest
    ) -> Generator[None, object, object]:
        """Watch the reports of a fixture, until it is torn down."""
        __tracebackhide__ = True
        readers = partial(_readers_of, fixturedef, request, self._current)
        owner = Owner(f" in the fixture {fixturedef.argname!r}", readers)
        request.addfinalizer(partial(self._forget, owner))
        with self._watching(owner):
            value = yield
        owner.lost = [
            found.watch
            for found in self._returned
            if found.owner is owner and not found.watch.is_kept
        ]
        return value

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_call(self, item: pytest.Item) -> Generator[None]:
        """Fail a test that has dropped a report.

        A test of unittest raises nothing here, but pytest reports its failure or skip, not ours.
        """
        __tracebackhide__ = True
        owner = Owner("", lambda: {item.nodeid})
        try:
            with self._watching(owner):
                yield
            self._fail_if_dropped(item, self._returned)
        finally:
            self._forget(owner)

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_teardown(self, item: pytest.Item) -> Generator[None]:
        """Treat a report that a teardown makes and drops as an ``assert`` that fails there."""
        __tracebackhide__ = True
        owner = Owner(" in a teardown", lambda: {item.nodeid})
        try:
            with self._watching(owner):
                yield
            self._fail_if_dropped(item, [found for found in self._returned if found.owner is owner])
        finally:
            self._forget(owner)

    @contextmanager
    def _watching(self, owner: Owner) -> Iterator[None]:
        """Give ``owner`` the reports of all calls that begin during the block, in any thread."""
        WATCHERS.append(partial(self._call, owner))
        try:
            yield
        finally:
            WATCHERS.pop()

    def _call(
        self,
        owner: Owner,
        function: Callable[..., Any],
        arguments: Sequence[object],
        options: Mapping[str, object],
    ) -> object:
        __tracebackhide__ = True
        from paxiom.model_check.testing import watched_report  # noqa: PLC0415 - see above

        for argument in (*arguments, *options.values()):
            watched_report.mark_as_read(argument)
        report = function(*arguments, **options)
        if report:
            return report
        watch = watched_report.Watch(report)
        copy = watch.hand_out()
        self._returned.append(Returned(watch, function.__name__, owner))
        return copy

    def _forget(self, owner: Owner) -> None:
        for found in [found for found in self._returned if found.owner is owner]:
            self._returned.remove(found)  # in place, since a thread may be appending

    def _fail_if_dropped(self, item: pytest.Item, candidates: Sequence[Returned]) -> None:
        __tracebackhide__ = True
        dropped = [
            found
            for found in candidates
            if found.watch.is_unread and item.nodeid in found.owner.readers and self._is_due(found)
        ]
        if dropped and self._has_passed.get(item.nodeid):
            pytest.fail(_message(dropped), pytrace=False)

    def _is_due(self, found: Returned) -> bool:
        """Whether no test is left that could look at a report."""
        owner = found.owner
        return found.watch in owner.lost or all(map(self._has_passed.get, owner.readers))


def _readers_of(
    fixture: pytest.FixtureDef[object], request: pytest.FixtureRequest, first: str
) -> set[str]:
    """Return the tests that share the instance of a fixture which the test ``first`` has set up."""
    name = fixture.argname

    def shares_instance(item: pytest.Item) -> bool:
        if name not in getattr(item, "fixturenames", ()):
            return False
        indices = item.callspec.indices if hasattr(item, "callspec") else {}
        return fixture.params is None or indices.get(name) == getattr(request, "param_index", None)

    in_scope = [item for item in request.session.items if request.node in item.listchain()]
    readers = {item.nodeid for item in in_scope if shares_instance(item)}
    # If the fixture was not declared, but fetched by getfixturevalue(), any test may do the same.
    return readers if first in readers else {item.nodeid for item in in_scope}


def _message(dropped: Sequence[Returned]) -> str:
    first, *others = dropped
    name = first.function
    call = "report.strict()" if name == "strict" else f"{name}(...)"
    nobody = "no test that uses the fixture" if len(first.owner.readers) > 1 else "the test never"
    lines = [
        f"{name}() returned a failing report{first.owner.place}, and {nobody} looked at it:",
        "",
        str(first.watch.report),
        "",
        f"{name}() does not raise if its report fails, so write `assert {call}`.",
        f"If the failure is expected, write `assert not {call}`, or read the report's verdict.",
    ]
    if others:
        lines += ["", "These were not looked at either:"]
        lines += [f"  {found.watch.report.headline}" for found in others[:MAX_LISTED]]
    if len(others) > MAX_LISTED:
        lines.append(f"  and {len(others) - MAX_LISTED:,} more")
    return "\n".join(lines)
