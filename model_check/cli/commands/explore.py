"""The command ``paxiom explore``."""

import sys
import webbrowser
from contextlib import redirect_stdout
from pathlib import Path
from typing import Annotated

from cyclopts import Parameter
from rich.text import Text

from paxiom.model_check.base.errors import UserError
from paxiom.model_check.cli.commands.show import read_trace
from paxiom.model_check.cli.options import ModelArgs, require_model, within
from paxiom.model_check.cli.output import notify, show
from paxiom.model_check.explore.diagnostics.confirmation import confirm
from paxiom.model_check.model import deadlock
from paxiom.model_check.targets.lookup import recorded_target
from paxiom.model_check.traces.loaded import changed_files, keep_sources, sources_as_loaded
from paxiom.model_check.traces.viewer.find import needing_check
from paxiom.model_check.traces.viewer.server import HOST, Server
from paxiom.model_check.traces.viewer.session import Session


def explore(
    *model: ModelArgs,
    trace: Annotated[Path | None, Parameter(allow_leading_hyphen=True)] = None,
    port: Annotated[int, within(0, 65535)] = 0,
    browse: Annotated[bool, Parameter(name="--open")] = False,
) -> None:
    """Step through MODEL in the browser: choose an enabled step and see its outcome.

    The command prints a localhost URL that contains a secret token. Press Ctrl-C to stop.

    Exit codes: 2 invalid command or model, or a trace that does not fit it; 130 interrupted.

    :param trace: Open this saved trace, to branch off from any step. A built-in MODEL may be
        left out; the recorded options apply.
    :param port: Port to listen on; default: any free one.
    :param browse: Open the URL in the browser.
    """
    recorded = read_trace(trace) if trace else None
    with redirect_stdout(sys.stderr):
        target = recorded_target(recorded.origin, model) if recorded else require_model(model)
        with target.locating_errors():
            notify(target.assumed_defaults(recorded.origin) if recorded else "")
            loaded = target.model()
            keep_sources()  # also of a built-in model, and of what a model function has imported
            session = Session(loaded, recorded)
            confirm(session.model, session.violation)
    commands = {}
    for name in needing_check(session.model):
        # A saved trace may have added deadlock freedom, which the model itself lacks.
        selection = ["--deadlock"] if name in deadlock.NAMES else ["--property", name]
        commands[name] = target.command(*selection, options=target.args)
    with sources_as_loaded(), _listen(session, port, commands) as server:
        notify("press Ctrl-C to stop")
        show(lambda _: [Text(server.address)])
        sys.stdout.flush()
        if browse:
            webbrowser.open(server.address)
        server.serve_forever()


def _listen(session: Session, port: int, commands: dict[str, str]) -> Server:
    try:
        return Server(session, port, commands, changed_files)
    except OSError as error:
        raise UserError(
            f"cannot listen on {HOST}, port {port}: {error.strerror}; --port 0 picks a free port"
        ) from None
