"""Kills the first leader that commits a joint configuration, before it can tell anybody."""

import os
import signal
from pathlib import Path

from paxiom.impl.raft import Server
from paxiom.impl.raft.membership import Membership


def install(file: str) -> None:
    """Run this in each node's process. The node that is killed writes its name to ``file``."""
    original = Membership.may_leave_joint

    def may_leave_joint(self: Membership, server: Server) -> bool:
        may_leave = original(self, server)
        if may_leave and not Path(file).exists():
            Path(file).write_text(server.id)
            os.kill(os.getpid(), signal.SIGKILL)
        return may_leave

    Membership.may_leave_joint = may_leave_joint
