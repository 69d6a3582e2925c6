"""Two mutants of joint consensus."""

from paxiom.impl.raft import Server
from paxiom.impl.raft.membership import Membership
from paxiom.impl.requests import DONE, ConfChange, Rejection


class StepsDownWhileOutgoing(Membership):
    """An outgoing voter steps down once the joint configuration is committed."""

    def is_removed(self, server: Server) -> bool:
        is_voter = server.id in self.members_of(server).voters
        return not is_voter and self.is_configuration_committed(server)


class ReportsSuccessEarly(Membership):
    """A new leader reports a change as done once the joint configuration is committed."""

    def rejection(self, state: Server, change: ConfChange) -> Rejection | None:
        members = self.members_of(state)
        is_done = members.after(change).voters == members.voters
        if is_done and self.is_configuration_committed(state):
            return DONE
        return super().rejection(state, change)
