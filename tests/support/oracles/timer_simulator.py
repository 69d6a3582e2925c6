"""Random protocols with election timers, and a simulator with clocks. It imports nothing of paxiom.

Nodes and their states are numbers. A node may have a periodic timer, "beat", and election timers.
Messages take no time, and within one unit of time the beats go on until the states repeat.
"""

from collections.abc import Iterator
from dataclasses import dataclass
from itertools import permutations, product
from random import Random

NODES = STATES = range(3)
ELECTION_TIMERS = "election", "suspect"
# What each timer or message may send. Every exchange ends.
SENDS = {
    "election": ("campaign",),
    "suspect": ("campaign",),
    "beat": ("ping", "poll"),
    "campaign": ("reply",),
    "poll": ("reply",),
    "ping": (),
    "reply": (),
}
MESSAGES = "campaign", "poll", "ping", "reply"

Key = tuple[int, int, str]  # a node, its state, and a timer or a message
Sent = tuple[tuple[int, str], ...]  # receivers and messages


@dataclass(frozen=True)
class Table:
    """A protocol. A timer without a handler is not set, and a message without one is ignored."""

    handlers: dict[Key, tuple[int, Sent]]
    heartbeats: frozenset[Key]  # by the state after the handler
    ahead: int | None  # with backoff, the node that is in a later round

    def election_timers(self, node: int, state: int) -> list[str]:
        return [each for each in ELECTION_TIMERS if (node, state, each) in self.handlers]

    def handle(self, node: int, state: int, event: str) -> tuple[int, Sent]:
        return self.handlers.get((node, state, event), (state, ()))


def random_table(seed: int) -> Table:
    """Draw a protocol. A node sends the same messages in most states, so that they recur."""
    rng = Random(seed)  # noqa: S311 - not for secrets
    handlers, heartbeats = dict[Key, tuple[int, Sent]](), set[Key]()
    for node, event in product(NODES, SENDS):
        receivers = rng.sample([each for each in NODES if each != node], rng.choice((1, 1, 2)))
        sent = tuple((to, rng.choice(SENDS[event])) for to in receivers) if SENDS[event] else ()
        is_handled = rng.random() < {"beat": 0.35, "suspect": 0.15}.get(event, 0.8)
        resets = event in MESSAGES and rng.random() < 0.5
        mobility = (0.9 if event in ELECTION_TIMERS else 0.3) / (1 + node)
        for state in STATES:
            if is_handled and rng.random() < 0.8:
                after = rng.choice(STATES) if rng.random() < mobility else state
                handlers[node, state, event] = after, sent
            if resets and rng.random() < 0.85:
                heartbeats.add((node, state, event))
    return Table(handlers, frozenset(heartbeats), rng.choice(NODES) if seed % 3 == 0 else None)


class Cluster:
    """A deterministic run, in which ``order`` decides between simultaneous beats and messages."""

    def __init__(self, table: Table, boots: tuple[int, ...], order: tuple[int, ...]) -> None:
        self.table, self.order, self.states = table, order, [0 for _ in NODES]
        self.remaining = dict[tuple[int, str], int]()  # by node and timer, the oldest first
        self.observed = list[int]()  # the states of node 0
        for node in boots:
            self.set_timers(node)

    def set_timers(self, node: int) -> None:
        for timer in ELECTION_TIMERS:
            if timer in self.table.election_timers(node, self.states[node]):
                self.remaining.setdefault((node, timer), 7 if node == self.table.ahead else 2)
            else:
                self.remaining.pop((node, timer), None)

    def handle(self, node: int, event: str) -> Sent:
        self.states[node], sent = self.table.handle(node, self.states[node], event)
        for timer in ELECTION_TIMERS:
            if timer == event or (node, self.states[node], event) in self.table.heartbeats:
                self.remaining.pop((node, timer), None)
        self.set_timers(node)
        self.observed.append(self.states[0])
        return sent

    def fire(self, node: int, timer: str) -> None:
        wave = [(node, timer)]
        while wave:
            wave.sort(key=lambda each: self.order.index(each[0]))
            wave = [sent for each in wave for sent in self.handle(*each)]

    def advance(self) -> None:
        """Let the beats settle. Then the oldest expired timer fires, or else time passes."""
        seen = list[list[int]]()
        while self.states not in seen:
            seen.append([*self.states])
            for node in self.order:
                self.fire(node, "beat")
        if expired := [timer for timer, time in self.remaining.items() if time == 0]:
            self.fire(*expired[0])
        else:
            self.remaining = {timer: time - 1 for timer, time in self.remaining.items()}


def recurring_states(table: Table) -> Iterator[set[int]]:
    """Yield, for each run, the states that node 0 is in infinitely often."""
    for boots, order in product(permutations(NODES), repeat=2):
        cluster, seen = Cluster(table, boots, order), dict[object, int]()
        while (key := (*cluster.states, *cluster.remaining.items())) not in seen:
            seen[key] = len(cluster.observed)
            cluster.advance()
        yield set(cluster.observed[seen[key] :])


def expects_heartbeat(table: Table, states: list[int], node: int) -> bool:
    """Whether another node's beat, or the answer to the node's own, would reset its timers."""

    def resets(state: int, sent: Sent) -> bool:
        arriving = (kind for to, kind in sent if to == node)
        return any((node, table.handle(node, state, x)[0], x) in table.heartbeats for x in arriving)

    polling, polls = table.handle(node, states[node], "beat")
    beats = (table.handle(other, states[other], "beat")[1] for other in NODES)
    answers = (table.handle(to, states[to], kind)[1] for to, kind in polls)
    return any(resets(states[node], x) for x in beats) or any(resets(polling, x) for x in answers)
