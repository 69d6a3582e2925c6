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
from paxiom.model_check.protocols.bug import Bugs
from paxiom.model_check.protocols.raft.sessions import raft_sessions

THESIS = "Ongaro's thesis (2014), section 6.3"
ONE_NODE = {"nodes": 1, "terms": 1}

bugs = Bugs(raft_sessions)


@bugs.add(
    "X01",
    violates="at most once",
    length=3,
    found_at={**ONE_NODE, "requests": 2},
    missed_at={"requests": 1},
    source="rabbitmq/ra#145; tidwall/summitdb#5",
)
class ExecutesDuplicates(Sessions):
    """A retried request is executed again."""

    def is_duplicate(self, session: Session, request: Request) -> bool:
        return False


@bugs.add(
    "X02",
    violates="at most once",
    length=7,
    found_at={"nodes": 1, "requests": 2, "snapshots": True, "faults": Faults(crashes=1)},
    missed_at={"snapshots": False},
    source="RedisLabs/redisraft#568",
)
class SnapshotWithoutResponses(Replicated):
    """A snapshot contains the sessions, but not the last response of each."""

    def snapshot(self, replica: Replica) -> Table:
        table: Table = replica.machine
        opened = {client: Session(Response(client, 0, None), 0) for client in table.sessions}
        return replace(table, sessions=Map(opened))


@bugs.add(
    "X03",
    violates="replicas agree",
    length=1,
    found_at={"nodes": 2, "terms": 1, "session_expiries": 1},
    missed_at={"nodes": 1},
    source="atomix/atomix#330",
)
class ExpiresByOwnClock(Replicated):
    """A replica expires sessions by its local clock, not at a position in the log."""

    def request(self, state: Replica, command: Hashable) -> Step[Replica] | None:
        if not isinstance(command, Request) or command.client != CLOCK:
            return super().request(state, command)
        return Step(replace(state, machine=attempt(self.service, state.machine, command)[0]))


@bugs.add(
    "X04",
    violates="latest takes effect",
    length=2,
    found_at={**ONE_NODE, "max_log": 1, "calls": 2},
    missed_at={"calls": 1},
    source="atomix/copycat#261; atomix/atomix#466",
    note="The client has abandoned its first request, which was lost.",
)
class WaitsForSkippedRequest(Sessions):
    """A client that skips a sequence number never gets another response."""

    def is_duplicate(self, session: Session, request: Request) -> bool:
        return request.number != session.last.number + 1


@bugs.add(
    "X05",
    violates="at most once",
    length=4,
    found_at={**ONE_NODE, "max_log": 3, "requests": 3, "session_expiries": 1},
    missed_at={"session_expiries": 0},
    source=THESIS,
)
class StartsNewSession(Sessions):
    """A client whose session has expired gets a new one, which cannot detect its duplicates."""

    def session_of(self, table: Table, client: Client) -> Session | None:
        return table.sessions.get(client, Session(Response(client, 0, None), table.time))


@bugs.add(
    "X06",
    violates="retry gets same response",
    length=3,
    found_at={**ONE_NODE, "requests": 2},
    missed_at={"requests": 1},
    source=THESIS,
)
class CachesNoResponses(Sessions):
    """A retried request gets a different response than the original did."""

    def cached_response(self, session: Session, request: Request) -> Response:
        return Response(request.client, request.number, None)
