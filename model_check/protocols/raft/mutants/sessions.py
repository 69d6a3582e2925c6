"""Mutants of client sessions on Raft."""

from collections.abc import Hashable
from dataclasses import replace

from paxiom.impl.maps import Map
from paxiom.impl.protocol import Step
from paxiom.impl.requests import Client, Request
from paxiom.impl.service import (
    CLOCK,
    Replica,
    Replicated,
    Response,
    Session,
    Sessions,
    Table,
    attempt,
)
from paxiom.model_check.model.environment import Faults
from paxiom.model_check.protocols.mutant import mutant
from paxiom.model_check.protocols.raft.sessions import raft_sessions


@mutant(raft_sessions, "at most once", nodes=1, terms=1, requests=2)
class ExecutesDuplicates(Sessions):
    """A retried request is executed again (rabbitmq/ra#145; tidwall/summitdb#5)."""

    def is_duplicate(self, session: Session, request: Request) -> bool:
        return False


@mutant(
    raft_sessions, "at most once", nodes=1, requests=2, snapshots=True, faults=Faults(crashes=1)
)
class SnapshotWithoutResponses(Replicated):
    """A snapshot contains the sessions, but not the last response of each.

    (RedisLabs/redisraft#568)
    """

    def snapshot(self, replica: Replica) -> Table:
        table: Table = replica.machine
        opened = {client: Session(Response(client, 0, None), 0) for client in table.sessions}
        return replace(table, sessions=Map(opened))


@mutant(raft_sessions, "replicas agree", nodes=2, terms=1, session_expiries=1)
class ExpiresByOwnClock(Replicated):
    """A replica expires sessions by its local clock, not at a position in the log.

    (atomix/atomix#330)
    """

    def request(self, state: Replica, command: Hashable) -> Step[Replica] | None:
        if not isinstance(command, Request) or command.client != CLOCK:
            return super().request(state, command)
        return Step(replace(state, machine=attempt(self.service, state.machine, command)[0]))


@mutant(raft_sessions, "latest takes effect", nodes=1, terms=1, max_log=1, calls=2)
class WaitsForSkippedRequest(Sessions):
    """A client that skips a sequence number never gets another response.

    (atomix/copycat#261; atomix/atomix#466)
    """

    def is_duplicate(self, session: Session, request: Request) -> bool:
        return request.number != session.last.number + 1


@mutant(raft_sessions, "at most once", nodes=1, terms=1, max_log=3, requests=3, session_expiries=1)
class StartsNewSession(Sessions):
    """A client whose session has expired gets a new one, which cannot detect its duplicates.

    (Ongaro's thesis, 2014, section 6.3)
    """

    def session_of(self, table: Table, client: Client) -> Session | None:
        return table.sessions.get(client, Session(Response(client, 0, None), table.time))


@mutant(raft_sessions, "linearizability", nodes=1, terms=1, requests=2)
class CachesNoResponses(Sessions):
    """A retried request gets a different response than the original did.

    (Ongaro's thesis, 2014, section 6.3)
    """

    def cached_response(self, session: Session, request: Request) -> Response:
        return Response(request.client, request.number, None)


@mutant(raft_sessions, "at most once", nodes=1, terms=1, max_log=3, requests=3, calls=2)
class DetectsOnlyLastDuplicate(Sessions):
    """A session recognises a retry of its last request, but not a late copy of an earlier one."""

    def is_duplicate(self, session: Session, request: Request) -> bool:
        return request.number == session.last.number


@mutant(raft_sessions, "at most once", nodes=1, terms=1, max_log=4, requests=4, session_expiries=1)
class NamesSessionsByCount(Sessions):
    """A session is numbered by the size of the table, so a late Open revives a closed session."""

    def open(self, table: Table, request: Request) -> tuple[Table, Response]:
        return super().open(replace(table, opened=len(table.sessions)), request)
