"""The web server of ``paxiom explore``, for one user on the same machine.

It listens on the loopback interface only. Every URL path begins with a secret token, and a request
must come from the page itself: checking the Host header prevents DNS rebinding, and checking the
Origin header blocks cross-origin requests.
"""

import json
import secrets
import sys
import traceback
from collections.abc import Callable, Mapping
from http import HTTPStatus
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from socketserver import TCPServer
from typing import Any

from paxiom.impl.interruptions import Exhausted, exhaustion
from paxiom.model_check.base.errors import UserError
from paxiom.model_check.base.json_values import Json
from paxiom.model_check.traces.viewer.find import find, goals
from paxiom.model_check.traces.viewer.page import page
from paxiom.model_check.traces.viewer.session import Session

HOST = "127.0.0.1"
TOKEN_BYTES = 24
REQUEST_MAX = 200_000  # bytes
LENGTH_DIGITS_MAX = 20  # of a Content-Length; int() raises an error at some thousands
TIMEOUT = 30  # seconds until an idle connection is closed
HEADERS = {
    "Cache-Control": "no-store",
    "Content-Security-Policy": "frame-ancestors 'none'",
    "Cross-Origin-Opener-Policy": "same-origin",
    "Cross-Origin-Resource-Policy": "same-origin",
    "Referrer-Policy": "no-referrer",
    "X-Content-Type-Options": "nosniff",
    "X-Frame-Options": "DENY",
}


REQUESTS = ("trace", "choices", "find", "cancel", "changed")


class RequestError(UserError):
    """A malformed request."""


class Server(ThreadingHTTPServer):
    """Serves a session at a secret URL."""

    daemon_threads = True

    def __init__(
        self,
        session: Session,
        port: int,
        commands: Mapping[str, str] | None = None,
        changed_files: Callable[[], list[Path]] = list,
    ) -> None:
        """Listen on ``port``; 0 means any free port.

        ``commands`` has a command line for each goal that the page cannot search for.
        ``changed_files`` returns the files that no longer hold the code that the session runs.
        """
        super().__init__((HOST, port), Handler)
        self.session = session
        self.commands = commands or {}
        self.changed_files = changed_files
        self.cancelled: set[str] = set()  # the names that pages have given to those searches
        self.token = secrets.token_urlsafe(TOKEN_BYTES)

    def server_bind(self) -> None:
        """Bind the socket. HTTPServer would look up the host's name, for which a Mac may wait."""
        TCPServer.server_bind(self)
        self.server_name = HOST
        self.server_port = self.socket.getsockname()[1]

    @property
    def address(self) -> str:
        """The URL of the page, including the secret token."""
        return f"http://{HOST}:{self.server_port}/{self.token}/"

    def handle_error(self, request: object, client_address: object) -> None:
        """Report an error, unless it is only a closed or timed-out connection."""
        if not isinstance(sys.exception(), ConnectionError | TimeoutError):
            super().handle_error(request, client_address)  # type: ignore[arg-type]

    def index(self) -> str:
        """Return the HTML page."""
        data = self.session.trace_data(()) | {
            "goals": goals(self.session.model),
            "commands": list(self.commands.items()),
            "starts": self.session.starts(),
            "opened": self.session.opened,
            "notes": self.session.notes,
        }
        return page(data, start="explore.js", connects=True)

    def respond(self, name: str, request: dict[str, Json]) -> Json:
        """Handle an API request; ``name`` is one of REQUESTS."""
        if name == "changed":
            return [_shortened(file) for file in self.changed_files()]
        search = str(request.get("search"))
        if name == "cancel":
            self.cancelled.add(search)
            return {}
        session = self.session
        path = _indices(request, "path")
        if request.get("start"):
            session = session.starting_at(_indices(request, "start"))
        goal = str(request.get("goal") or "")
        if name == "trace":
            return session.trace_data(path, goal)
        if name == "choices":
            return session.choices(path)
        outcome, result_path = find(session, goal, path, lambda: search in self.cancelled)
        return {"outcome": outcome, "path": result_path}


