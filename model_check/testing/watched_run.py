"""The run that an example of a stateful test extends. stateful.py explains the terms."""

from collections.abc import Callable, Iterator
from typing import Any, Self

from hypothesis import event

from paxiom.model_check.explore.result import Violation
from paxiom.model_check.explore.walks.walk import Walk
from paxiom.model_check.model.model import Model
from paxiom.model_check.run import Run
from paxiom.model_check.semantics.cursor import Cursor
from paxiom.model_check.semantics.declarations import Deliver
from paxiom.model_check.semantics.states import Transition

__tracebackhide__ = True  # pytest shows no frame of this module


class WatchedRun(Run):
    """A run that can follow a schedule, and calls ``watch`` with itself after each step."""

    _shares_caches = True  # the pool keeps them between examples, and checks them

    def __init__(
        self,
        model: Model,
        start: dict[str, int],
        watch: Callable[[WatchedRun], None],
        is_abandoned: Callable[[], bool],
    ) -> None:
        self._watch = watch
        self._is_abandoned = is_abandoned
        self.skipped = ""  # describes the last delivery that a bound has prevented
        super().__init__(model, start=start)

    @property
    def cursor(self) -> Cursor:
        """The steps so far, and what may follow them."""
        return self._cursor

    def follow(self, schedule: Walk) -> None:
        """Take the steps of a schedule, which checks the properties faster than the run would."""
        for cursor in schedule:
            self._cursor = cursor
            if cursor is schedule.cursor:
                self._fail(schedule.violation)
            self._watch(self)

    def settle(self, *args: Any, **kwargs: Any) -> None:
        """Do nothing in the teardown of an example that has failed, or that is discarded."""
        if not self._is_abandoned():
            super().settle(*args, **kwargs)

    def retrace(self, end: Cursor) -> Iterator[None]:
        """Move through a behaviour that ends at ``end``, and yield in each state from here on."""
        here = self._cursor
        cursors = [end]
        while (previous := cursors[-1].previous) and len(previous.trace) >= len(here.trace):
            if here.synchronous and not previous.synchronous:  # GST does not count as a step
                break
            cursors.append(previous)
        for cursor in reversed(cursors):
            self._cursor = cursor
            yield

    def __deepcopy__(self, memo: object) -> Self:
        return self.fork()

    def fail_in_branch(self, violation: Violation) -> None:
        """Raise Violated for a behaviour that has branched off this one."""
        self._fail(violation)

    def _move(self, cursor: Cursor) -> None:
        super()._move(cursor)
        if cursor.previous:  # the move to the initial state is no step
            self._watch(self)

    def _exceed(self, step: Transition) -> None:
        if not isinstance(step.event, Deliver):
            super()._exceed(step)
        self.skipped = f"a delivery was left out, since it exceeds the bound {step.pruned_by!r}"
        event(self.skipped)
