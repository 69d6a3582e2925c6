"""Writes logs of JSON lines."""

import json
from collections.abc import Iterable
from pathlib import Path


def write_log(path: Path | str, lines: Iterable[object]) -> Path:
    """Write each value as a line, and return the path."""
    Path(path).write_text("".join(f"{json.dumps(line)}\n" for line in lines))
    return Path(path)
