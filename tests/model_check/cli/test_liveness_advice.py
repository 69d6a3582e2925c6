"""A user who follows each message about a counter that grows gets to a verdict."""

import re
from pathlib import Path

import pytest

from support.helpers.checkout import SOURCE
from support.helpers.command import Run, refused

pytestmark = pytest.mark.thorough

# A replica retries in ever higher epochs. A voter that knows a newer configuration refuses it.
FIRST_DRAFT = """
from dataclasses import dataclass
from typing import NamedTuple

from paxiom import *

class Node(NamedTuple):
    me: str
    epoch: int = 1
    config: int = 1
    votes: frozenset = frozenset()

class Message(NamedTuple):
    kind: str
    epoch: int
    config: int

@dataclass(frozen=True)
class Failover(Protocol):
    tells: bool
    nodes: tuple = ("voter", "other", "replica")

    def start(self, node):
        return Step(Node(node))

    def timers(self, node):
        if node.me == "replica":
            return ("elect",) if len(node.votes) < 2 else ()
        return ("reconfigure",) if node.me == "voter" and node.config == 1 else ()

    def fire(self, node, timer):
        epoch = node.epoch + 1
        if timer == "reconfigure":
            return Step(node._replace(epoch=epoch, config=epoch))
        asks = broadcast(("voter", "other"), Message("ask", epoch, node.config))
        return Step(node._replace(epoch=epoch, votes=frozenset()), asks)

    def receive(self, node, source, message):
        if message.kind == "ask":
            node = node._replace(epoch=max(node.epoch, message.epoch))
            if message.config >= node.config:
                return Step(node, [Send(source, message._replace(kind="vote"))])
            news = Message("update", node.epoch, node.config)
            return Step(node, [Send(source, news)] if self.tells else [])
        if message.kind == "update":
            epoch = max(node.epoch, message.epoch)
            return Step(node._replace(epoch=epoch, config=max(node.config, message.config)))
        if message.epoch == node.epoch:
            return Step(node._replace(votes=node.votes | {source}))

@eventually(Subject.NODES)
def takes_over(nodes):
    return len(nodes["replica"].votes) == 2

def model(*, tells: bool = False):
    return Model(protocol=Failover(tells), properties=(takes_over,))
"""
LAST_LINE = "    return Model(protocol=Failover(tells), properties=(takes_over,))\n"
WITH_GST = """\
    before = Model(protocol=Failover(tells), properties=(), timer_budgets={"elect": 2})
    rounds = UnboundedRounds(current=lambda node: node.epoch)
    return after_gst(before, takes_over, election_timers=("elect",), rounds=rounds)
"""
SECOND_DRAFT = re.sub(r"(epoch|config): int", r"\1: Round", FIRST_DRAFT).replace(
    LAST_LINE, WITH_GST
)
THIRD_DRAFT = (
    SECOND_DRAFT.replace("    votes: frozenset", "    is_done: bool = False\n    votes: frozenset")
    .replace("node.config == 1", "not node.is_done")
    .replace("config=epoch)", "config=epoch, is_done=True)")
)
SECTION = '"Counters that grow" in docs/liveness/fairness.md'


def checked(paxiom: Run, name: str, source: str, *options: str) -> str:
    Path(f"{name}.py").write_text(source)
    ran = paxiom("check", f"{name}.py", *options)
    return " ".join((ran.out + ran.err).split())


def test_retries_are_pointed_to_the_guide_and_not_to_a_bound(paxiom: Run) -> None:
    said = checked(paxiom, "plain", FIRST_DRAFT, "--reference", "--max-states=2500")

    assert f"epoch keeps growing: see {SECTION}" in said
    assert "Bound" not in said
    assert "Count votes" not in said
    assert "\n## Counters that grow\n" in (SOURCE / "docs/liveness/fairness.md").read_text()


BOUND = 'bounds=(Bound("epoch <= 3", lambda node: node.epoch <= 3),)'


