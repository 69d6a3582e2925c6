"""The ID of a cluster, when nodes lose their data, lists of peers differ, or addresses change."""

import asyncio
import re
import shutil
from collections.abc import Callable, Coroutine
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Any

import pytest

from paxiom.impl.names import NodeId, node_ids
from paxiom.impl.requests import ConfChange
from paxiom.impl.runtime.client import AsyncClient, OperationError, connect
from paxiom.impl.runtime.client_core import UnknownOutcome
from paxiom.impl.runtime.deploy.force_new_cluster import force_new_cluster
from paxiom.impl.runtime.deploy.founding import find_cluster
from paxiom.impl.runtime.disk.data_dir import RefusedError
from paxiom.impl.runtime.groups import group_of
from paxiom.impl.runtime.messages import Status
from paxiom.impl.runtime.network import frames
from paxiom.impl.runtime.network.handlers import OTHER_CLUSTER_HINT
from paxiom.impl.runtime.node import Node, NodeConfig
from paxiom.impl.runtime.peers import RolledBackError
from paxiom.impl.services.kv import Get, KeyValueStore, Put
from paxiom.model_check.base.errors import UserError
from paxiom.model_check.cli.commands.cluster.call import Connection
from paxiom.model_check.cli.commands.cluster.member import member
from paxiom.model_check.cli.commands.cluster.status import problems
from support.cluster.in_process import free_addresses, init, until, with_short_timeouts
from support.helpers.command import Run, refused

pytestmark = pytest.mark.thorough

N1, N2, N3, N4 = node_ids(4)
PATIENT = 60  # seconds, for a call that must succeed
BRIEF = 0.3  # seconds, for a call that must fail


