"""Only init founds a cluster, so a node that does not find its data answers nobody."""

import asyncio
import json
import shlex
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

from paxiom import RefusedError, connect, init_cluster, serve
from paxiom.impl.names import NodeId, node_ids
from paxiom.impl.requests import ConfChange
from paxiom.impl.runtime.deploy.founding import find_cluster
from paxiom.impl.runtime.disk.data_dir import require_identity
from paxiom.impl.services.kv import Get, KeyValueStore, Put
from support.cluster.in_process import configs, free_addresses, running, with_short_timeouts
from support.cluster.in_subprocesses import cluster, port_of_three
from support.cluster.one_node import TIMEOUT
from support.helpers.command import Run, refused, spawn

N1, N2, N3 = node_ids(3)
PEERS = "n1=127.0.0.1:1,n2=127.0.0.1:2,n3=127.0.0.1:3"  # nobody dials these


def cluster_id(data: str, node: NodeId = N1) -> str:
    return require_identity(Path(data), node).cluster_id


def test_a_cluster_does_not_start_again_empty_in_another_directory(tmp_path: Path) -> None:
    """Nor does a client that knows the cluster use one that is founded there on purpose."""
    here, there = tmp_path / "here", tmp_path / "there"
    here.mkdir()
    there.mkdir()
    port = port_of_three()
    words = "kv", "--nodes", "1", "--port", str(port)
    client = connect(KeyValueStore, f"127.0.0.1:{port}", timeout=TIMEOUT)

    async def call(operation: Any) -> Any:
        async with client:
            return await client.call(operation)

    async def until_another_cluster_answers() -> None:
        async with asyncio.timeout(TIMEOUT), client:
            while "another cluster" not in str(await client.status_at(f"127.0.0.1:{port}")):  # noqa: ASYNC110 - polls a process
                await asyncio.sleep(0.05)

    advice = spawn("cluster", "init", *words, cwd=here).err.splitlines()[-1]
    with cluster(here, *shlex.split(advice.removeprefix("next: paxiom cluster start"))):
        asyncio.run(call(Put("x", "kept")))

    error = refused(spawn("cluster", "start", *words, cwd=there))

    assert f"{there}/kv-data/n1 has no data of n1" in error
    assert "`paxiom cluster init`" in error
    assert "--join" in error
    assert not any(there.iterdir())
    assert spawn("cluster", "init", *words, cwd=there).code == 0
    with cluster(there, *words):
        asyncio.run(until_another_cluster_answers())
    with cluster(here, *words):
        assert asyncio.run(call(Get("x"))) == "kept"


@pytest.mark.parametrize("content", [None, [], ["lost+found"], ["journal"], ["n1"]])
def test_no_node_starts_without_its_data(paxiom: Run, content: list[str] | None) -> None:
    """The directory is missing, is the empty point of a mount, or has lost its identity."""
    data = Path("data").absolute()
    if content is not None:
        data.mkdir()
        for name in content:
            (data / name).mkdir()

    async def host() -> None:
        async with serve(KeyValueStore, name="n1", peers={"n1": "127.0.0.1:1"}, data="data"):
            pass

    ran = paxiom("cluster", "start", "kv", "--name", "n1", "--peers", PEERS, "--data", "data")

    assert f"{data} has no data of n1" in refused(ran)
    with pytest.raises(RefusedError, match=f"{data} has no data of n1.*init_cluster"):
        asyncio.run(host())
    assert [file.name for file in data.glob("*")] == (content or [])


@pytest.mark.parametrize("lost", ["n1", "n3"])
def test_no_local_node_starts_if_one_has_no_data(paxiom: Run, lost: str) -> None:
    assert paxiom("cluster", "init", "kv").code == 0
    Path("kv-data", lost).rename("elsewhere")

    assert f"kv-data/{lost} has no data of {lost}" in refused(paxiom("cluster", "start", "kv"))
    assert "already has the data of" in refused(paxiom("cluster", "init", "kv"))
    assert not Path("kv-data", lost).exists(), "a refused init creates no directory"


@pytest.mark.parametrize(("founded", "started"), [("1", "3"), ("5", "3")])
def test_start_needs_the_number_of_nodes_of_init(paxiom: Run, founded: str, started: str) -> None:
    assert paxiom("cluster", "init", "kv", "--nodes", founded).code == 0

    error = refused(paxiom("cluster", "start", "kv", "--nodes", started))

    assert "Give the --nodes with which it was founded" in error


def test_init_takes_an_empty_directory_and_leaves_any_other_alone(paxiom: Run) -> None:
    node = "cluster", "init", "kv", "--name", "n1", "--peers", PEERS, "--data"
    Path("volume/lost+found").mkdir(parents=True)
    Path("home").mkdir()
    Path("home/letter").touch()

    assert paxiom(*node, "volume").code == 0
    before = Path("volume/owner.json").read_bytes()
    assert "already has the data of n1" in refused(paxiom(*node, "volume"))
    with pytest.raises(RefusedError, match="already has the data of n1"):
        init_cluster(KeyValueStore, name="n2", peers={"n2": "127.0.0.1:2"}, data="volume")
    assert "already has the data of n1" in refused(paxiom("cluster", "init", "kv", "--data=volume"))
    assert [file.name for file in Path("volume").glob("n*")] == []
    assert Path("volume/owner.json").read_bytes() == before
    assert "has other files, such as letter" in refused(paxiom(*node, "home"))