@pytest.mark.parametrize(
    "source",
    [
        FIRST_DRAFT.replace("(takes_over,))", f"(takes_over,), {BOUND})"),
        re.sub(r" +rounds = .*\n", "", THIRD_DRAFT).replace("rounds=rounds", BOUND),
    ],
    ids=["without GST", "after GST"],
)
def test_a_bound_that_retries_leave_is_named_with_its_step(paxiom: Run, source: str) -> None:
    said = checked(paxiom, "bounded", source, "--reference")

    step = re.search(r"Raise the bound 'epoch <= 3', which step (\d+) leaves", said)
    assert step
    assert f"Still pending, after step {step[1]}" in said
    assert SECTION in said


def test_a_timer_budget_is_pointed_to_partial_synchrony(paxiom: Run) -> None:
    source = FIRST_DRAFT.replace("(takes_over,))", '(takes_over,), timer_budgets={"elect": 1})')
    Path("budget.py").write_text(source)

    error = refused(paxiom("check", "budget.py"))

    assert '"Partial synchrony" in docs/liveness/partial-synchrony.md' in error
    assert "Bound" not in error


def test_a_comparison_with_a_constant_is_to_be_replaced_by_a_flag(paxiom: Run) -> None:
    said = checked(paxiom, "constant", SECOND_DRAFT)

    assert "In place of a comparison with a constant, keep a flag" in said
    assert "Bound" not in said


@pytest.mark.parametrize("explorer", [(), ("--reference",)])
def test_a_gap_that_is_too_small_is_named_with_its_step(
    paxiom: Run, explorer: tuple[str, ...]
) -> None:
    said = checked(paxiom, "gap", THIRD_DRAFT, "--tells", *explorer)

    assert said.startswith("INCOMPLETE")
    assert re.search(
        r"Raise the bound 'rounds at most max_gap=1 apart', which step \d+ leaves", said
    )


def test_a_larger_gap_gives_both_verdicts(paxiom: Run) -> None:
    source = THIRD_DRAFT.replace(
        "node.epoch)\n    return after", "node.epoch, max_gap=4)\n    return after"
    )

    assert checked(paxiom, "flawed", source).startswith("VIOLATED Failover: takes over")
    assert checked(paxiom, "repaired", source, "--tells").startswith("HOLDS")


# Clients queue for a latch with numbered tickets, and each waits for the ticket before its own. If
# that ticket is already gone, a client takes a new one, and so does the next (CURATOR-645).
LATCH = """
from dataclasses import dataclass
from typing import NamedTuple

from paxiom import *

class Queue(NamedTuple):
    issued: int = 0
    tickets: tuple = ()
    watches: frozenset = frozenset()

@dataclass(frozen=True)
class Keeper(Protocol):
    nodes: tuple = ("keeper",)

    def start(self, node):
        return Step(Queue())

    def receive(self, queue, source, message):
        kind, ticket = message
        if kind == "create":
            issued = queue.issued + 1
            after = queue._replace(issued=issued, tickets=(*queue.tickets, issued))
            return Step(after, [Send(source, ("created", issued))])
        if kind == "delete":
            fired = {watch for watch in queue.watches if watch[0] == ticket}
            tickets = tuple(each for each in queue.tickets if each != ticket)
            after = Queue(queue.issued, tickets, queue.watches - fired)
            return Step(after, [Send(client, ("deleted", 0)) for _, client in sorted(fired)])
        if kind == "list":
            return Step(queue, [Send(source, ("tickets", queue.tickets))])
        if ticket in queue.tickets:
            return Step(queue._replace(watches=queue.watches | {(ticket, source)}))
        return Step(queue, [Send(source, ("gone", 0))])

class Client(NamedTuple):
    ticket: int = 0
    leads: bool = False
    has_reconnected: bool = False

def ask(kind, ticket=0):
    return Send("keeper", (kind, ticket))

def giving_up(client):
    return [ask("delete", client.ticket)] if client.ticket else []

@dataclass(frozen=True)
class Latch(Protocol):
    fixed: bool
    nodes: tuple = ("p", "q")

    def start(self, node):
        return Step(Client(), [ask("create")])

    def timers(self, client):
        return ["reconnect"] if client.ticket and not client.has_reconnected else []

    def fairness(self, timer):
        return Fairness.NONE

    def fire(self, client, timer):
        return self.start_over(client._replace(has_reconnected=True))

    def start_over(self, client):
        return Step(client._replace(ticket=0, leads=False), [*giving_up(client), ask("create")])

    def receive(self, client, source, message):
        kind, content = message
        if kind == "created":
            return Step(client._replace(ticket=content), [*giving_up(client), ask("list")])
        if kind == "tickets" and client.ticket in content:
            ahead = content[: content.index(client.ticket)]
            if ahead:
                return Step(client, [ask("watch", ahead[-1])])
            return Step(client._replace(leads=True))
        if kind == "gone" and not self.fixed:
            return self.start_over(client)
        if kind in ("deleted", "gone"):
            return Step(client, [ask("list")])

@eventually_always(Subject.NODES, role="client")
def stable_leader(clients):
    return any(client.leads for client in clients)

def model(*, fixed: bool = False):
    return Model(
        protocol=Roles(client=Latch(fixed), keeper=Keeper()),
        network=Network(delivery=Delivery.FIFO),
        properties=(stable_leader,),
    )
"""


