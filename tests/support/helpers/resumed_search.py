"""A search that is repeatedly stopped and resumed."""

import json
from itertools import cycle
from pathlib import Path
from unittest.mock import patch

from paxiom import Model
from paxiom.model_check.explore import checkpoints
from paxiom.model_check.explore.check import search
from paxiom.model_check.explore.checkpoints import MANIFEST
from paxiom.model_check.explore.engine import search as engine_search
from paxiom.model_check.explore.engine.limits import Watchdog
from paxiom.model_check.explore.plan import Options
from paxiom.model_check.explore.result import Result


def _saved_search(directory: Path) -> str:
    """Return the manifest, without the parts that differ between checkpoints of the same search."""
    manifest = json.loads((directory / MANIFEST).read_bytes())
    manifest["files"] = sorted(manifest["files"].values())  # lengths and checksums, without names
    return json.dumps(manifest | dict.fromkeys(("number", "tables", "generation", "checksum")))


def explore_in_stages(model: Model, directory: Path, rounds: int) -> tuple[Result, int]:
    """Stop and resume every ``rounds`` supersteps; return the result and the number of stages."""
    reasons = cycle([*[None] * (rounds - 1), "paused"])
    seen = set[str]()
    with (
        patch.object(Watchdog, "after_superstep", lambda _: next(reasons)),
        patch.object(
            engine_search, "RESTART_THRESHOLD", 4
        ),  # restart as early as a large search would
        patch.object(checkpoints, "_flush", lambda file: file.flush()),
    ):
        for stage in range(1, 10_000):
            result = search(
                model, Options(checkpoint=directory, resume=directory if stage > 1 else None)
            )
            if not result.stopped:
                return result, stage
            saved = _saved_search(directory)
            assert saved not in seen, f"the search makes no progress in stage {stage}"
            seen.add(saved)
    raise AssertionError("the search takes too many stages")