def test_the_founders_addresses_decide_the_id(paxiom: Run) -> None:
    """The command and Python agree on it, however the list is spaced or ordered."""
    spaced = " n3 = 127.0.0.1:3, n2=127.0.0.1:2, n1=127.0.0.1:1,"
    swapped = "n1=127.0.0.1:2,n2=127.0.0.1:1,n3=127.0.0.1:3"
    for data, peers in {"plain": PEERS, "spaced": spaced, "swapped": swapped}.items():
        ran = paxiom("cluster", "init", "kv", "--name", "n1", "--peers", peers, "--data", data)
        assert ran.code == 0
    addresses = dict(entry.split("=") for entry in PEERS.split(","))
    init_cluster(KeyValueStore, name="n2", peers=addresses, data="python")

    assert cluster_id("plain") == cluster_id("spaced") == cluster_id("python", N2)
    assert cluster_id("plain") != cluster_id("swapped")
    assert require_identity(Path("spaced"), N1).initial_members == ("n1", "n2", "n3")


def test_founders_that_are_created_together_have_a_random_id(paxiom: Run) -> None:
    for data in "one", "other":
        assert paxiom("cluster", "init", "kv", "--data", data).code == 0

    assert cluster_id("one/n1") == cluster_id("one/n3", N3) != cluster_id("other/n1")


@pytest.mark.parametrize(
    ("peers", "reason"),
    [
        ({"n1": "a:1", " n2": "b:1"}, "' n2' cannot be the name of a node"),
        ({"n1": "a:1", "": "b:1"}, "'' cannot be the name of a node"),
        ({"n1": "a:1", "n2,n3": "b:1"}, "'n2,n3' cannot be the name of a node"),
        ({"n1": "a:1", "n2": "a:1"}, "n1 and n2 have the same address"),
        ({"n1": "a:1", "n2": " b:1"}, "' b:1' is not an address"),
        ({"n1": "0.0.0.0:1", "n2": "b:1"}, "other nodes cannot reach n1"),
        ({"n1": "a:1", "n2": "b:0"}, "other nodes cannot reach n2"),
        ({"n2": "a:1"}, "the address of this node, n1"),
    ],
)
def test_founders_that_could_not_run_are_refused(
    tmp_path: Path, peers: dict[str, str], reason: str
) -> None:
    with pytest.raises(RefusedError, match=reason):
        init_cluster(KeyValueStore, name="n1", peers=peers, data=tmp_path / "n1")
    assert not (tmp_path / "n1").exists()


def test_founders_with_spaces_in_their_lists_form_a_cluster(tmp_path: Path) -> None:
    first, second = free_addresses(2)
    lists = {"n1": f"n1={first}, n2={second}", "n2": f"n2 = {second} ,n1={first},"}
    one, other = (("kv", "--name", name, "--peers", peers) for name, peers in lists.items())
    for words in one, other:
        assert spawn("cluster", "init", *words, cwd=tmp_path).code == 0

    with cluster(tmp_path, *one), cluster(tmp_path, *other):
        with connect(KeyValueStore, first, timeout=TIMEOUT) as store:
            store.call(Put("x", "1"))
        ran = spawn(
            "cluster", "status", "--json", "--endpoints", f"{second}, {first}", cwd=tmp_path
        )

    assert [set(group) for group in json.loads(ran.out)] == [{"n1", "n2"}]


@pytest.mark.parametrize("name", ["n1", "n3", "n4"], ids=["up", "never started", "added"])
def test_a_node_without_data_cannot_join_under_the_name_of_a_member(
    tmp_path: Path, name: str
) -> None:
    first, second, _ = configs(tmp_path)
    own, added = free_addresses(2)
    n4 = NodeId("n4")

    async def run() -> None:
        founded = replace(with_short_timeouts(node_ids(3)), name="kv")
        async with running(founded, first, second):
            async with connect(KeyValueStore, first.listen, timeout=TIMEOUT) as store:
                await store.change(ConfChange(learners=frozenset({n4}), addresses=((n4, added),)))
                leader = store.channel().core.preferred
            data = tmp_path / "empty"
            async with serve(KeyValueStore, name=name, peers={name: own}, data=data, join=leader):
                pass

    with pytest.raises(RefusedError, match="has or had a member of that name"):
        asyncio.run(run())
    assert not (tmp_path / "empty").exists()


@pytest.mark.parametrize("other", [{"name": "lock"}, {"groups": 2}], ids=str)
def test_a_node_joins_no_cluster_with_other_options(tmp_path: Path, other: dict[str, Any]) -> None:
    first, second = configs(tmp_path, 2)
    own = with_short_timeouts()

    async def run() -> None:
        async with running(own, replace(first, peers={N1: first.listen})):
            await find_cluster(lambda _: replace(own, **other), second, [first.listen])

    with pytest.raises(RefusedError, match="that cluster runs test with --groups 1, and not"):
        asyncio.run(run())
    assert not second.data.exists()


def test_a_directory_that_belongs_to_no_cluster_founds_none(paxiom: Run) -> None:
    """A node of 0.1.0 left such a directory if it could not listen at its first start."""
    Path("data").mkdir()
    owner = {"cluster": "kv on raft, nodes n1", "node": "n1", "incarnation": "a", "format": 5}
    Path("data/owner.json").write_text(json.dumps(owner))

    ran = paxiom("cluster", "start", "kv", "--name=n1", "--listen=127.0.0.1:1", "--data=data")

    assert "belongs to no cluster: remove it" in refused(ran)
