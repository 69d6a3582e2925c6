"""The adversary sends what each of a replica's input checks must reject.

A scripted prefix leads to a situation in which the check matters, and a short search with the
refinement goes on from there. It finds nothing in PBFT, and a violation once the check is deleted.
A mutant cannot show this: it changes a rule, whereas here a handler does not consult the rule.
"""

import inspect
from collections.abc import Callable
from textwrap import dedent
from typing import Any

import pytest

from paxiom import Run, check
from paxiom.impl.byzantine.pbft import Pbft, Prepare, PrePrepare, ViewChange
from paxiom.impl.requests import Client, Request
from paxiom.protocols import pbft

pytestmark = pytest.mark.thorough

Situation = Callable[[type[Pbft]], Run]
REQUEST = Request(Client("c1"), 1)
STATES = 150  # each deletion shows within two steps


def with_byzantine(number: int, protocol: type[Pbft], **bounds: Any) -> Run:
    run = Run(pbft(protocol=protocol, byzantine_node=number, refinement=True, **bounds))
    run.corrupt(f"n{number}")
    return run


def time_out(run: Run, *nodes: str, heard_by: str) -> Run:
    for node in nodes:
        run.fire(node)
        run.deliver(node, heard_by, ViewChange)
    return run


def a_backup_is_byzantine(protocol: type[Pbft]) -> Run:
    return with_byzantine(4, protocol, views=1, requests=1)


def the_next_primary_is_byzantine(protocol: type[Pbft]) -> Run:
    return with_byzantine(2, protocol, requests=1)


def it_has_reports_of_a_prepared_request(protocol: type[Pbft]) -> Run:
    run = with_byzantine(2, protocol)
    run.request("n1", REQUEST)
    run.deliver("n1", "n3", PrePrepare)
    for backup in ("n2", "n3"):
        run.deliver(backup, "n1", Prepare(0, 1, REQUEST))
    return time_out(run, "n1", "n4", heard_by="n2")


def a_backup_has_reports_and_a_certificate(protocol: type[Pbft]) -> Run:
    run = with_byzantine(4, protocol, requests=1)
    run.request("n1", REQUEST)
    run.deliver("n1", "n3", PrePrepare)
    run.deliver("n3", "n4", Prepare)
    return time_out(run, "n1", "n3", heard_by="n4")


def a_later_primary_has_old_reports(protocol: type[Pbft]) -> Run:
    return time_out(with_byzantine(3, protocol, views=3, requests=1), "n1", "n2", heard_by="n3")


def a_correct_primary_lacks_one_report(protocol: type[Pbft]) -> Run:
    run = with_byzantine(4, protocol, requests=1, interval=1)
    run.fire("n2")
    return time_out(run, "n3", heard_by="n2")


# For each situation: a method, a condition in it, and what replaces the condition.
DELETIONS: dict[Situation, list[tuple[str, str, str]]] = {
    a_backup_is_byzantine: [
        ("on_pre_prepare", "source != self.primary(proposal.view)", "False"),
        ("on_propose", "source == replica.id", "True"),
    ],
    the_next_primary_is_byzantine: [("on_new_view", "self.has_enough_reports(message)", "True")],
    it_has_reports_of_a_prepared_request: [
        ("on_new_view", "self.is_valid_report(report)", "True"),
        ("on_new_view", "self.is_valid_new_view(message)", "True"),
    ],
    a_backup_has_reports_and_a_certificate: [
        ("on_new_view", "source != self.primary(message.view)", "False"),
    ],
    a_later_primary_has_old_reports: [
        ("on_new_view", "self.is_report_for(report, message.view)", "True"),
    ],
    a_correct_primary_lacks_one_report: [
        ("on_view_change", "self.is_valid_report(report)", "True"),
        ("is_valid_report", "report.stable.complete", "True"),
        ("may_catch_up", "answer.stable.complete", "True"),
        ("may_catch_up", "proof.complete", "True"),
    ],
}


def edited(name: str, condition: str, replacement: str) -> type[Pbft]:
    method = getattr(Pbft, name)
    source = dedent(inspect.getsource(method))
    assert source.count(condition) == 1
    methods: dict[str, Any] = {}
    exec(source.replace(condition, replacement), method.__globals__, methods)  # noqa: S102
    return type("Careless", (Pbft,), methods)


@pytest.mark.parametrize("situation", DELETIONS)
def test_pbft_withstands_the_adversary(situation: Situation) -> None:
    assert check(situation(Pbft), max_states=STATES).violated is None


@pytest.mark.parametrize(
    ("situation", "deletion"),
    [
        pytest.param(situation, deletion, id=f"{deletion[0]}: {deletion[1]}")
        for situation, deletions in DELETIONS.items()
        for deletion in deletions
    ],
)
def test_a_deleted_check_is_found(situation: Situation, deletion: tuple[str, str, str]) -> None:
    report = check(situation(edited(*deletion)), max_states=STATES)

    assert report.violated in {"refines Pbft", "outputs are watched"}
