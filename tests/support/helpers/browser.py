"""Pages in a real browser: headless Chromium."""

import shutil
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import TYPE_CHECKING, Any, Literal

from paxiom.model_check.traces.viewer.page import TitledTrace, page, page_data
from support.helpers.tools import missing
from support.helpers.trace_json import read

if TYPE_CHECKING:
    from playwright.sync_api import Browser, BrowserContext, Dialog, Page, ViewportSize

Scheme = Literal["light", "dark"]
PHONE: ViewportSize = {"width": 390, "height": 664}
LAPTOP: ViewportSize = {"width": 1366, "height": 768}
FLAGS = (
    "--no-sandbox",
    "--disable-gpu",
    "--disable-quic",
    "--no-first-run",
    "--disable-background-networking",
    "--disable-component-update",
    "--disable-sync",
)


@contextmanager
def started() -> Iterator[Browser]:
    """Start the browser, or skip the test where there is none."""
    program = shutil.which("chromium") or missing("Chromium is not installed: apt install chromium")
    try:
        from playwright.sync_api import sync_playwright  # noqa: PLC0415 - an extra
    except ImportError:
        missing("Playwright is not installed: pip install 'paxiom[browser]'")
    with sync_playwright() as playwright:
        browser = playwright.chromium.launch(executable_path=program, args=FLAGS)
        yield browser
        browser.close()


def now(tab: Page) -> str:
    """Return the step number that the panel shows."""
    return tab.locator("#panel .step .number").inner_text()


def lanes(tab: Page) -> list[str]:
    """Return the names of the lanes."""
    return tab.locator(".lane-names b").all_inner_texts()


def press(tab: Page, *keys: str) -> None:
    """Press keys, one after the other."""
    for key in keys:
        tab.keyboard.press(key)


def rows(tab: Page, stage: int = 1) -> list[str]:
    """Return the numbers of the visible steps."""
    found = tab.locator(f"#steps-{stage} .row:not(.fold) .number").all_inner_texts()
    return [each for each in found if each]


class Reader:
    """Opens pages, and records their messages and requests."""

    def __init__(self, browser: Browser, folder: Path) -> None:
        self.browser = browser
        self.folder = folder
        self.messages: list[str] = []
        self.fetched: list[str] = []
        self.contexts: list[BrowserContext] = []

    def show(
        self,
        *documents: dict[str, Any],
        fragment: str = "",
        more: dict[str, Any] | None = None,
        width: int = 1280,
        screen: ViewportSize | None = None,
        scheme: Scheme = "light",
    ) -> Page:
        """Open trace documents as a page from a file; ``more`` overrides its data."""
        shown = [
            TitledTrace(title=f"run {n}", document=read(each))
            for n, each in enumerate(documents, 1)
        ]
        file = self.folder / f"page-{len(self.contexts)}.html"
        file.write_text(page(page_data(shown) | (more or {})), encoding="utf-8")
        return self.visit(file.as_uri() + fragment, width=width, screen=screen, scheme=scheme)

    def visit(
        self,
        address: str,
        *,
        width: int = 1280,
        screen: ViewportSize | None = None,
        scheme: Scheme = "light",
    ) -> Page:
        """Open an address, and wait until the page is ready; ``screen`` overrides ``width``."""
        context = self.browser.new_context(
            viewport=screen or {"width": width, "height": 800},
            has_touch=screen == PHONE,
            color_scheme=scheme,
            reduced_motion="reduce",
        )
        self.contexts.append(context)
        tab = context.new_page()
        # In milliseconds. The first search on a machine compiles the kernel.
        tab.set_default_timeout(120_000 if address.startswith("http:") else 20_000)
        tab.on("console", lambda message: self.messages.append(message.text))
        tab.on("pageerror", lambda error: self.messages.append(str(error)))
        tab.on("dialog", self._answer)
        tab.on("request", lambda request: self.fetched.append(request.url.partition("#")[0]))
        tab.goto(address)
        tab.wait_for_selector("html[data-ready]")
        return tab

    def _answer(self, dialog: Dialog) -> None:
        self.messages.append(dialog.message)
        dialog.dismiss()

    def close(self, server: str | None = None) -> None:
        """Close all pages; assert that they logged no error and contacted only ``server``."""
        for context in self.contexts:
            context.close()
        assert self.messages == [], self.messages
        fetched = [url for url in self.fetched if not url.startswith(("data:", "blob:"))]
        if server:
            assert [url for url in fetched if not url.startswith(server)] == []
        else:
            assert all(url.startswith("file:") for url in fetched)
            assert len(fetched) == len(self.contexts)
