"""Client sessions on Raft execute each request at most once, and each of their rules is needed."""

from dataclasses import replace

import pytest

from paxiom import Verdict, check
from paxiom.impl.requests import Request
from paxiom.impl.service import Response, Sessions, Table
from paxiom.model_check.protocols.raft.sessions import raft_sessions
from support.oracles.compare_explorers import both_hold


@pytest.mark.thorough
def test_engine_and_reference_agree() -> None:
    both_hold(raft_sessions(nodes=2, terms=1, requests=2, session_expiries=1))


def test_an_abandoned_request_may_follow_a_snapshot_of_a_later_one() -> None:
    assert check(raft_sessions(nodes=1, terms=1, requests=2, calls=2, snapshots=True))


class OpensOncePerToken(Sessions):
    """Safe: a repeated Open gets the session that its token has, for as long as that lasts."""

    def open(self, table: Table, request: Request) -> tuple[Table, Response]:
        for client in table.sessions:
            if client.startswith(request.client):
                return table, Response(request.client, request.number, client)
        return super().open(table, request)


class ForgetsCountWhenEmpty(Sessions):
    """The count of sessions starts again once the table is empty."""

    def open(self, table: Table, request: Request) -> tuple[Table, Response]:
        return super().open(table if table.sessions else replace(table, opened=0), request)


class NeverCounts(Sessions):
    """A session's name depends only on its token, so a late Open resets a live session."""

    def open(self, table: Table, request: Request) -> tuple[Table, Response]:
        return super().open(replace(table, opened=0), request)


class NeverExpires(Sessions):
    """Only Close ends a session."""

    def expire(self, table: Table, now: int) -> Table:
        return table


@pytest.mark.thorough
@pytest.mark.parametrize("expiries", [0, 1])
def test_an_open_may_be_answered_with_the_session_of_its_token(expiries: int) -> None:
    model = raft_sessions(
        protocol=OpensOncePerToken,
        nodes=1,
        terms=1,
        clients=2,
        max_log=3,
        requests=3,
        session_expiries=expiries,
    )

    assert check(model, workers=1).verdict is Verdict.HOLDS


@pytest.mark.thorough
@pytest.mark.parametrize("variant", [ForgetsCountWhenEmpty, NeverCounts])
def test_the_name_of_a_session_must_not_be_used_again(variant: type[Sessions]) -> None:
    model = raft_sessions(
        protocol=variant, nodes=1, terms=1, max_log=4, requests=4, session_expiries=1
    )

    assert check(model, workers=1).violated == "at most once"


@pytest.mark.thorough
def test_a_closed_session_does_not_count_as_expired() -> None:
    model = raft_sessions(protocol=NeverExpires, nodes=1, terms=1, requests=2, session_expiries=1)

    assert check(model, workers=1).verdict is Verdict.VACUOUS
