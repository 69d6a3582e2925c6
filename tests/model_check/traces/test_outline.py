"""A long trace is followed by an outline that fits on a screen."""

import re
from dataclasses import dataclass

import pytest
from inline_snapshot import snapshot

from paxiom import (
    ConsensusMonitor,
    Decide,
    Faults,
    Model,
    NodeId,
    Persist,
    Protocol,
    Requests,
    Run,
    Step,
    Subject,
    always,
    check,
    eventually,
    node_ids,
)
from paxiom.model_check.base.layout import as_text
from paxiom.model_check.traces.recording import trace_document
from paxiom.model_check.traces.text import step_lines
from paxiom.spec.properties.consensus import agreement
from support.helpers.recorded_counterexamples import known_violation
from support.models.mutants import mutant_named


def outline_in(text: str) -> list[str]:
    _, heading, rest = text.partition("\nOutline\n")
    return rest.partition("\n\n")[0].splitlines() if heading else []


@dataclass(frozen=True)
class Counter(Protocol[int, None]):
    """Counts requests, and decides each multiple of ``every``."""

    nodes: tuple[NodeId, ...]
    every: int

    def start(self, node: NodeId) -> Step[int]:
        return Step(0)

    def recover(self, node: NodeId, record: object) -> Step[int]:
        return Step(0)

    def timers(self, state: int) -> tuple[str, ...]:
        return ("count",)

    def fire(self, state: int, timer: object) -> Step[int]:
        count = state + 1
        return Step(count, [Decide(count)] if count % self.every == 0 else [])

    def request(self, state: int, command: object) -> Step[int]:
        return Step(state + 1)


