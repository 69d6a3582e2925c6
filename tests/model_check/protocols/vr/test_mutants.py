"""The harm that a mutant of Viewstamped Replication does in a later view."""

from itertools import permutations

import pytest

from paxiom import Run, Violated
from support.models.mutants import mutant_named
from support.models.scripted_mutants import count_an_old_ack


def test_counting_an_old_ack_loses_a_committed_request_in_the_next_view() -> None:
    model = mutant_named("vr.CountsOldAcks").mutant_model(views=7)
    run = Run(model, properties=["leader completeness"])
    count_an_old_ack(run)
    run.fire("n4")
    for source, to in permutations(("n4", "n5", "n2"), 2):
        run.deliver(source, to, "StartViewChange", view=6)
    run.deliver("n4", "n2", "DoViewChange")

    with pytest.raises(Violated):
        run.deliver("n5", "n2", "DoViewChange")
