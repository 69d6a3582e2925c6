"""Each built-in model reads what its protocol shows to clients, or says that it does not."""

from collections.abc import Iterable, Iterator
from dataclasses import replace
from itertools import islice

import pytest

from paxiom import Model
from paxiom.model_check.model.monitors import LogMonitor
from paxiom.model_check.protocols import MODELS
from paxiom.model_check.protocols.assumptions import assuming, unread
from paxiom.protocols import vr
from suite.outputs import (
    WRITE_THEN_READ,
    declared_unread,
    drawn,
    is_forgery_caught,
    models_of,
    outputs_in,
    walk_of,
)
from suite.rows import rows_of, sampled_rows_of

MIN_WALKS = 8
CHEAP_WALKS = 30  # these come before any walk of the further configurations
MAX_WALKS = 1_000  # a test takes that many only if it fails


class Survey:
    """Numbered walks. Each takes the configuration of a model that has cost the least so far."""

    def __init__(
        self, models: list[Model], further: Iterable[Model] = (), limit: int = MAX_WALKS
    ) -> None:
        self.models = models
        self.further = further
        self.limit = limit
        self.work = [0] * len(models)
        self.taken: list[tuple[Model, int, set[str]]] = []

    def walks(self, count: int) -> Iterator[tuple[Model, int, set[str]]]:
        """Yield the model, the seed and the kinds of output of each walk."""
        for seed in range(count):
            if seed == len(self.taken):
                if seed == CHEAP_WALKS:
                    self.models = [*self.models, *self.further]
                    self.work += [0] * (len(self.models) - len(self.work))
                position = self.work.index(min(self.work))
                walk = walk_of(self.models[position], seed)
                self.taken.append((walk.model, seed, outputs_in(walk)))
                self.work[position] += walk.work
            yield self.taken[seed]

    def emitting(self, kind: str) -> Iterator[tuple[Model, int]]:
        """Yield the model and the seed of each walk with one kind of output."""
        return ((model, seed) for model, seed, kinds in self.walks(self.limit) if kind in kinds)

    def problems(self, count: int) -> Iterator[str]:
        """Compare what the reports say with the outputs of at least ``count`` walks."""
        declared = set[str]().union(*map(declared_unread, self.models))
        emitted = set[str]().union(*(kinds for _, _, kinds in self.walks(count)))
        for kind in sorted(emitted - declared):
            if not is_forgery_caught(kind, self.emitting(kind)):
                yield f"no property reads {kind}, and the report does not say so"
        for kind in sorted(declared):
            walks = [*islice(self.emitting(kind), 1)]
            if not walks:
                yield f"the report names {kind}, which is never emitted"
            elif is_forgery_caught(kind, walks):
                yield f"the report names {kind}, which a property reads"
        for model, _, kinds in self.taken:
            for kind in sorted(kinds & declared - declared_unread(model)):
                yield f"the report of some row does not name {kind}"


@pytest.mark.parametrize(
    "rounds", [pytest.param(1, marks=pytest.mark.thorough), pytest.param(5, marks=pytest.mark.slow)]
)
@pytest.mark.parametrize("name", MODELS)
def test_a_property_reads_each_output_unless_the_report_says_otherwise(
    name: str, rounds: int
) -> None:
    sampled = sampled_rows_of(name)
    survey = Survey([*models_of(rows_of(name) + sampled[:1])], models_of(drawn(sampled)))
    if sampled:  # the other models only show a livelock or count views
        assert any(kinds for _, _, kinds in survey.walks(MAX_WALKS))

    assert [*survey.problems(rounds * max(len(survey.models), MIN_WALKS))] == []

    replies = {
        kind
        for model, _, kinds in survey.taken
        for kind in kinds - declared_unread(model)
        if kind.startswith(("Reply", "Response"))
    }
    has_one_slot = "the log has one slot" in survey.models[0].assumptions
    assert name in WRITE_THEN_READ or has_one_slot or not replies


def small_vr() -> Model:
    return vr(nodes=2, views=1)


@pytest.mark.thorough
def test_an_output_that_no_property_reads_is_found() -> None:
    model = replace(small_vr().without({"acknowledged was committed"}), monitor=LogMonitor())
    excused = assuming(model, unread("the replies", "Reply(Request)"))

    assert [*Survey([model], limit=20).problems(MIN_WALKS)] == [
        "no property reads Reply(Request), and the report does not say so"
    ]
    assert [*Survey([excused]).problems(MIN_WALKS)] == []
    assert {*Survey([excused, model]).problems(5 * MIN_WALKS)} == {
        "the report of some row does not name Reply(Request)"
    }


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("kind", "reason"), [("Reply(Request)", "a property reads"), ("Decide", "is never emitted")]
)
def test_a_stale_exception_is_found(kind: str, reason: str) -> None:
    model = assuming(small_vr(), unread("this", kind))

    assert [*Survey([model], limit=20).problems(MIN_WALKS)] == [
        f"the report names {kind}, which {reason}"
    ]