def _shortened(file: Path) -> str:
    """Return a path relative to the working directory, if it is below that."""
    file = file.resolve()
    return str(file.relative_to(Path.cwd()) if file.is_relative_to(Path.cwd()) else file)


def _indices(request: dict[str, Json], name: str) -> list[int]:
    indices = request.get(name)
    if not isinstance(indices, list) or not all(type(index) is int for index in indices):
        raise RequestError(f"the {name} must be a list of integers")
    return indices


class Handler(BaseHTTPRequestHandler):
    """Handles one connection."""

    server: Server
    protocol_version = "HTTP/1.1"
    server_version = "paxiom"
    sys_version = ""
    timeout = TIMEOUT

    def do_GET(self) -> None:
        """Send the page."""
        if status := self._refusal(("",)):
            self._reject(status)
            return
        try:
            self._send(HTTPStatus.OK, self.server.index().encode(), "text/html")
        except UserError as error:
            self._send(HTTPStatus.INTERNAL_SERVER_ERROR, str(error).encode(), "text/plain")

    def do_POST(self) -> None:
        """Handle an API request from the page."""
        if status := self._refusal(REQUESTS):
            self._reject(status)
            return
        try:
            _, _, name = self.path.rpartition("/")
            self._send_json(HTTPStatus.OK, self.server.respond(name, self._read_request()))
        except UserError as error:
            self._send_json(HTTPStatus.BAD_REQUEST, {"error": str(error)})
        except (Exception, Exhausted) as error:  # noqa: BLE001 - shown in the page and the terminal
            traceback.print_exc()
            text = exhaustion(error) or f"this is a bug in paxiom: {type(error).__name__}: {error}"
            self._send_json(HTTPStatus.INTERNAL_SERVER_ERROR, {"error": text})

    # --- requests ------------------------------------------------------------------------------

    def _refusal(self, names: tuple[str, ...]) -> HTTPStatus | None:
        """Return the error for a foreign origin, a wrong token, or an endpoint not in ``names``."""
        hosts = (f"{HOST}:{self.server.server_port}", f"localhost:{self.server.server_port}")
        origins = (None, *(f"http://{host}" for host in hosts))
        if self.headers.get("Host") not in hosts or self.headers.get("Origin") not in origins:
            return HTTPStatus.FORBIDDEN
        prefix, _, name = self.path.rpartition("/")
        has_token = secrets.compare_digest(prefix.encode(), f"/{self.server.token}".encode())
        if not has_token or name not in names:
            return HTTPStatus.NOT_FOUND
        return None

    def _read_request(self) -> dict[str, Json]:
        """Read the request body, a JSON object."""
        length = self.headers.get("Content-Length", "")
        # If the request is rejected before its body is read, the connection cannot be reused.
        should_close = self.close_connection
        self.close_connection = True
        if self.headers.get("Content-Type") != "application/json" or not length.isdecimal():
            raise RequestError("a request needs the type application/json and a Content-Length")
        if len(length) > LENGTH_DIGITS_MAX or int(length) > REQUEST_MAX:
            raise RequestError(f"a request may have at most {REQUEST_MAX:,} bytes")
        content = self.rfile.read(int(length))
        self.close_connection = should_close
        try:
            request = json.loads(content)
        except ValueError, RecursionError:
            request = None
        if not isinstance(request, dict):
            raise RequestError("the request body must be a JSON object")
        return request

    # --- responses -----------------------------------------------------------------------------

    def _send_json(self, status: HTTPStatus, body: Json) -> None:
        self._send(status, json.dumps(body).encode(), "application/json")

    def _reject(self, status: HTTPStatus) -> None:
        self.close_connection = True  # the unread body would be parsed as the next request
        self._send(status, status.phrase.encode(), "text/plain")

    def _send(self, status: HTTPStatus, content: bytes, kind: str) -> None:
        self.send_response(status)
        self.send_header("Content-Type", f"{kind}; charset=utf-8")
        self.send_header("Content-Length", str(len(content)))
        if self.close_connection:
            self.send_header("Connection", "close")
        for name, value in HEADERS.items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(content)

    def log_message(self, format: str, *args: Any) -> None:  # noqa: A002 - the name in http.server
        """Log nothing: the URL contains the token."""
