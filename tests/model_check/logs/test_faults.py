"""An explanation has no fault of which the log shows no sign, and the report lists those it has."""

from collections.abc import Callable, Iterator
from typing import Any

import pytest
from inline_snapshot import snapshot

from paxiom import Delivery, Faults, Lead, Model, Network, Report, TakenStep, Verdict, replay
from paxiom.protocols import raft
from support.helpers.command import Run
from support.helpers.log_files import write_log
from support.models.transition_tables import Automata, to

pytestmark = pytest.mark.usefixtures("paxiom")  # for its empty directory

PING = Automata(  # a crash may come between the two messages
    (to("idle"), to("waiting")),
    {"idle": to("sent", n2="ping", n1="unread"), "restarted": to("back")},
    {("waiting", "ping"): to("pinged"), ("pinged", "ping"): to("again")},
    forgeries=("ping",),
)
CRASH = Faults(crashes=1)
DUPLICATING = Network(delivery=Delivery.DUPLICATING)
CONNECTIONS = Network(delivery=Delivery.FIFO, resets=1)
Words = Callable[[TakenStep], str]


def states(step: TakenStep) -> str:
    """Each new state, also that after a restart."""
    return step.after if step.after and step.after != step.before else ""


def no_restarts(step: TakenStep) -> str:
    return states(step) if step.before else ""


def kills(step: TakenStep) -> str:
    return "killed" if step.before and not step.after else no_restarts(step)


def sends(step: TakenStep) -> str:
    """A step that is interrupted after it has sent its message logs that too."""
    if step.action.startswith("fire") and step.before == "idle":
        return "sent" if step.effects else "unsent"
    return no_restarts(step)


def sends_and_kills(step: TakenStep) -> str:
    return f"{sends(step)} killed" if step.before and not step.after else sends(step)


def actions(step: TakenStep) -> str:
    """The one line of an interrupted step has both the fault and the number of effects."""
    return f"{step.action.split()[-1]}/{len(step.effects)}" if step.before == "idle" else ""


def resets(step: TakenStep) -> str:
    return "reset" if step.action == "reset connection" else states(step)


def checked(words: Words, log: str, *, silent_faults: bool = False, **environment: Any) -> Report:
    """Check a log such as "n1:sent n2:pinged"."""

    def logged(step: TakenStep) -> list[dict[str, str]]:
        return [{"line": f"{step.node}:{word}"} for word in words(step).split()]

    model = Model(protocol=PING, properties=(), **environment)
    file = write_log("log", ({"line": line} for line in log.split()))
    return replay(model, file, logged=logged, silent_faults=silent_faults, max_states=500)


def faults_of(report: Report) -> str:
    assert report.verdict is Verdict.PASSED, report.text()
    return dict(report.overview)["faults"]


@pytest.mark.parametrize(
    ("words", "log", "environment", "fault"),
    [
        (states, "n2:pinged", {"faults": CRASH}, "crash of n1"),
        (states, "n2:pinged", {"faults": Faults(crash_stops=1)}, "crash-stop of n1"),
        (states, "n2:pinged", {"faults": Faults(disk_losses=1)}, "disk loss of n1"),
        (
            states,
            "n2:pinged",
            {"faults": Faults(byzantine=1), "network": DUPLICATING},
            "Byzantine fault of n1",
        ),
        (states, "n2:pinged n2:restarted", {"faults": CRASH}, "crash of n1, crash of n2"),
        (no_restarts, "n1:back", {"faults": CRASH}, "crash of n1"),
        (sends, "n1:sent n1:back", {"faults": CRASH}, "crash of n1"),
        (sends, "n1:unsent", {"faults": CRASH}, "crash of n1"),
        (sends_and_kills, "n1:unsent", {"faults": CRASH}, "crash of n1"),
    ],
)
def test_a_fault_without_a_sign_needs_the_option(
    words: Words, log: str, environment: dict[str, Any], fault: str
) -> None:
    report = checked(words, log, **environment)

    assert report.verdict is Verdict.VIOLATED
    assert report.summary.startswith("no run explains log, line ")
    assert "--silent-faults" in dict(report.overview)["excluded"]
    assert faults_of(checked(words, log, silent_faults=True, **environment)) == fault