class Site:
    """Runs nodes in this process as an operator would: by name, with a list of peers."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.addresses = dict(zip((N1, N2, N3, N4), free_addresses(4), strict=True))
        self.members = [N1, N2, N3]
        self.nodes: dict[NodeId, Node] = {}
        self._tasks: dict[NodeId, asyncio.Task[None]] = {}

    @property
    def peers(self) -> dict[NodeId, str]:
        return {name: self.addresses[name] for name in self.members}

    async def start(
        self, *names: NodeId, join: str | None = None, groups: int = 1, n2: str | None = None
    ) -> None:
        """Start nodes at the same moment. ``n2`` is their own spelling of the address of n2.

        A node without a directory is first created as a founder, unless it joins.
        """
        cluster_of = partial(with_short_timeouts, groups=groups)
        for name in names:
            own = self.addresses[name]
            peers = self.peers | {name: own} | ({N2: n2} if n2 else {})
            config = NodeConfig(node=name, peers=peers, listen=own, data=self.folder / name)
            if not (join or config.data.exists()):
                init(cluster_of(tuple(peers)), config)
            cluster = await find_cluster(cluster_of, config, [join] if join else [])
            self.nodes[name] = Node(cluster, config)
        for name in names:
            self._tasks[name] = asyncio.create_task(self.nodes[name].run())
        await until(lambda: all(self.nodes[name].is_listening.is_set() for name in names))

    async def stop(self, *names: NodeId) -> None:
        for name in names or [*self._tasks]:
            self.nodes[name].stop()
            with suppress(RolledBackError):
                await self._tasks.pop(name)

    async def found(self, client: AsyncClient) -> None:
        await self.start(*self.members)
        await client.call(Put("x", "old"))
        await self.until_all_have_met()

    async def until_all_have_met(self) -> None:
        def has_met_all(name: NodeId) -> bool:
            return {*self.members} <= {name, *self.nodes[name].directory.identity.known}

        await until(lambda: all(map(has_met_all, self.members)))

    def wipe(self, *names: NodeId) -> None:
        for name in names:
            shutil.rmtree(self.folder / name)

    def has_lost_data(self, name: NodeId) -> bool:
        return isinstance(self.nodes[name].failure, RolledBackError)

    def client(self, *names: NodeId) -> AsyncClient:
        addresses = (self.addresses[name] for name in names or self.members)
        return connect(KeyValueStore, *addresses, timeout=PATIENT)


def at_a_site(tmp_path: Path, scenario: Callable[[Site], Coroutine[Any, Any, None]]) -> None:
    async def run() -> None:
        site = Site(tmp_path)
        try:
            await scenario(site)
        finally:
            await site.stop()

    asyncio.run(run())


@pytest.fixture(autouse=True)
def patient(monkeypatch: pytest.MonkeyPatch) -> None:
    """No peer times out because the machine is busy."""
    monkeypatch.setattr(frames, "SILENCE", 600)


async def read(client: AsyncClient) -> Any:
    async with client:
        return await client.call(Get("x"))


async def require_failed_write(client: AsyncClient) -> None:
    client.timeout = BRIEF
    with pytest.raises((ConnectionError, UnknownOutcome)):
        async with client:
            await client.call(Put("y", "new"))
    client.timeout = PATIENT


async def move_n3(site: Site, client: AsyncClient) -> None:
    await site.stop(N3)
    (site.addresses[N3],) = free_addresses(1)
    await site.start(N3)
    address = ((N3, site.addresses[N3]),)
    await client.change(ConfChange(learners=frozenset({N3}), addresses=address))


async def replace_n3(site: Site, client: AsyncClient) -> None:
    await site.start(N4, join=site.addresses[N1])
    address = ((N4, site.addresses[N4]),)
    await client.change(ConfChange(learners=frozenset({N4}), addresses=address))
    await until(lambda: site.nodes[N4].servers[0].applied)
    await client.change(ConfChange(add=frozenset({N4}), remove=frozenset({N3})))
    site.members = [N1, N2, N4]


@pytest.mark.parametrize("is_survivor_up", [True, False], ids=["survivor up", "survivor down"])
@pytest.mark.parametrize("edit", [None, move_n3, replace_n3], ids=["founded", "moved", "replaced"])
@pytest.mark.parametrize("lost", [(N1,), (N1, N2), ()], ids=["one", "two", "none"])
def test_every_combination_of_losses_keeps_the_guarantees(
    tmp_path: Path, lost: tuple[NodeId, ...], edit: Any, *, is_survivor_up: bool
) -> None:
    """Each combination has an old client, which has had a result, and a new one."""

    async def scenario(site: Site) -> None:
        old = site.client()
        async with old:
            await site.found(old)
            if edit:
                await edit(site, old)
                await old.call(Put("x", "old"))
        await site.until_all_have_met()
        survivor = site.members[-1]
        await site.stop()
        site.wipe(*lost)
        intact = [name for name in site.members if name not in lost]
        await site.start(*(name for name in intact if is_survivor_up or name != survivor))

        for name in lost:
            config = site.nodes[name].config
            with pytest.raises(RefusedError, match=f"has no data of {name}. If"):
                await find_cluster(with_short_timeouts, config, [])
            if is_survivor_up:
                with pytest.raises(RefusedError, match="has or had a member of that name"):
                    await find_cluster(with_short_timeouts, config, [site.addresses[survivor]])
            assert not config.data.exists()
        if not is_survivor_up:
            if lost:
                await require_failed_write(old)
            await site.start(survivor)
        for client in old, site.client():
            if len(lost) == 2:
                await require_failed_write(client)
            else:
                assert await read(client) == "old"

    at_a_site(tmp_path, scenario)


def test_founders_that_are_created_again_with_another_list_get_no_old_client(
    tmp_path: Path,
) -> None:
    """See "Damage" in guarantees.md."""

    async def scenario(site: Site) -> None:
        old = site.client()
        async with old:
            await site.found(old)
            await move_n3(site, old)
        await site.stop()
        site.wipe(N1, N2)
        await site.start(N1, N2)

        assert await read(site.client()) is None
        await require_failed_write(old)
        await site.start(N3)
        await require_failed_write(old)
        ids = {site.nodes[name].hello.cluster_id for name in (N1, N3)}
        assert len(ids) == 2
        for endpoint in N1, N3:
            async with site.client(endpoint) as client:
                found = problems(await client.status_or_error())
            assert ids <= {*re.findall(r"\w+", " ".join(each.text for each in found))}
        assert not site.has_lost_data(N3)

    at_a_site(tmp_path, scenario)


@pytest.mark.parametrize("edit", [None, move_n3, replace_n3], ids=["founded", "moved", "replaced"])
def test_a_node_that_has_lost_its_data_forces_no_new_cluster(tmp_path: Path, edit: Any) -> None:
    async def scenario(site: Site) -> None:
        async with site.client() as client:
            await site.found(client)
            if edit:
                await edit(site, client)
        await site.until_all_have_met()
        await site.stop(N1)
        site.wipe(N1)
        await site.start(N1)
        await site.stop(N1)
        node = site.nodes[N1]
        alone = with_short_timeouts([N1])
        lines = list[str]()

        with pytest.raises(RefusedError, match="has an empty log" if edit else "may have a quorum"):
            await force_new_cluster(node.cluster, alone, node.config, lines.append)

        state = "answers with another cluster ID" if edit else "has a log"
        assert [state in line for line in lines] == [True, True]

    at_a_site(tmp_path, scenario)


def test_a_client_forgets_the_groups_of_a_lone_founder(tmp_path: Path) -> None:
    async def scenario(site: Site) -> None:
        await site.start(N1, groups=4)
        async with site.client() as client:
            assert (await client.welcome()).groups == 4
            await site.stop(N1)
            await site.start(N2, N3)
            operations = [Put(f"key {number}", "new") for number in range(8)]
            assert client.service
            elsewhere = [each for each in operations if group_of(client.service, each, 4)]

            for operation in elsewhere:
                await client.call(operation)

            assert await client.call(Get(elsewhere[0].key)) == "new"

    at_a_site(tmp_path, scenario)


@pytest.mark.parametrize("is_new", [False, True])
def test_a_node_is_not_stopped_by_another_cluster(tmp_path: Path, *, is_new: bool) -> None:
    async def scenario(site: Site) -> None:
        other = Site(tmp_path / "other")
        try:
            for each in site, other:
                async with each.client() as client:
                    await each.found(client)
            await site.stop(N1)
            if is_new:
                site.wipe(N1)
            await site.start(N1, n2=other.addresses[N2])
            node = site.nodes[N1]
            await until(lambda: "another cluster" in str(node.status().problems) or node.failure)
            assert node.failure is None
        finally:
            await other.stop()

    at_a_site(tmp_path, scenario)


async def start_with_a_misspelt_founder(site: Site) -> None:
    await site.start(N1, n2=site.addresses[N2].replace("127.0.0.1", "localhost"))
    await site.start(N2, N3)


@pytest.mark.parametrize("first", ["nothing", "a status", "a rejected call"])
def test_a_client_passes_over_a_founder_with_another_list(tmp_path: Path, first: str) -> None:
    async def scenario(site: Site) -> None:
        await start_with_a_misspelt_founder(site)
        async with site.client() as client:
            if first == "a status":
                assert isinstance(await client.status_at(site.addresses[N1]), Status)
            if first == "a rejected call":
                with pytest.raises(OperationError):
                    await client.call("no such operation", stale=True)
            await client.call(Put("x", "new"))

        assert await read(site.client(N2)) == "new"

    at_a_site(tmp_path, scenario)


def test_a_client_sends_nothing_on_an_earlier_connection_to_another_cluster(tmp_path: Path) -> None:
    async def scenario(site: Site) -> None:
        await start_with_a_misspelt_founder(site)
        lone = site.addresses[N1]
        async with site.client(N2, N3, N1) as client:
            assert isinstance(await client.status_at(lone), Status)
            await client.call(Put("x", "new"))
            (connection,) = site.nodes[N1].gateway.clients
            received = list[bytes]()
            connection.receive = received.append

            assert "belongs to another cluster" in str(await client.status_at(lone))
            assert not received

    at_a_site(tmp_path, scenario)


def test_a_learned_address_leads_no_new_client_to_another_cluster(tmp_path: Path) -> None:
    async def scenario(site: Site) -> None:
        await start_with_a_misspelt_founder(site)
        assert await read(site.client(N2)) is None

        await require_failed_write(site.client(N1))

        async with site.client(N2) as client:
            assert await client.call(Get("y")) is None

    at_a_site(tmp_path, scenario)


@pytest.mark.parametrize("has_data", [False, True], ids=["no data", "data"])
@pytest.mark.parametrize("mistake", ["misspelt", "moved", "left out"])
def test_the_advice_for_a_rejected_founder_works(
    tmp_path: Path, mistake: str, *, has_data: bool
) -> None:
    async def scenario(site: Site) -> None:
        await site.start(N1, N2)
        if mistake == "moved":
            (site.addresses[N3],) = free_addresses(1)
        if mistake == "left out":
            site.members = [N1, N3]
        misspelt = site.addresses[N2].replace("127.0.0.1", "localhost")
        await site.start(N3, n2=misspelt if mistake == "misspelt" else None)
        await until(lambda: OTHER_CLUSTER_HINT in str(site.nodes[N3].status().problems))
        site.members = [N1, N2, N3]

        async with site.client(N1) as client:
            if has_data:
                await client.call(Put("x", "old"))
                await site.stop(N3)
                await replace_n3(site, client)
            else:
                await site.stop()
                site.wipe(N1, N2, N3)
                await site.found(client)

        await site.until_all_have_met()
        assert await read(site.client(site.members[-1])) == "old"

    at_a_site(tmp_path, scenario)


@pytest.mark.parametrize(
    ("occupant", "reason"),
    [(N1, "a node of another cluster runs there"), (N3, "n3 runs there"), (N4, "Connect")],
    ids=["another cluster", "another node", "nothing"],
)
def test_member_add_says_what_runs_in_place_of_the_new_node(
    tmp_path: Path, occupant: NodeId, reason: str
) -> None:
    async def scenario(site: Site) -> None:
        await start_with_a_misspelt_founder(site)
        await read(site.client(N2))
        connection = Connection(endpoints=site.addresses[N2], timeout=2)
        new = f"n4={site.addresses[occupant]}"

        with pytest.raises(UserError, match=f"{reason}.* with --join") as raised:
            await asyncio.to_thread(member, "add", new, connection=connection)

        assert "client" not in str(raised.value)

    at_a_site(tmp_path, scenario)


def test_an_advertised_address_that_contradicts_the_peers_is_refused(paxiom: Run) -> None:
    node = "cluster", "start", "kv", "--name", "n1", "--peers", "n1=127.0.0.1:1,n2=127.0.0.1:2"

    error = refused(paxiom(*node, "--advertise", "localhost:1"))

    assert "Omit --advertise, and give every node the same --peers" in error
