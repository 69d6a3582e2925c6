"""The command ``paxiom cluster status``."""

import asyncio
import sys
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from typing import Annotated

from cyclopts import Parameter
from msgspec import to_builtins
from rich.console import Console, Group
from rich.live import Live
from rich.text import Text

from paxiom.impl.names import NodeId
from paxiom.impl.runtime.cluster import codec_of_clients
from paxiom.impl.runtime.messages import Problem, Status
from paxiom.model_check.base.layout import table
from paxiom.model_check.cli.commands.cluster.call import Connection
from paxiom.model_check.cli.output import show
from paxiom.model_check.report.exit_codes import SUCCESS, VIOLATED
from paxiom.model_check.traces.files import dumps

HEADINGS = "node", "", "term", "applied", "lag", "pending", "last sync", "elections won", "uptime"
UNREACHABLE = "unreachable"
REFRESH_SECONDS = 1.0

Answers = Mapping[NodeId, Status | ConnectionError]
Statuses = Sequence[Answers]  # one mapping per group


AsJson = Annotated[bool, Parameter(name="--json", help="Print the result as JSON.")]


def status(*, as_json: AsJson = False, connection: Connection = Connection()) -> int:
    """Show the role, term and replication lag of each node of a running service, and any problems.

    On a terminal, the table refreshes until Ctrl-C is pressed. With --json, the output has one
    object for each consensus group.

    Exit codes: 0 all nodes are healthy; 1 there are problems; 2 no node is reachable.
    """
    with connection.user_errors():
        statuses = asyncio.run(_poll(connection, watch=Console().is_terminal and not as_json))
    if as_json:
        groups = [{**dict.fromkeys(group), **responses(group)} for group in statuses]
        sys.stdout.write(dumps(to_builtins(groups, enc_hook=str)))
    else:
        show(lambda _: lines(statuses))
    return VIOLATED if any(map(problems, statuses)) else SUCCESS


async def _poll(connection: Connection, *, watch: bool) -> Statuses:
    """Poll all nodes once or, if ``watch`` is set, repeatedly until Ctrl-C is pressed."""
    async with connection.client(codec_of_clients()) as client:
        groups = range((await client.welcome()).groups)
        statuses = [await client.status_or_error(group) for group in groups]
        if watch:
            with suppress(asyncio.CancelledError), Live(transient=True) as live:
                while True:
                    live.update(Group(*lines(statuses)))
                    await asyncio.sleep(REFRESH_SECONDS)
                    statuses = [await client.status_or_error(group) for group in groups]
        return statuses


def lines(statuses: Statuses) -> Iterator[Text]:
    """Render one line per node, repeated for each group if there are several groups."""
    rows = []
    is_healthy = []
    for number, group in enumerate(statuses):
        unhealthy = {problem.node for problem in problems(group)}
        for node, row in zip(group, rows_of(group), strict=True):
            rows.append((str(number), *row) if len(statuses) > 1 else row)
            is_healthy.append(node not in unhealthy)
    yield from table(("group", *HEADINGS) if len(statuses) > 1 else HEADINGS, rows, is_healthy)
    for line in dict.fromkeys(problem.text for group in statuses for problem in problems(group)):
        yield Text(line, "red")


def responses(group: Answers) -> dict[NodeId, Status]:
    """Return the statuses of the nodes that have responded."""
    return {node: answer for node, answer in group.items() if isinstance(answer, Status)}


def problems(group: Answers) -> list[Problem]:
    """Return the problems that the nodes report, and those that only an observer of all sees."""
    found: list[Problem] = []
    leaders = {response.leader for response in responses(group).values()} - {None}
    for node, answer in group.items():
        if isinstance(answer, ConnectionError):
            found.append(Problem(node, f"{node} gives no status: {answer}"))
            continue
        found += answer.problems
        if answer.leader and len(leaders) > 1:
            text = f"{node} believes that {answer.leader} leads, but another node disagrees"
            found.append(Problem(node, text))
    return found


def rows_of(group: Answers) -> Iterator[tuple[str, ...]]:
    """Yield the table row of each node."""
    max_applied = max((response.applied for response in responses(group).values()), default=0)
    for node, answer in group.items():
        if isinstance(answer, ConnectionError):
            cells = node, UNREACHABLE
            yield cells + ("",) * (len(HEADINGS) - len(cells))
            continue
        role = "leads" if answer.leader == node else f"follows {answer.leader or 'nobody'}"
        log = [str(answer.term), str(answer.applied), str(max_applied - answer.applied)]
        sync = f"{answer.last_sync * 1000:.1f} ms"
        up = f"{answer.up:.0f} s"
        yield node, role, *log, str(answer.waiting), sync, str(answer.elections_won), up
