"""End a Hypothesis test at an interruption.

Hypothesis takes a timeout, a debugger's quit or a lack of memory for a failure. It would repeat the
example, which would then hang or open the debugger again, and present it as a counterexample.
"""

from collections.abc import Iterator
from contextlib import contextmanager

from hypothesis import currently_in_test_context
from hypothesis.control import BuildContext, current_build_context
from hypothesis.internal.conjecture.data import DataObserver

from paxiom.impl.interruptions import Exhausted, TimedOut, exhaustion, is_interruption

__tracebackhide__ = True  # pytest shows no frame of this module


@contextmanager
def stopping_at_interruption(context: BuildContext | None = None) -> Iterator[None]:
    """Replace an interruption of the block by one that Hypothesis does not catch.

    A cleanup must give the ``context`` of its example, which is then no longer the current one.
    """
    try:
        yield
    except BaseException as error:
        if not is_interruption(error):
            raise
        if currently_in_test_context():
            context = current_build_context()
        if context:
            # Hypothesis would record that the example ended early, and call the test flaky.
            context.data.observer = DataObserver()
        if reason := exhaustion(error):
            stop = Exhausted(reason)
            stop.add_note("INCOMPLETE: the machine has ended the test, and nothing is claimed.")
            raise stop.with_traceback(error.__traceback__) from None
        is_quit = isinstance(error, KeyboardInterrupt | SystemExit | Exception)
        kind = KeyboardInterrupt if is_quit else TimedOut
        raise kind(str(error)).with_traceback(error.__traceback__) from None


def interruption_behind(
    error: BaseException | None, outer: BaseException | None
) -> BaseException | None:
    """Return the interruption that ended an example, even if the teardown has failed after it.

    ``outer`` is an exception that was being handled before the example began.
    """
    while error is not None and error is not outer:
        if is_interruption(error):
            return error
        error = error.__context__
    return None
