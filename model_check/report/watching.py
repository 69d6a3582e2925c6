"""Lets the pytest plugin see each report that a public function returns.

A test that calls ``check(model)`` without ``assert`` would pass whatever the verdict.
testing/dropped.py fails such a test. Outside pytest, there is no watcher, and nothing is kept.
"""

from collections.abc import Callable
from functools import wraps
from typing import Any

WATCHERS: list[Callable[..., Any]] = []  # the last one is given each call, and makes it


def watched[**Arguments, Result](
    function: Callable[Arguments, Result],
) -> Callable[Arguments, Result]:
    """Decorate a public function that returns a report, and does not raise if that fails."""

    @wraps(function)
    def call(*arguments: Arguments.args, **options: Arguments.kwargs) -> Result:
        __tracebackhide__ = True
        for watcher in WATCHERS[-1:]:  # a slice, since another thread may empty the list
            result: Result = watcher(function, arguments, options)
            return result
        return function(*arguments, **options)

    return call
