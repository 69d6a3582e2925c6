"""Third-party tools that read our output. A test is skipped if its tool is not installed.

With PAXIOM_REQUIRE_TOOLS=1 it fails instead.
"""

import os
import shutil
import subprocess
from typing import NoReturn

import pytest


def tool(name: str, *words: str, stdin: bytes = b"") -> bytes:
    """Run a tool, assert that it succeeds, and return its output."""
    found = shutil.which(name) or missing(f"{name} is not installed")
    ran = subprocess.run(  # noqa: S603 - a program that a test names
        [found, *words], input=stdin, capture_output=True, check=False
    )
    assert ran.returncode == 0, ran.stderr.decode()
    assert not ran.stderr, ran.stderr.decode()
    return ran.stdout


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
