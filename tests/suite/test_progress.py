"""The rows of the built-in suites leave a protocol the room to do its work."""

from collections.abc import Hashable, Iterable
from dataclasses import replace

import pytest

from paxiom import Model
from paxiom.impl.names import NodeId
from paxiom.impl.protocol import Apply, Decide, Effect, Reply
from paxiom.impl.raft import Entry
from paxiom.impl.raft.membership import Configuration
from paxiom.impl.requests import ConfChange, Read, Request, Write
from paxiom.impl.service import CLOCK, Close, Open, Response, SessionExpired
from paxiom.model_check.semantics.declarations import ClientRequest
from paxiom.model_check.semantics.states import Transition
from suite.outputs import WRITE_THEN_READ, drawn, steps_of, walk_of
from suite.rows import ROWS, SAMPLED, Row
from support.helpers.seeds import MANY_SEEDS

# A row with --liveness makes its progress after GST, where its own properties require it.
DRAWN = [row for row in SAMPLED if row.declared.draws and "--liveness" not in row.declared.args]
DEPTH = 400  # that of a run in phases in a sampled row


def is_call(command: Hashable) -> bool:
    """Whether a command is a call of a client's service, and not part of a session's upkeep."""
    if isinstance(command, Request):
        return command.client != CLOCK and not isinstance(command.operation, Open | Close)
    return isinstance(command, Read | Write)


def answered_call(model: Model, effect: Effect) -> Request | None:
    """Return the request of a client that an effect answers, or None."""
    match effect:
        case Reply(Request() as request):
            return request
        case Reply(Response(client, number, value)) if not isinstance(value, SessionExpired):
            calls = (each for each in model.commands if isinstance(each, Request) and is_call(each))
            return next((x for x in calls if (x.client, x.number) == (client, number)), None)
        case _:
            return None


def achievements(model: Model, effect: Effect) -> set[str]:
    """Name the progress that an effect shows. A no-op shows none."""
    match effect:
        case Apply(entry=Entry(command=Configuration())):
            return {"a change of members"}
        case Apply(entry=Entry(command=value) | value) | Decide(value) if value in model.commands:
            return {"a decision"}
        case _:
            return {"an answer"} if answered_call(model, effect) else set()


def achieves(model: Model, goal: str, seeds: range) -> bool:
    steps = (step for seed in seeds for step in steps_of(walk_of(model, seed, DEPTH)))
    effects = (effect for step in steps for effect in step.outcome.executed_effects)
    return any(goal in achievements(model, effect) for effect in effects)


def missing_progress(model: Model, seeds: range = MANY_SEEDS) -> set[str]:
    """Return what the clients of a model ask for, but no walk achieves."""
    commands_by_goal: dict[str, list[Hashable]] = {
        "a change of members": [each for each in model.commands if isinstance(each, ConfChange)],
        "an answer": [each for each in model.commands if is_call(each)],
    }
    # Other requests only slow a walk down. Without them, it is still a walk of the model.
    models_by_goal = {
        goal: replace(model, requests=replace(model.workloads[0], commands=tuple(commands)))
        for goal, commands in commands_by_goal.items()
        if commands
    } or {"a decision": model}
    return {goal for goal, each in models_by_goal.items() if not achieves(each, goal, seeds)}


@pytest.mark.parametrize(
    "seed",
    [
        pytest.param(0, marks=pytest.mark.thorough),
        *(pytest.param(seed, marks=pytest.mark.slow) for seed in (1, 2)),
    ],
)
@pytest.mark.parametrize("row", DRAWN, ids=lambda row: row.check)
def test_each_draw_makes_progress_on_its_own(row: Row, seed: int) -> None:
    for draw in drawn([row], seed):
        assert missing_progress(draw.target.model()) == set(), draw.check


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("check", "missing"),
    [
        ("raft-membership --nodes 1 --terms 1 --no-noop", "a change of members"),
        ("raft-membership --nodes 1 --terms 1 --add 0 --remove 0", "a decision"),
        ("raft-sessions --nodes 1 --terms 1 --max-log 1 --noop", "an answer"),
    ],
)
def test_a_configuration_without_progress_is_found(check: str, missing: str) -> None:
    assert missing_progress(Row(check=check).target.model(), range(20)) == {missing}


def is_read(command: Hashable) -> bool:
    return isinstance(command.operation if isinstance(command, Request) else command, Read)


def writes_then_reads(model: Model, steps: Iterable[Transition]) -> bool:
    """Whether a read is answered that began after a write was answered.

    In a model without reads, any other request stands for the read. If commands do not name their
    client, then a node is the client, and it must make both calls.
    """
    has_reads = any(map(is_read, model.commands))
    latest: dict[NodeId, Hashable] = {}  # the last command at each node
    sent = set[Hashable]()
    writers = set[NodeId | None]()  # whose writes were answered; None for a named client
    later = set[tuple[NodeId | None, Hashable]]()
    for step in steps:
        if isinstance(step.event, ClientRequest):
            command = step.event.command
            latest[step.node] = command
            client = None if isinstance(command, Request) else step.node
            if client in writers and (client or command not in sent):
                later.add((client, command))
            sent.add(command)
        for effect in step.outcome.executed_effects:
            call: Hashable = answered_call(model, effect)
            client = None
            if isinstance(effect, Reply) and isinstance(latest.get(step.node), Read | Write):
                call = latest[step.node]
                client = step.node
            if (client, call) in later and (is_read(call) or not has_reads):
                return True
            if call is not None and not is_read(call):
                writers.add(client)
                sent.add(call)  # a replica of PBFT knows it from the start
    return False


def has_witness(model: Model, seeds: range) -> bool:
    return any(writes_then_reads(model, steps_of(walk_of(model, seed))) for seed in seeds)


@pytest.mark.thorough
@pytest.mark.parametrize("name", WRITE_THEN_READ)
def test_a_client_can_write_and_then_read_in_an_exhausted_row_of_three_nodes(name: str) -> None:
    (row,) = (row for row in ROWS if row.check == f"{name} {WRITE_THEN_READ[name]}".strip())
    model = row.target.model()

    assert len(model.nodes) == (4 if model.faults.byzantine else 3)
    assert has_witness(model, MANY_SEEDS)


@pytest.mark.thorough
@pytest.mark.parametrize("check", ["multi-paxos-lease", "raft-sessions", "pbft --views 1"])
def test_a_row_without_room_for_a_second_call_has_no_witness(check: str) -> None:
    assert not has_witness(Row(check=check).target.model(), range(10))