@pytest.mark.parametrize(
    ("words", "log", "environment", "faults"),
    [
        (states, "n1:sent", {"faults": CRASH}, "none in this run"),
        (states, "n2:pinged n1:restarted", {"faults": CRASH}, "crash of n1"),
        (states, "n2:pinged n1:restarted", {"faults": Faults(disk_losses=1)}, "disk loss of n1"),
        (states, "n1:restarted n1:restarted", {"faults": CRASH}, "crash of n1 (2 times)"),
        (kills, "n1:killed n1:back", {"faults": CRASH}, "crash of n1"),
        (kills, "n1:killed n2:pinged", {"faults": Faults(crash_stops=1)}, "crash-stop of n1"),
        (sends_and_kills, "n1:sent n1:killed n2:pinged", {"faults": CRASH}, "crash of n1"),
        (actions, "n1:crash/1", {"faults": CRASH}, "crash of n1"),
        (resets, "n2:reset", {"network": CONNECTIONS}, "connection reset between n2 and n1"),
        (states, "n1:sent n2:pinged n2:again", {"network": DUPLICATING}, "1 duplicated message"),
        (states, "n1:sent n2:pinged", {"network": DUPLICATING}, "none in this run"),
    ],
)
def test_a_fault_with_a_sign_is_used_and_listed(
    words: Words, log: str, environment: dict[str, Any], faults: str
) -> None:
    assert faults_of(checked(words, log, **environment)) == faults


def test_a_lost_message_needs_no_sign() -> None:
    protocol = Automata(
        (to("idle", n2="ping"), to("waiting")),
        {"idle": to("sent", n2="pong")},
        {("waiting", "ping"): to("pinged"), ("waiting", "pong"): to("ponged")},
    )
    network = Network(delivery=Delivery.FIFO, lossy=True)

    report = replay(
        Model(protocol=protocol, properties=(), network=network),
        write_log("log", [{"state": "ponged"}]),
        logged=lambda step: {"state": step.after} if step.action.startswith("receive") else None,
    )

    assert faults_of(report) == "1 lost message"


def test_an_ordinary_line_with_fewer_keys_is_no_sign() -> None:
    def logged(step: TakenStep) -> dict[str, str] | None:
        line = {"from": step.before} | ({"to": step.after} if step.after else {})
        return line if step.action.startswith("fire") else None

    log = write_log("log", [{"from": "idle", "to": "wrong"}])

    assert not replay(Model(protocol=PING, properties=(), faults=CRASH), log, logged=logged)


def test_a_wrong_line_is_named_although_the_sign_of_an_earlier_crash_comes_after_it() -> None:
    report = checked(states, "n2:pinged n2:wrong n1:restarted", faults=CRASH)

    assert report.summary == "no run explains log, line 2"


def test_a_line_that_needs_a_silent_fault_is_not_called_possible() -> None:
    report = checked(sends, "n1:unsent", faults=CRASH)

    assert report.overview == snapshot(
        (
            ("the log has", '{"line": "n1:unsent"} (log, line 1)'),
            ("possible", '{"line": "n1:sent"}'),
            (
                "assumed",
                "no limit on the silent steps",
            ),
            (
                "excluded",
                "any crash of which the log shows no sign; to allow that, give --silent-faults (silent_faults=True)",
            ),
        )
    )


@pytest.mark.parametrize("options", [{}, {"faults": CRASH, "silent_faults": True}])
def test_the_option_is_named_only_if_it_would_allow_more(options: dict[str, Any]) -> None:
    report = checked(states, "n1:wrong", **options)

    assert report.verdict is Verdict.VIOLATED
    assert "--silent-faults" not in report.text()


def elections(step: TakenStep) -> Iterator[dict[str, Any]]:
    """The function of the guide."""
    if step.before and step.after and step.after.term > step.before.term:
        yield {"$file": step.node, "term": step.after.term}
    if any(isinstance(effect, Lead) for effect in step.effects):
        yield {"$file": step.node, "elected": True}


def raft_logged(step: TakenStep) -> Iterator[dict[str, Any]]:
    yield from elections(step)
    if step.action == "recover":
        yield {"$file": step.node, "restarted": True}


def test_a_leader_needs_a_voter_that_logs_its_term_or_its_restart() -> None:
    leader = write_log("n1.jsonl", [{"term": 1}, {"elected": True}])

    lone = replay(raft(), [leader, write_log("n2.jsonl", [])], logged=raft_logged)
    voter = write_log("n2.jsonl", [{"restarted": True}])
    elected = replay(raft(), [leader, voter], logged=raft_logged)

    assert (lone.verdict, lone.summary) == (Verdict.VIOLATED, "no run explains n1.jsonl, line 2")
    assert faults_of(elected).startswith("crash of n2")


@pytest.mark.thorough
@pytest.mark.parametrize(("options", "code"), [((), 1), (("--silent-faults",), 0)])
def test_the_command_takes_the_option(paxiom: Run, options: tuple[str, ...], code: int) -> None:
    write_log("n1.jsonl", [{"term": 1}, {"elected": True}])

    ran = paxiom("replay", "n1.jsonl", "raft", *options, "--logged", f"{__file__}:elections")

    assert ran.code == code, ran.out + ran.err
