"""Multi-Raft with one crashed server: paxiom check examples/consensus/many_groups.py:model.

Each server leads one group. The crash has not been detected yet, so there are no elections.
"""
# ruff: noqa: D102 - handlers are documented in Protocol

from dataclasses import dataclass

from paxiom import (
    Model,
    NodeId,
    Protocol,
    Requests,
    Send,
    Step,
    Subject,
    always,
    majority,
    node_ids,
    reachable,
)
from paxiom.impl.raft import Follower, Message, Raft, Server, Stable

LOST, *_ = NODES = node_ids(3)
RAFT = Raft(nodes=NODES, quorum=majority(NODES), noop=False)
State = tuple[Server, ...]  # a node's server in each group


@dataclass(frozen=True)
class Groups(Protocol[State, tuple[int, Message]]):
    """One Raft group for each of ``leaders``; messages are tagged with their group."""

    leaders: tuple[NodeId, ...]
    nodes: tuple[NodeId, ...] = NODES

    def start(self, node: NodeId) -> Step[State]:
        return Step(tuple(self.server(node, leader) for leader in self.leaders))

    def server(self, node: NodeId, leader: NodeId) -> Server:
        """Return a server of a group whose leader has just been elected."""
        server = Server(node, Stable(term=1, vote=leader), Follower(leader))
        return RAFT.become_leader(server).state if node == leader else server

    def request(self, state: State, command: object) -> Step[State] | None:
        assert isinstance(command, int)
        return self.lift(state, command, RAFT.request(state[command], "write"))

    def receive(
        self, state: State, source: NodeId, message: tuple[int, Message]
    ) -> Step[State] | None:
        group, inner = message
        return self.lift(state, group, RAFT.receive(state[group], source, inner))

    def lift(self, state: State, group: int, step: Step[Server] | None) -> Step[State] | None:
        """Lift a step of one group to a step of the node; the crashed node takes none."""
        if step is None or state[group].id == LOST:
            return None
        sent = (Send(send.to, (group, send.message)) for send in step.effects if type(send) is Send)
        return Step((*state[:group], step.state, *state[group + 1 :]), tuple(sent))


def commits(state: State) -> tuple[int, ...]:
    """Return the commit index of each group."""
    return tuple(server.commit for server in state)


@always(Subject.NODE)
def leaderless_group_commits_nothing(committed: tuple[int, ...]) -> bool:
    """The group whose leader crashed commits nothing."""
    return committed[0] == 0


@reachable(Subject.NODE)
def some_group_writes(committed: tuple[int, ...]) -> bool:
    """Some group commits a client's write."""
    return any(committed)


def model(*, groups: int = 2) -> Model:
    """Check ``groups`` groups, with one request for each."""
    return Model(
        name="many groups",
        protocol=Groups(NODES[:groups]),
        properties=(leaderless_group_commits_nothing, some_group_writes),
        requests=Requests(nodes=NODES, commands=tuple(range(groups))),
        observe=commits,
    )
