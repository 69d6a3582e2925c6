"""Pages in headless Firefox, which Playwright can drive only in a build of its own.

Firefox listens on localhost for Marionette's commands. Each message is its length, a colon, and
JSON: a command is ``[0, number, name, parameters]``, and its reply ``[1, number, error, result]``.
"""

import json
import os
import re
import shutil
import socket
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from io import BufferedRWPair
from itertools import takewhile
from pathlib import Path
from typing import Any

import pytest

TIMEOUT = 120  # seconds
PREFERENCES = {
    "marionette.port": 0,  # any free port
    # The others keep Firefox off the network.
    "network.dns.disabled": True,
    "network.trr.mode": 5,
    "network.proxy.type": 0,
    "network.captive-portal-service.enabled": False,
    "network.connectivity-service.enabled": False,
    "app.update.disabledForTesting": True,
    "app.normandy.enabled": False,
    "extensions.update.enabled": False,
    "extensions.systemAddon.update.enabled": False,
    "extensions.getAddons.cache.enabled": False,
    "media.gmp-manager.updateEnabled": False,
    "datareporting.healthreport.uploadEnabled": False,
    "datareporting.policy.dataSubmissionEnabled": False,
    "datareporting.usage.uploadEnabled": False,
    "toolkit.telemetry.enabled": False,
    "toolkit.telemetry.unified": False,
    "browser.safebrowsing.malware.enabled": False,
    "browser.safebrowsing.phishing.enabled": False,
    "browser.newtabpage.enabled": False,
    "browser.region.network.url": "",
    "browser.startup.page": 0,
    "dom.push.connection.enabled": False,
    "services.settings.server": "data:,#remote-settings-dummy/v1",
}


class Firefox:
    """The only tab of a running Firefox."""

    def __init__(self, stream: BufferedRWPair) -> None:
        self._stream = stream
        self._receive()  # the greeting
        self.command("NewSession")

    def command(self, name: str, **parameters: object) -> Any:
        """Send a command of WebDriver, and return its result."""
        message = json.dumps([0, 0, f"WebDriver:{name}", parameters]).encode()
        self._stream.write(b"%d:%s" % (len(message), message))
        self._stream.flush()
        _, _, error, result = self._receive()
        assert error is None, error
        return result

    def _receive(self) -> Any:
        characters = iter(lambda: self._stream.read(1), b"")
        length = b"".join(takewhile(lambda character: character != b":", characters))
        return json.loads(self._stream.read(int(length)))

    def evaluate(self, expression: str) -> Any:
        """Return the value of an expression in JavaScript."""
        return self.command("ExecuteScript", script=f"return {expression}", args=[])["value"]

    def text(self, selector: str) -> str:
        """Return the visible text of an element."""
        return str(self.evaluate(f"document.querySelector({json.dumps(selector)}).innerText"))

    def click(self, selector: str) -> None:
        """Click an element with the mouse."""
        found = self.command("FindElement", using="css selector", value=selector)
        (element,) = found["value"].values()
        self.command("ElementClick", id=element)

    def press(self, *keys: str) -> None:
        """Press keys, one after the other."""
        actions = [{"type": kind, "value": key} for key in keys for kind in ("keyDown", "keyUp")]
        self.command("PerformActions", actions=[{"type": "key", "id": "keys", "actions": actions}])


@contextmanager
def started(profile: Path) -> Iterator[Firefox]:
    """Start Firefox with a new profile, or skip the test where there is no Firefox."""
    program = shutil.which("firefox-esr") or pytest.skip("needs Firefox: apt install firefox-esr")
    profile.mkdir()
    lines = [f'user_pref("{name}", {json.dumps(value)});\n' for name, value in PREFERENCES.items()]
    (profile / "user.js").write_text("".join(lines))
    # With this variable, Firefox ends rather than connect to another machine.
    environment = os.environ | {"HOME": str(profile), "MOZ_DISABLE_NONLOCAL_CONNECTIONS": "1"}
    words = [program, "--headless", "--marionette", "--no-remote", "--profile", str(profile)]
    with subprocess.Popen(words, env=environment, stdout=subprocess.PIPE, text=True) as process:  # noqa: S603 - Firefox
        try:
            assert process.stdout
            matches = (re.search(r"Listening on port (\d+)", line) for line in process.stdout)
            address = ("127.0.0.1", int(next(filter(None, matches))[1]))
            with socket.create_connection(address, TIMEOUT) as link, link.makefile("rwb") as stream:
                yield Firefox(stream)
        finally:
            process.terminate()