def test_a_sequence_number_gets_a_bound_and_then_wraps_around(paxiom: Run) -> None:
    bound = 'bounds=(Bound("tickets", lambda queue: queue.issued <= 8, role="keeper"),),'
    bounded = LATCH.replace("(stable_leader,),", f"(stable_leader,), {bound}")
    wrapping = LATCH.replace("queue.issued + 1", "queue.issued % 6 + 1")

    first = checked(paxiom, "first", LATCH, "--max-states=80000")
    second = checked(paxiom, "second", bounded)

    assert f"keeps growing: see {SECTION}" in first
    assert "they can miss a livelock" in first
    assert second.startswith("INCOMPLETE")
    assert SECTION in second
    assert checked(paxiom, "third", wrapping).startswith("VIOLATED")
    assert checked(paxiom, "repaired", bounded, "--fixed").startswith("HOLDS")


# A leader refuses writes while it hands over. If it is deposed meanwhile, it never resumes them.
TRANSFER = """
from dataclasses import dataclass
from typing import NamedTuple

from paxiom import *

class Node(NamedTuple):
    me: str
    term: int = 1
    role: str = "follower"
    is_handing_over: bool = False

@dataclass(frozen=True)
class Transfer(Protocol):
    fixed: bool
    nodes: tuple = ("a", "b")

    def start(self, me):
        return Step(Node(me, role="leader" if me == "a" else "follower"))

    def timers(self, node):
        if node.role == "leader":
            return ["transfer"] if node.term == 1 and not node.is_handing_over else []
        return ["election"]

    def fairness(self, timer):
        return Fairness.NONE

    def fire(self, node, timer):
        if timer == "transfer":
            return Step(node._replace(is_handing_over=True), [Send("b", ("append", node.term))])
        node = node._replace(term=node.term + 1, role="candidate")
        return Step(node, broadcast(self.others(node.me), ("request", node.term)))

    def receive(self, node, source, message):
        kind, term = message
        if kind == "append":
            return Step(node, [Send(source, ("appended", node.term))])
        if term > node.term:
            node = Node(node.me, term, "follower", node.is_handing_over and not self.fixed)
            return Step(node, [Send(source, ("vote", term))] if kind == "request" else [])
        if (kind, term, node.role) == ("vote", node.term, "candidate"):
            return Step(node._replace(role="leader"))
        if (kind, term, node.role) == ("appended", node.term, "leader") and term == 1:
            return Step(node._replace(is_handing_over=False, role="follower"))

@leads_to(Subject.NODE, after=lambda node: node.is_handing_over and node.role == "leader")
def accepts_writes(node):
    return node.role != "leader" or not node.is_handing_over

def model(*, fixed: bool = False):
    bounds = (Bound("terms <= 3", lambda node: node.term <= 3),)
    return Model(protocol=Transfer(fixed), properties=(accepts_writes,), bounds=bounds)
"""


