"""Find the files that released versions of paxiom wrote, and compare directories."""

import json
from hashlib import sha256
from pathlib import Path
from typing import Any

STORED = Path(__file__).parents[2] / "released/stored"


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
