"""Writes the walks of a simulation to a directory, as test cases for an implementation."""

import json
from pathlib import Path

from paxiom.model_check.base.files import FileError, write_file
from paxiom.model_check.base.layout import count
from paxiom.model_check.model.model import Model
from paxiom.model_check.semantics.trace import Trace
from paxiom.model_check.traces.export.itf import RunConverter
from paxiom.model_check.traces.stale import EXPORTED_RUN


class RunWriter:
    """Writes run-001.itf.json, run-002.itf.json and so on."""

    def __init__(self, model: Model, directory: Path, runs: int) -> None:
        """Remove the runs of an earlier command, which a test would take for current ones."""
        self._converter = RunConverter(model)
        self._directory = directory
        self._digits = max(len(str(runs)), 3)
        self._written = 0
        try:
            directory.mkdir(parents=True, exist_ok=True)
            for path in directory.iterdir():
                if EXPORTED_RUN.fullmatch(path.name):
                    path.unlink()
        except (OSError, ValueError) as error:  # a path may have a null byte
            problem = getattr(error, "strerror", error)
            raise FileError(f"cannot write to the directory {directory}: {problem}") from None

    def write(self, trace: Trace) -> None:
        """Write the next run."""
        content = json.dumps(self._converter.to_itf(trace), separators=(",", ":"))
        name = f"run-{self._written + 1:0{self._digits}}.itf.json"
        write_file(self._directory / name, f"{content}\n")
        self._written += 1

    def __str__(self) -> str:
        return f"{count(self._written, 'run')} in ITF, to {self._directory}"
