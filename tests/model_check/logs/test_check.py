"""A log that passes says what was not checked, and the model keeps what it excludes."""

import json
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

import pytest

from paxiom import (
    Delivery,
    Model,
    Network,
    NodeId,
    Protocol,
    Report,
    Send,
    Step,
    TakenStep,
    UserError,
    Verdict,
    node_ids,
    replay,
)
from paxiom.model_check.logs import reports
from support.helpers.checkout import SOURCE
from support.helpers.command import Run

pytestmark = pytest.mark.usefixtures("paxiom")  # for its empty directory


@dataclass(frozen=True)
class Sender(Protocol[int, int]):
    """n1 sends 1, 2 and 3 to n2, which ignores the 2."""

    nodes: tuple[NodeId, ...] = node_ids(2)

    def start(self, node: NodeId) -> Step[int]:
        first, second = self.nodes
        return Step(0, [Send(second, number) for number in (1, 2, 3) if node == first])

    def receive(self, state: int, source: NodeId, message: int) -> Step[int] | None:
        return None if message == 2 else Step(message)


def received(step: TakenStep) -> dict[str, int] | None:
    return None if step.action.startswith("lose") else {"got": step.arguments["message"]}


def checked(*lines: Any, network: Network = Network(), logged: Any = received) -> Report:
    Path("n2.jsonl").write_text("".join(f"{json.dumps(line)}\n" for line in lines))
    return replay(
        Model(protocol=Sender(), network=network, properties=()), "n2.jsonl", logged=logged
    )


@pytest.mark.parametrize("delivery", Delivery)
def test_a_message_that_its_receiver_ignores_can_be_logged(delivery: Delivery) -> None:
    network = Network(delivery=delivery)
    report = checked({"got": 1}, {"got": 2}, {"got": 3}, network=network)
    assert report.verdict is Verdict.PASSED
    assert report.trace
    assert replay(Model(protocol=Sender(), network=network, properties=()), report.trace)


def test_a_limit_on_losses_is_lifted_unless_it_is_zero() -> None:
    lossy = Network(delivery=Delivery.FIFO, lossy=True, drops=1)
    assert checked({"got": 3}, network=lossy).verdict is Verdict.PASSED
    assert checked({"got": 3}, network=replace(lossy, drops=0)).verdict is Verdict.VIOLATED


def test_without_memory_for_the_run_a_refuted_line_is_still_reported(monkeypatch):
    def out_of_memory(*_):
        raise MemoryError

    complete = checked({"got": 1}, {"got": 7})
    monkeypatch.setattr(reports, "_checked_trace", out_of_memory)
    refuted = checked({"got": 1}, {"got": 7})
    assert (refuted.verdict, refuted.summary) == (Verdict.VIOLATED, complete.summary)
    assert complete.trace
    assert not refuted.trace
    assert checked({"got": 1}).verdict is Verdict.INCOMPLETE  # its properties were not checked


def test_a_key_that_is_ignored_in_some_lines_is_listed_as_ignored() -> None:
    def logged(step: TakenStep) -> dict[str, int]:
        message = step.arguments["message"]
        return {"got": message} | ({"now": step.after} if message == 1 else {})

    report = checked({"got": 1, "now": 1}, {"got": 3, "now": 99}, logged=logged)
    assert dict(report.overview)["ignored"] == "now (in 1 line)"


def test_a_log_that_ends_within_a_step_gets_a_warning() -> None:
    report = checked({"got": 1}, logged=lambda step: [received(step), {"is": "stored"}])
    assert report.warnings == ('the log ends in the middle of a step, before {"is": "stored"}',)


def test_a_report_on_several_logs_shows_an_empty_one_and_that_they_have_no_order() -> None:
    assert not {"logs", "order"} & dict(checked({"got": 1}, {"got": 3}).overview).keys()

    Path("n1.jsonl").touch()
    model = Model(protocol=Sender(), properties=())
    report = replay(model, ["n1.jsonl", "n2.jsonl"], logged=received)

    assert report.verdict is Verdict.PASSED
    assert dict(report.overview)["logs"] == "n1.jsonl (0 lines), n2.jsonl (2 lines)"
    assert dict(report.overview)["order"].startswith("none between the logs")


def test_a_log_that_is_named_twice_is_refused() -> None:
    Path("n2.jsonl").write_text('{"got": 1}')
    with pytest.raises(UserError, match="twice"):
        replay(Model(protocol=Sender(), properties=()), ["n2.jsonl", "./n2.jsonl"], logged=received)


@pytest.mark.parametrize(
    "names",
    [
        ("old/n2.log", "new/n2.log"),
        ("n1/out.log", "n2/out.log"),
        ("n2.log.2", "n2.log"),
        ("n2.log.1", "n2.log.2"),
        ("n2.1.log", "n2.log"),
        ("old/n2.log.1", "n2.log"),
    ],
)
def test_two_files_with_the_same_name_are_not_two_processes(names: tuple[str, str]) -> None:
    """The function does not use ``$file``, and only an interleaving would explain these lines."""
    for name, number in zip(names, (3, 1), strict=True):
        Path(name).parent.mkdir(exist_ok=True)
        Path(name).write_text(f'{{"got": {number}}}')
    model = Model(protocol=Sender(), network=Network(delivery=Delivery.FIFO), properties=())

    with pytest.raises(UserError, match=r"have the same \$file.*join them.*rename or link them"):
        replay(model, names, logged=received)


@pytest.mark.thorough
def test_a_refined_model_checks_its_own_properties_on_the_run(paxiom: Run) -> None:
    example = SOURCE / "examples" / "lock_service"
    result = paxiom(
        "replay",
        str(example / "good.jsonl"),
        str(example / "lock_refinement.py"),
        f"--logged={example / 'lock.py'}:logged",
    )
    assert "left out      reclaimed, the refinement" in result.out
    assert "properties    one holder" in result.out
