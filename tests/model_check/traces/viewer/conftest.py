"""A browser for the tests of this folder."""

from collections.abc import Iterator
from pathlib import Path
from typing import TYPE_CHECKING

import pytest

from support.helpers.browser import LAPTOP, PHONE, Reader, started

if TYPE_CHECKING:
    from playwright.sync_api import Browser


@pytest.fixture(scope="module")
def chromium() -> Iterator[Browser]:
    """Start the browser for one module: its event loop would break later asyncio tests."""
    with started() as browser:
        yield browser


@pytest.fixture(params=[PHONE, LAPTOP], ids=["phone", "laptop"])
def screen(request):
    """The size of the browser's window."""
    return request.param


@pytest.fixture
def reader(chromium: Browser, tmp_path: Path) -> Iterator[Reader]:
    """Open pages from files; they must report no error and send no request."""
    found = Reader(chromium, tmp_path)
    yield found
    found.close()
