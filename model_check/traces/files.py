"""Read and write trace files: JSON in the format of :mod:`paxiom.model_check.traces.format`.

Files are untrusted input. A file with a missing field or a wrong type is rejected, and so is one
from a newer paxiom. Every released version of the format must stay readable; the first was 6.
"""

import json
import re
from functools import partial
from hashlib import sha256
from pathlib import Path

import msgspec

from paxiom.model_check.base.errors import UserError
from paxiom.model_check.base.files import FileError, reading, write_file
from paxiom.model_check.base.json_values import MAX_NESTING, Json, is_too_deep, read_json
from paxiom.model_check.traces.format import VERSION, TraceDocument

FORMAT = "paxiom trace"
REPORT_FORMAT = "paxiom report"
NAME_MAX = 100  # characters of a name that a file name keeps
MAX_BYTES = 1_000_000_000  # each step has the whole state of its node

_to_builtins = partial(msgspec.to_builtins, enc_hook=str.__str__)  # a Reason becomes its text


class TraceFileError(UserError):
    """A file is not a trace that this version can read; the message explains why."""


def file_stem(name: str, key: str) -> str:
    """Return a portable file name stem that shows ``name`` and is unique to ``key``."""
    slug = re.sub(r"[^\w.-]+", "-", name).strip("-.")[:NAME_MAX] or "model"
    return f"{slug}-{sha256(key.encode()).hexdigest()[:8]}"


def dumps(document: object) -> str:
    """Serialize records or plain data as ASCII-only JSON."""
    return json.dumps(document, default=_to_builtins, indent=1) + "\n"


def save(document: TraceDocument, path: Path) -> None:
    """Write ``document`` to a file; raise FileError if that fails, or no command could read it."""
    write_file(path, trace_file(document))


def trace_file(document: TraceDocument) -> bytes:
    """Return the content of a trace's file; raise FileError if :func:`load` would refuse it."""
    text = dumps(document)
    require_readable(document, text)
    return text.encode()


def require_readable(document: object, text: str) -> None:
    """Raise FileError if a trace or a report, whose JSON is ``text``, is beyond the limits."""
    if len(text) > MAX_BYTES:
        raise FileError(f"the trace is not saved: it is larger than {MAX_BYTES // 10**6:,} MB")
    if is_too_deep(_to_builtins(document)):
        raise FileError(f"the trace is not saved: it has over {MAX_NESTING} levels of nesting")


def load(path: Path | None) -> TraceDocument:
    """Read a trace from a file, or from standard input if there is no path."""
    try:
        with reading(path, MAX_BYTES) as content:
            return parse(str(path or "standard input"), content)
    except FileError as error:
        raise TraceFileError(str(error)) from None


def parse(name: str, content: bytes | bytearray) -> TraceDocument:
    """Parse a trace file, or extract the trace from the saved report of a check."""
    try:
        document = read_json(content)
    except ValueError as error:
        raise TraceFileError(
            f"{name} is not a trace, or is truncated: it is not JSON ({error})"
        ) from None
    trace = _trace_in(name, document)
    if type(trace["version"]) is int and trace["version"] > VERSION:
        raise TraceFileError(
            f"{name} is from a newer paxiom: it has version {trace['version']} of the trace "
            f"format, and this paxiom reads up to {VERSION}. Upgrade paxiom"
        )
    if trace["version"] != VERSION or isinstance(trace["version"], bool):
        version = json.dumps(trace["version"])[:20]
        raise TraceFileError(
            f"{name} has version {version} of the trace format; this paxiom reads {VERSION}. "
            "Record the trace again, or open it with the paxiom that wrote it"
        )
    try:
        return msgspec.convert(trace, TraceDocument)
    except (msgspec.ValidationError, UnicodeEncodeError) as error:
        # A UnicodeEncodeError means that a string contains a lone surrogate.
        raise TraceFileError(f"{name} is not a valid trace: {error}") from None


def _trace_in(name: str, document: Json) -> dict[str, Json]:
    match document:
        case {"format": str(file_format), "trace": dict(trace)} if file_format == REPORT_FORMAT:
            return _trace_in(name, trace)
        case {"format": str(file_format), "verdict": verdict} if file_format == REPORT_FORMAT:
            raise TraceFileError(f"{name} is a report without a trace: its verdict is {verdict}")
        case {"format": str(file_format), "version": _} if file_format == FORMAT:
            return dict(document)
        case _:
            raise TraceFileError(
                f'{name} is not a trace: it lacks "format": "{FORMAT}" and a "version"'
            )
