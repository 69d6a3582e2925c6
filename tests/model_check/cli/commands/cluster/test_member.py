"""Invalid membership changes; tests/docs/test_members.py covers the valid ones."""

from pathlib import Path

import pytest

from support.cluster.in_process import free_addresses
from support.helpers.command import Run, refused


@pytest.mark.parametrize(
    ("words", "message"),
    [
        (
            "member add n4",
            "expected add NAME=HOST:PORT, remove NAME, or replace OLD NAME=HOST:PORT",
        ),
        ("member remove n4=127.0.0.1:1", "expected add NAME=HOST:PORT, remove NAME"),
        ("member replace n1", "expected add NAME=HOST:PORT, remove NAME"),
        ("member add n4=here", "'here' is not an address: write HOST:PORT"),
        ("member swap n1 n4=127.0.0.1:1", 'invalid value "swap"'),
        ("recover kv --data there", "specify the surviving node with --name"),
        ("recover kv --data /there --name n1 --listen 127.0.0.1:1", "/there has no data of n1"),
        (
            "recover kv --data there --name n1 --listen 127.0.0.1:1 --protocol vr",
            "vr can stall after a restart or a partition",
        ),
    ],
)
def test_an_invalid_request_is_rejected(paxiom: Run, words: str, message: str) -> None:
    assert refused(paxiom("cluster", *words.split())).startswith(f"error: {message}")
    assert not Path("there").exists()


def test_an_unreachable_service_is_reported(paxiom: Run) -> None:
    (address,) = free_addresses(1)
    ran = paxiom("cluster", "member", "remove", "n1", "--endpoints", address)
    assert refused(ran).startswith(f"error: no node responds at {address}")