@pytest.mark.parametrize("explorer", [(), ("--reference",)], ids=str)
def test_a_timer_without_fairness_gets_a_guard_and_no_higher_bound(
    paxiom: Run, explorer: tuple[str, ...]
) -> None:
    guarded = TRANSFER.replace(
        'return ["election"]', 'return ["election"] if node.term < 3 else []'
    )

    first = checked(paxiom, "first", TRANSFER, "--fixed", *explorer)

    assert first.startswith("INCOMPLETE")
    assert (
        f"need never happen. Limit that step so that it stays within the bound: see {SECTION}"
        in first
    )
    assert "Raise the bound" not in first
    assert checked(paxiom, "second", guarded, "--fixed", *explorer).startswith("HOLDS")
    assert checked(paxiom, "flawed", guarded, *explorer).startswith("VIOLATED")


# A client retries with a new ID, and any reply will do. There is no livelock.
RETRY = """
from paxiom import *

class Retry(Protocol):
    nodes = ("client", "server")

    def start(self, me):
        return Step((0, me == "server"))

    def timers(self, node):
        return () if node[1] else ("retry",)

    def fire(self, node, timer):
        return Step((node[0] + 1, False), [Send("server", node[0])])

    def receive(self, node, source, message):
        return Step((node[0], True), [Send(source, message)] if source == "client" else [])

@eventually(Subject.NODE)
def answered(node):
    return node[1]

bounds = (Bound("ID <= 3", lambda node: node[0] <= 3),)
bounded = Model(protocol=Retry(), properties=(answered,), bounds=bounds)
before = Model(protocol=Retry(), properties=(), timer_budgets={"retry": 2})
timely = after_gst(before, answered, election_timers=("retry",))
"""


def test_a_fair_retry_leaves_a_bound_and_holds_after_gst(paxiom: Run) -> None:
    Path("retry.py").write_text(RETRY)

    first = " ".join(paxiom("check", "retry.py:bounded").out.split())

    assert first.startswith("INCOMPLETE")
    assert SECTION in first
    assert paxiom("check", "retry.py:timely").out.startswith("HOLDS")


LEAVING = """
from paxiom import *

class Counts(TransitionSystem):
    def initial(self):
        yield 0, False

    @action(fairness=Fairness.NONE)
    def add(self, state):
        yield state[0] + 1, state[1]

    @action
    def finish(self, state):
        yield state[0], True

class Serves(Protocol):
    nodes = ("n1",)

    def start(self, node):
        return Step((0, False))

    def request(self, state, command):
        return Step((state[0] + 1, state[1]))

    def timers(self, state):
        return ["finish"]

    def fire(self, state, timer):
        return Step((state[0], True))

def finishes(state):
    return state[1]

bounds = (Bound("small", lambda state: state[0] < 2),)
action = Model(protocol=Counts(), properties=(eventually(finishes),), bounds=bounds)
client = Model(protocol=Serves(), properties=(eventually(Subject.NODE)(finishes),), bounds=bounds,
               requests=Requests(nodes=("n1",), commands=("x",), per_node=None))
"""


@pytest.mark.parametrize("name", ["action", "client"])
def test_no_step_without_fairness_is_told_to_get_a_higher_bound(paxiom: Run, name: str) -> None:
    Path("leaving.py").write_text(LEAVING)

    said = " ".join(paxiom("check", f"leaving.py:{name}").out.split())

    assert "Limit that step so that it stays within the bound" in said
    assert "Raise the bound" not in said


@pytest.mark.parametrize(
    ("name", "fair"), [("action", "finish"), ("client", "deliveries, timer finish")]
)
def test_the_report_names_the_fair_steps(paxiom: Run, name: str, fair: str) -> None:
    Path("leaving.py").write_text(LEAVING)

    said = " ".join(paxiom("check", f"leaving.py:{name}").out.split())

    assert f"assuming weak fairness for {fair} (details with --verbose)" in said
