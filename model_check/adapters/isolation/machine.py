"""Keep a node from the real machine, by an audit hook (PEP 578).

Python raises an event before each such operation, however the code got at the function. The few
functions without an event are in UNAUDITED, or left to isolation.py.
"""

import os
import sys
from collections.abc import Callable
from functools import cache
from typing import Any

from paxiom.model_check.adapters.running import FILE, SOCKET, SUBPROCESS, is_exempt, now, reject

Check = Callable[..., str | None]  # says what is wrong with the arguments of an event, if anything

LINK = "makes a link, which a node's directory cannot hold: replace that by a copy or a rename"
REAL = "reaches the real machine ({}): let the harness replace that call"
UNAUDITED = "_exit", "abort", "mkfifo", "mknod", "umask"  # in the module os


def _path_problem(path: Any, *_: object) -> str | None:
    if isinstance(path, int):  # a descriptor, which was checked when it was opened
        return None
    if (directory := now.node.directory) is None:
        return FILE
    name = os.fsdecode(path or ".")
    absolute = os.path.abspath(name)  # noqa: PTH100
    if f"{absolute}{os.sep}".startswith(f"{directory.path}{os.sep}"):
        problem: str | None = directory.spelling_problem(absolute)
        return problem
    return f"uses {name!r}, outside the node's directory: give it a relative path"


def _database_problem(name: Any) -> str | None:
    path = os.fsdecode(name).removeprefix("file:").partition("?")[0]
    return None if path == ":memory:" else _path_problem(path)


# The keys are prefixes of the names of events, and the first match decides. An event that is always
# wrong has the text of its problem in place of a check.
CHECKS: dict[tuple[str, ...], Check | str] = {
    ("subprocess.", "os.system", "os.exec", "os.fork", "os.posix_spawn", "os.spawn"): SUBPROCESS,
    ("os.putenv", "os.unsetenv", "os.chdir", "os.kill", "os.startfile"): REAL,
    ("ctypes.dl", "ctypes.call", "resource.", "signal.", "syslog.", "winreg."): REAL,
    ("os.link", "os.symlink"): LINK,
    ("os.rename",): lambda source, target, *_: _path_problem(source) or _path_problem(target),
    ("open", "os."): _path_problem,
    ("sqlite3.connect/handle", "socket.gethostname"): lambda *_: None,
    ("sqlite3.connect",): _database_problem,
    ("socket.",): SOCKET,
}
_checks: dict[str, Check | str | None] = {}  # the match for each event so far


def _audit(event: str, arguments: tuple[Any, ...]) -> None:
    try:  # every id() in the process raises an event, so this must be quick
        check = _checks[event]
    except KeyError:
        matches = (check for starts, check in CHECKS.items() if event.startswith(starts))
        check = next(matches, None)
        _checks[event] = check
    except TypeError:  # the interpreter is exiting, and has set this module's variables to None
        return
    if check and now.node and now.node.current:  # observe and properties may log
        problem = check.format(event) if isinstance(check, str) else check(*arguments)
        if problem and not is_exempt():
            reject(problem)


@cache
def guard_machine() -> None:
    """Install the hook, once. Python cannot remove it again."""
    sys.addaudithook(_audit)
