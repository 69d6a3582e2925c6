"""Reads the time of each line: a number, or a date or a time of day in ISO 8601.

Times are decimals, so that two lines which are exactly the skew apart count as that.
"""

import json
from collections.abc import Iterator, Sequence
from contextlib import suppress
from datetime import UTC, date, datetime, time, timedelta
from decimal import Decimal, InvalidOperation

from paxiom.model_check.base.errors import UserError
from paxiom.model_check.logs.reading import Line, Log
from paxiom.model_check.semantics.purity.calls import polled

EPOCH = datetime(1970, 1, 1, tzinfo=UTC)
MICROSECOND = timedelta(microseconds=1)
MAX_DIGITS = 28  # before the point; decimals would round a larger number


def with_times(logs: Sequence[Log], key: str, skew: Decimal) -> list[list[Line]]:
    """Return the lines of each log with their times; raise UserError if those cannot order them."""
    kinds: dict[str, Line] = {}
    return [list(_with_times(log, key, skew, kinds)) for log in logs]


def _with_times(log: Log, key: str, skew: Decimal, kinds: dict[str, Line]) -> Iterator[Line]:
    latest = None
    for line in polled(log.lines):
        kind, seconds = _time_of(line, key)
        kinds.setdefault(kind, line)
        if len(kinds) > 1:
            first, second = (f"{example} has {name}" for name, example in kinds.items())
            raise UserError(f"the times cannot be compared: {first}, but {second}")
        if latest and latest.time - seconds > skew:
            raise UserError(
                f"{line} is older than {latest} by {(latest.time - seconds).normalize():f}, which "
                "is more than --max-skew. Raise that, or correct the times. A log that passes "
                "midnight needs dates, and one of several processes may need --process-key"
            )
        timed = line._replace(time=seconds)
        latest = timed if latest is None or seconds > latest.time else latest
        yield timed


def _time_of(line: Line, key: str) -> tuple[str, Decimal]:
    """Return the kind of a line's time, and its value."""
    value = line.value_at(key, "--time-key")
    if type(value) in (int, float, str):
        with suppress(InvalidOperation):
            if (number := Decimal(str(value))).is_finite() and number.adjusted() < MAX_DIGITS:
                return "a number", number
        with suppress(TypeError, ValueError):
            return _moment("a date", datetime.fromisoformat(value))
        with suppress(TypeError, ValueError):
            return _moment(
                "a time of day", datetime.combine(date(1970, 1, 1), time.fromisoformat(value))
            )
    raise UserError(
        f"{line} has the time {json.dumps(value)[:60]}, which is neither a number nor ISO 8601, "
        'such as "2027-01-09T22:07:48.290Z"'
    )


def _moment(kind: str, moment: datetime) -> tuple[str, Decimal]:
    since = moment.replace(tzinfo=moment.tzinfo or UTC) - EPOCH
    zone = "with" if moment.tzinfo else "without"
    return f"{kind} {zone} a time zone", Decimal(since // MICROSECOND).scaleb(-6)
