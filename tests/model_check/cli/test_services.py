"""check, cluster simulate and cluster start agree on what a service may do."""

from dataclasses import dataclass
from pathlib import Path
from typing import Any

import pytest

from paxiom import Reply, Subject, always, check, replicated
from paxiom import Run as ModelRun
from paxiom.impl.service import attempt
from paxiom.model_check.base.errors import ModelError
from paxiom.model_check.base.json_values import to_json
from support.helpers.command import Run, refused

SERVICE = """
from dataclasses import dataclass
from datetime import datetime
from decimal import Decimal

@dataclass(frozen=True)
class Book:
    at: {field} = 0

class Diary:
    initial = {initial}

    def apply(self, state: int, operation: Book) -> tuple[int, {result}]:
        return state, 0
"""
MODEL = """
from paxiom import replicated

model = replicated(Diary(), [Book()])
"""


@pytest.mark.parametrize("command", ["check", "cluster simulate", "cluster init", "cluster start"])
@pytest.mark.parametrize(
    ("place", "text", "name"),
    [
        ("field", "datetime", "datetime"),
        ("result", "Decimal | None", "Decimal"),
        ("initial", "datetime.min", "datetime"),
    ],
)
def test_a_type_that_cannot_be_stored_is_named(
    paxiom: Run, command: str, place: str, text: str, name: str
) -> None:
    service = SERVICE.format(**{"field": "int", "result": "int", "initial": "0", place: text})
    Path("diary.py").write_text(service)
    Path("model.py").write_text(service + MODEL)
    target = "model.py:model" if command == "check" else "diary.py:Diary"
    error = " ".join(refused(paxiom(*command.split(), target)).split())
    assert f"{name} cannot be sent or stored; use numbers" in error


@dataclass(frozen=True)
class Take:
    """Takes a seat."""


@dataclass(frozen=True)
class LastSeat:
    """Raises ``error`` once the seat is taken."""

    error: type[BaseException]
    initial = 1

    def apply(self, seats: int, _: Take) -> tuple[int, None]:
        if not seats:
            raise self.error("sold out")
        return seats - 1, None


@always(Subject.NODE)
def is_not_oversold(seats: int) -> bool:
    """No more seats are sold than there are."""
    return seats >= 0


@pytest.mark.parametrize("error", [PermissionError, AssertionError, SystemExit])
def test_a_listed_exception_is_the_response_that_a_cluster_gives(
    error: type[BaseException],
) -> None:
    service = LastSeat(error)
    model = replicated(service, [Take(), Take()], is_not_oversold, raises=error)
    run = ModelRun(model)
    run.request("service", Take())
    run.request("service", Take())
    seats, response = attempt(service, 0, Take())

    assert check(model).verdict.name == "HOLDS"
    assert run.trace.steps[-1].effects == [to_json(Reply(response))]
    assert run.nodes == {"service": seats}


@pytest.mark.parametrize("service", [LastSeat, object()])
def test_what_is_no_service_does_not_pass_as_one_that_raises(service: Any) -> None:
    with pytest.raises(ModelError, match="takes an object with an attribute initial"):
        replicated(service, [Take()])