def counted(steps: int, every: int, *, nodes: int = 1) -> list[str]:
    """Return the outline of a trace in which each node counts to ``steps``."""

    @always(Subject.NODES)
    def below(tens: tuple[int, ...]) -> bool:
        return min(tens) < steps // 10

    protocol = Counter(node_ids(nodes), every)
    model = Model(protocol=protocol, properties=(below,), observe=lambda count: count // 10)
    return outline_in(str(check(model, reference=True)))


def test_a_short_trace_has_none() -> None:
    assert counted(20, every=10) == []


def test_it_lists_the_outputs() -> None:
    assert counted(30, every=12) == [
        "  12. n1 Decide(12)",
        "  24. n1 Decide(24)",
        "  30. n1 violates below",
    ]


def test_without_outputs_it_lists_what_the_property_reads() -> None:
    assert counted(30, every=99) == [
        "  10. n1 is 1",
        "  20. n1 is 2",
        "  30. n1 is 3; violates below",
    ]


def test_the_history_changes_in_a_step_that_ends_in_a_crash() -> None:
    class Forgetful(Counter):
        def fire(self, state: int, timer: object) -> Step[int]:
            if state == self.every:
                return Step(0, [Decide("a"), Persist("decided")])
            return Step(state + 1, [Decide("b")] if state == self.every + 2 else [])

        def timers(self, state: int) -> tuple[str, ...]:
            return ("count",) if state <= self.every + 2 else ()

        def recover(self, node: NodeId, record: object) -> Step[int]:
            return Step(0 if record else self.every + 1)

    model = Model(
        protocol=Forgetful(node_ids(1), every=20),
        properties=(agreement,),
        monitor=ConsensusMonitor(),
        faults=Faults(crashes=1),
    )

    assert outline_in(str(check(model, reference=True))) == [
        "  21. n1 Decide(a); crashes",
        "  22. n1 restarts",
        "  24. n1 Decide(b); violates agreement",
    ]


def test_it_lists_requests_and_faults() -> None:
    model = Model(
        protocol=Counter(node_ids(1), every=99),
        properties=(),
        requests=Requests(nodes=node_ids(1), commands=("a",)),
        faults=Faults(crashes=1),
    )
    run = Run(model)
    run.request("n1", "a")
    run.crash("n1")
    run.restart("n1")
    for _ in range(20):
        run.fire("n1", "count")
    outline = outline_in(f"{run}\n\n")

    assert outline[0].startswith("  1. n1 receives request a")
    assert outline[1:3] == ["  2. n1 crashes", "  3. n1 restarts"]


def test_equal_outputs_of_several_nodes_share_a_line_if_there_are_many() -> None:
    outline = counted(20, every=2, nodes=2)

    assert len(outline) == 11
    assert sum(bool(re.search(r"\(also n\d in \d+\)$", line)) for line in outline) == 9


def test_a_long_outline_keeps_its_beginning_and_its_end() -> None:
    outline = counted(100, every=1)

    assert len(outline) == 19
    assert outline[4].endswith("Decide(5)")
    assert outline[5].strip() == "... and 82 more steps of these kinds"
    assert outline[6].endswith("Decide(88)")


@pytest.mark.thorough
def test_it_always_keeps_the_start_of_a_cycle() -> None:
    @dataclass(frozen=True)
    class Ring(Counter):
        def fire(self, state: int, timer: object) -> Step[int]:
            return Step(state + 1 if state < 40 else 10, [Decide(state)])

    @eventually(Subject.NODE)
    def negative(count: int) -> bool:
        return count < 0

    model = Model(protocol=Ring(node_ids(1), every=1), properties=(negative,))
    outline = outline_in(str(check(model, reference=True)))

    assert "steps 11 to 41 repeat forever (lasso)" in map(str.strip, outline)


@pytest.mark.thorough
@pytest.mark.parametrize("mutant", ["pbft.LeavesGaps", "pbft.SendsCheckpointsOnce"])
def test_a_cycle_without_outputs_shows_its_timers(mutant: str) -> None:
    document = trace_document(mutant_named(mutant).mutant_model(), known_violation(mutant))
    outline = "\n".join(outline_in(as_text(step_lines(document, 80))))

    assert " fires " in outline.partition("repeat forever")[2]


@pytest.mark.parametrize(
    ("mutant", "wording"),
    [
        (
            "raft.CommitsOldTerms",
            snapshot("""\
   1. n1 fires ELECTION
   3. n3 loses a message from n1: RequestVote(term=1, last_index=0, last_term=0)
   4. n1 Lead(1)
   5. n2 loses a message from n1: AppendEntries(term=1, prev_index=0, prev_te...
   6. n3 loses a message from n1: AppendEntries(term=1, prev_index=0, prev_te...
   7. n2 fires ELECTION
  10. n2 Lead(2)
  11. n3 loses a message from n2: AppendEntries(term=2, prev_index=0, prev_te...
  12. n1 fires ELECTION
  14. n1 loses a message from n2: AppendEntries(term=2, prev_index=0, prev_te...
  16. n1 Lead(3)
  20. n1 Apply(index=1, entry=Entry(term=1, command=None), term=3)
  21. n3 loses a message from n1: AppendEntries(term=3, prev_index=1, prev_te...
  22. n2 fires ELECTION
  24. n2 loses a message from n1: AppendEntries(term=3, prev_index=1, prev_te...
  26. n2 Lead(4); violates "leader completeness"\
"""),
        ),
        (
            "pbft.ChoosesTheLowestView",
            snapshot("""\
   1. n1 receives request c1#1
  18. n3 Apply(index=1, entry=c2#1, term=1); Reply(c2#1)
  34. n2 Apply(index=1, entry=c1#1...; ...; violates "state machine safety"\
"""),
        ),
        (
            "raft-pre-vote.SkipsCheckQuorum",
            snapshot("""\
   1. n1 fires ELECTION
   5. n4 loses a message from n1: RequestPreVote(term=0, last_index=0, last_t...
   6. n1 term = 1
   7. n4 term = 1
   8. n3 loses a message from n1: RequestVote(term=1, last_index=0, last_term=0)
  10. n2 term = 1
  11. n1 Lead(1)
      GST
  13. n4 fires ELECTION
  15. n3 term = 1
  17. n3 fires ELECTION
      steps 18 to 31 repeat forever (lasso)
  21. n1 fires HEARTBEAT
  24. n1 fires ELECTION
  27. n4 fires ELECTION
  31. n3 fires ELECTION\
"""),
        ),
        (
            "zab.PicksEpochAlone",
            snapshot("""\
   1. n1 promised = 1
   4. n3 promised = 1
   5. n2 crashes permanently
      GST
  10. n1 promised = 2
  13. n4 promised = 2
      steps 14 to 29 repeat forever (lasso), each time in higher rounds
  15. n4 fires Trust(n1)
  18. n1 promised = 3
  19. n3 fires Trust(n1)
  21. n3 promised = 3
  23. n3 fires Trust(n1)
  26. n1 promised = 4
  27. n4 fires Trust(n1)
  29. n4 promised = 4\
"""),
        ),
    ],
)
def test_outlines_of_our_protocols(mutant: str, wording: str) -> None:
    document = trace_document(mutant_named(mutant).mutant_model(), known_violation(mutant))
    outline = outline_in(as_text(step_lines(document, 80)))

    assert 0 < len(outline) < 20
    assert max(map(len, outline)) <= 80
    assert "\n".join(outline) == wording
