"""The command ``paxiom explore``."""

import sys
import webbrowser
from typing import Annotated

from cyclopts import Parameter
from rich.text import Text

from paxiom.model_check.cli.options import ModelArgs, loaded, within
from paxiom.model_check.cli.output import notify, show
from paxiom.model_check.model.errors import UserError
from paxiom.model_check.report.viewer.server import HOST, Server
from paxiom.model_check.report.viewer.session import Session


def explore(
    *model: ModelArgs,
    port: Annotated[int, within(0, 65535)] = 0,
    browse: Annotated[bool, Parameter(name="--open")] = False,
) -> None:
    """Step through MODEL in the browser: choose an enabled step and see its outcome.

    The command prints a localhost URL that contains a secret token. Press Ctrl-C to stop.

    Exit codes: 2 invalid command or model, 130 interrupted.

    :param port: Port to listen on; default: any free one.
    :param browse: Open the URL in the browser.
    """
    with loaded(model) as instance:
        session = Session(instance)
    with _listen(session, port) as server:
        notify("press Ctrl-C to stop")
        show(lambda _: [Text(server.address)])
        sys.stdout.flush()
        if browse:
            webbrowser.open(server.address)
        server.serve_forever()


def _listen(session: Session, port: int) -> Server:
    try:
        return Server(session, port)
    except OSError as error:
        raise UserError(
            f"cannot listen on {HOST}, port {port}: {error.strerror}; --port 0 picks a free port"
        ) from None
