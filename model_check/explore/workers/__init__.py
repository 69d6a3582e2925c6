"""Workers: other processes that take a part of a check, on this machine or on Ray."""

import os

from paxiom.model_check.base.packages import require


def require_ray() -> None:
    """Import Ray, or raise UserError with the command that installs it."""
    # Under "uv run", Ray would upload the working directory, and start each worker through uv.
    # paxiom sends the model itself. Ray reads this variable when it is imported.
    os.environ.setdefault("RAY_ENABLE_UV_RUN_RUNTIME_ENV", "0")
    require("ray", "--ray")
