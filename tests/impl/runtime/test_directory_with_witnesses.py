"""Clusters once had witnesses. Their data directories are refused, and left as they are."""

import asyncio
import json
from collections.abc import Iterator
from pathlib import Path

import pytest

from paxiom import RefusedError, serve
from paxiom.impl.services.kv import KeyValueStore
from support.helpers.command import Run, refused

NODES = "n1", "n2", "n3"
REASON = "belongs to a cluster with witnesses, which are no longer supported"


@pytest.fixture
def data(tmp_path: Path) -> Iterator[Path]:
    """The directories of two data nodes and the witness n3, which the test must not change."""
    root, cluster = tmp_path / "data", "kv on raft, nodes n1, n2, n3 (witnesses: n3)"
    for node in NODES:
        owner = {"cluster": cluster, "node": node, "incarnation": "0", "initial_members": NODES}
        (root / node).mkdir(parents=True)
        (root / node / "owner.json").write_text(json.dumps(owner | {"format": 4}))
    before = {file: file.read_bytes() for file in root.glob("*/*")}
    yield root
    assert {file: file.read_bytes() for file in root.glob("*/*")} == before


@pytest.mark.parametrize("node", ["n1", "n3"])
@pytest.mark.parametrize("command", ["start kv", "start kv --upgrade", "recover kv"])
def test_a_command_for_one_node_refuses(paxiom: Run, data: Path, command: str, node: str) -> None:
    options = "--name", node, "--listen", "127.0.0.1:1", "--data", str(data / node)

    assert REASON in refused(paxiom("cluster", *command.split(), *options))


def test_a_local_cluster_refuses(paxiom: Run, data: Path) -> None:
    assert REASON in refused(paxiom("cluster", "start", "kv", "--data", str(data)))


@pytest.mark.parametrize("node", ["n1", "n3"])
def test_an_embedded_node_refuses(data: Path, node: str) -> None:
    async def host() -> None:
        async with serve(KeyValueStore, name=node, peers={node: "127.0.0.1:1"}, data=data / node):
            pass

    with pytest.raises(RefusedError, match=REASON):
        asyncio.run(host())
