"""Third-party tools that read our output. A test is skipped if its tool is not installed.

With PAXIOM_REQUIRE_TOOLS=1 it fails instead.
"""

import json
import os
import shutil
import subprocess
from pathlib import Path
from typing import NoReturn

import pytest

from support.helpers.checkout import SOURCE

PARSER = Path(__file__).parents[1] / "oracles" / "mermaid_parse.mjs"


def tool(name: str, *words: str, stdin: bytes = b"") -> bytes:
    """Run a tool, assert that it succeeds, and return its output."""
    found = shutil.which(name) or missing(f"{name} is not installed")
    ran = subprocess.run(  # noqa: S603 - a program that a test names
        [found, *words], input=stdin, capture_output=True, check=False
    )
    assert ran.returncode == 0, ran.stderr.decode()
    assert not ran.stderr, ran.stderr.decode()
    return ran.stdout


def mermaid_kinds(*diagrams: bytes) -> list[str]:
    """The result of Mermaid's own parser for each: its kind, or an error."""
    packages = SOURCE / "build" / "node_modules"
    if not (packages / "mermaid").is_dir():
        missing("mermaid is not installed: make tools")
    texts = json.dumps([diagram.decode() for diagram in diagrams]).encode()
    found: list[str] = json.loads(tool("node", str(PARSER), str(packages), stdin=texts))
    return found


def missing(what: str) -> NoReturn:
    """Skip the test, or fail it if all tools are required."""
    if os.environ.get("PAXIOM_REQUIRE_TOOLS") == "1":
        pytest.fail(what)
    pytest.skip(what)


def missing_library(what: str) -> NoReturn:
    """Like :func:`missing`, for a library that an example checks. CI always requires those."""
    if os.environ.get("PAXIOM_REQUIRE_LIBRARIES") == "1":
        pytest.fail(what)
    missing(what)
