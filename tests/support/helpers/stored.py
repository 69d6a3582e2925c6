"""Find the files that released versions of paxiom wrote, and compare directories."""

import json
from hashlib import sha256
from pathlib import Path
from typing import Any

import pytest

STORED = Path(__file__).parents[2] / "released/stored"
RELEASES = "0.1.0", "0.2.0"  # the oldest first

# For what no release affects, such as the refusal of a file from a newer one.
latest_release = pytest.mark.parametrize("release", RELEASES[-1:], indirect=True)


def since(release: str) -> pytest.MarkDecorator:
    """Run a test only on the files of this release and later ones."""
    return pytest.mark.parametrize("release", RELEASES[RELEASES.index(release) :], indirect=True)


def load(file: Path | str) -> Any:
    """Return the content of a JSON file."""
    return json.loads(Path(file).read_bytes())


def save(file: Path | str, content: Any) -> None:
    """Write a JSON file."""
    Path(file).write_text(json.dumps(content), encoding="ascii")


def checksums(folder: Path | str) -> dict[str, str]:
    """Return the SHA-256 of each file below a folder, by relative path. Bytecode is left out."""
    return {
        path.relative_to(folder).as_posix(): sha256(path.read_bytes()).hexdigest()
        for path in Path(folder).rglob("*")
        if path.is_file() and "__pycache__" not in path.parts
    }
