"""Replaying saved traces."""

import json
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest
from hypothesis import assume, given

from paxiom.model_check.explore.engine import explore
from paxiom.model_check.explore.plan import Options
from paxiom.model_check.explore.reference import explorer as reference
from paxiom.model_check.explore.rerun import TraceMismatchError
from paxiom.model_check.explore.result import Result
from paxiom.model_check.explore.walks.simulate import simulate
from paxiom.model_check.model.environment import Faults
from paxiom.model_check.model.model import RAISED, Model
from paxiom.model_check.model.unbounded import unbounded
from paxiom.model_check.traces.files import dumps, parse
from paxiom.model_check.traces.format import TraceDocument
from paxiom.model_check.traces.recording import trace_document
from paxiom.model_check.traces.replay import ReplayComparison, compare_with_recorded, rerun_recorded
from support.helpers.bounded_replay import replay
from support.helpers.command import Run, refused
from support.helpers.recorded_counterexamples import SAMPLE, mutant_trace
from support.helpers.sample_sizes import fewer_examples
from support.helpers.trace_json import as_json, read
from support.models.mutants import mutant_named
from support.models.random.protocols import random_models

pytestmark = pytest.mark.thorough

# Crashes between steps and within them, lost disks, losses, queues; a bug in the configuration.
SLOW = pytest.param("paxos.RejoinsEmpty", marks=pytest.mark.slow)  # millions of states
SOME = (
    "paxos.IgnoresReportedVotes",
    SLOW,
    "raft.VotesForAnyLog",
    "raft.ForgetsVote",
    "raft.WritesVoteThenTerm",
    "raft.AcknowledgesBeforePersisting",
    "raft.RejectionRewinds",
    "raft.AppliesBeforePersisting",
    "raft.RejoinsEmpty",
)


def saved(model: Model, result: Result) -> TraceDocument:
    """Return the counterexample after a round trip through a file."""
    assert result.violation is not None
    return parse("saved", dumps(trace_document(model, result.violation)).encode())


def of(name: str) -> TraceDocument:
    return read(mutant_trace(name))


# --- the same trace ----------------------------------------------------------------------------


@pytest.mark.thorough
@pytest.mark.parametrize("name", SOME)
def test_a_counterexample_of_a_search_is_violated_again(name: str) -> None:
    """In the same steps, within its bounds or without them."""
    model = mutant_named(name).mutant_model()
    result = explore(model)

    assert replay(model, saved(model, result)) == result.violation
    free = replay(unbounded(model, 100), saved(model, result))
    assert free is not None
    assert free.name == mutant_named(name).violates
    assert len(free.trace) == mutant_named(name).length


def test_a_counterexample_of_a_random_walk_is_violated_again() -> None:
    model = mutant_named("raft.AlwaysTruncates").mutant_model()
    result = simulate(model, walks=20_000, depth=40, seed=1)

    assert replay(model, saved(model, result)) == result.violation


@pytest.mark.thorough
@fewer_examples
@given(random_models(max_states=30))
def test_a_counterexample_of_any_protocol_is_violated_again(model: Model) -> None:
    """The same violation, also of handlers that raise."""
    result = reference.explore(model, Options(max_states=500))
    assume(result.violation is not None)
    document = saved(model, result)
    again = replay(model, document)

    assert again is not None
    assert result.violation is not None
    assert again.name == result.violation.name
    assert again == result.violation


# --- a protocol that has changed ---------------------------------------------------------------


@pytest.mark.parametrize(
    "name", ["raft.CommitDecreases", "raft.MatchDecreases", "raft.NextStaysBehind"]
)
def test_the_repaired_protocol_passes(name: str) -> None:
    """The last step is now harmless, or the node ignores its message."""
    assert replay(mutant_named(name).correct_model(), of(name)) is None


def test_a_mismatch_names_the_disabled_step() -> None:
    """Raft would not grant these two votes, so the first cannot be delivered."""
    with pytest.raises(
        TraceMismatchError, match=r"step \d of 8 is not enabled .*: receive \w+ at n\d"
    ):
        replay(mutant_named("raft.VotesForAnyLog").correct_model(), of("raft.VotesForAnyLog"))


def test_a_fault_that_the_model_does_not_allow_is_disabled() -> None:
    model = replace(mutant_named("raft.ForgetsVote").mutant_model(), faults=Faults())

    with pytest.raises(TraceMismatchError, match=r"step \d of 7 is not enabled .*crash at n\d"):
        replay(model, of("raft.ForgetsVote"))


def test_a_step_outside_the_bounds_is_disabled() -> None:
    with pytest.raises(TraceMismatchError, match="fire election at n"):
        replay(mutant_named("raft.VotesForAnyLog").mutant_model(terms=1), of("raft.VotesForAnyLog"))


def test_a_fault_after_other_effects_is_another_step() -> None:
    """The mutant responds before the crash; the correct protocol persists first."""
    with pytest.raises(TraceMismatchError, match=r"crash at n\d after 1 of its effects"):
        replay(
            mutant_named("raft.AcknowledgesBeforePersisting").correct_model(),
            of("raft.AcknowledgesBeforePersisting"),
        )


def test_a_missing_node_or_property_is_named() -> None:
    document = as_json(of("raft.RejoinsEmpty"))
    fewer = replace(mutant_named("raft.RejoinsEmpty").mutant_model(), properties=())
    document["steps"][0]["node"] = "n9"

    with pytest.raises(TraceMismatchError, match="raft has no property 'election safety'"):
        replay(fewer, read(document))
    with pytest.raises(TraceMismatchError, match=r"step 1 of 7 is not enabled in raft: .* at n9"):
        replay(mutant_named("raft.RejoinsEmpty").mutant_model(), read(document))


def test_an_exception_in_a_handler_ends_the_trace() -> None:
    """The property is irrelevant, because there is no successor state."""

    class Refuses(mutant_named("raft.CommitDecreases").protocol):
        def follower_commit_index(self, server: Any, append: Any) -> int:
            raise LookupError(append.commit)

    found = replay(
        mutant_named("raft.CommitDecreases").model(
            protocol=Refuses, **mutant_named("raft.CommitDecreases").arguments
        ),
        of("raft.CommitDecreases"),
    )

    assert found is not None
    assert (found.name, found.description) == (RAISED, "LookupError: 0")


# --- the command -------------------------------------------------------------------------------

MINE = """
from paxiom import Faults
from paxiom.impl.raft import Raft
from paxiom.model_check.protocols.raft.mutants.logs import CommitDecreases
from paxiom.protocols import raft

def model(correct: bool = False):
    protocol = Raft if correct else CommitDecreases
    return raft(protocol=protocol, nodes=2, terms=1, max_log=1, requests=0, faults=Faults())
"""


@pytest.fixture
def mine() -> str:
    """A user's model, with an option that fixes it."""
    Path("mine.py").write_text(MINE)
    return "mine.py"


@pytest.mark.parametrize("found", ["--trace=found", "--json"])
def test_the_command_takes_what_check_and_simulate_write(
    paxiom: Run, mine: str, tmp_path: Path, found: str
) -> None:
    for search in (["check"], ["simulate", "--walks=20k"]):
        told = paxiom(*search, mine, found)
        if found == "--json":
            (tmp_path / "found").write_text(told.out)
        again = paxiom("replay", "found", mine)
        fixed = paxiom("replay", "found", mine, "--correct")

        assert told.code == again.code == 1
        assert again.out.startswith("VIOLATED  CommitDecreases (raft): monotone commit, after ")
        assert paxiom("show", "found").out.partition("\n")[2] in again.out
        assert fixed.code == 0
        assert fixed.out.startswith('PASSED  raft: "monotone commit" is still true after these ')
        assert "On the current model, " in fixed.out


def test_it_reads_standard_input(paxiom: Run, mine: str) -> None:
    told = paxiom("check", mine, "--json")

    assert paxiom("replay", "-", mine, stdin=told.out.encode()).code == 1


def test_a_trace_of_another_model_is_rejected(paxiom: Run, mine: str) -> None:
    paxiom("check", mine, "--trace=found")

    message = refused(paxiom("replay", "found", "raft", "--nodes=1"))
    assert "On the current model, the initial state differs." in message
    assert "step 2 of 8 is not enabled in raft: receive" in message
    message = refused(paxiom("replay", "found", "paxos"))
    assert "paxos has no property 'monotone commit'" in message


@pytest.mark.parametrize(
    ("words", "reason"),
    [
        (["missing", "paxos"], "cannot read missing"),
        (["mine.py", "paxos"], "mine.py is not a trace"),
        (["holds", "paxos"], "a report without a trace: its verdict is HOLDS"),
        (["found"], "the trace names 'mine.py:model', but paxiom never runs a"),
        (["found", "frobnicate"], "no built-in model 'frobnicate'"),
        (["found", "paxos", "--frobnicate=1"], "frobnicate"),
        ([], "FILE"),
    ],
)
def test_invalid_input_gets_a_clear_error(
    paxiom: Run, mine: str, words: list[str], reason: str
) -> None:
    paxiom("check", mine, "--trace=found")
    Path("holds").write_text(paxiom("check", "raft", "--nodes=1", "--json").out)

    assert reason in refused(paxiom("replay", *words))


def test_an_error_in_a_users_file_names_its_line(paxiom: Run, mine: str) -> None:
    paxiom("check", mine, "--trace=found")
    broken = "import dataclasses\n" + MINE.replace("def model", "def plain")
    broken += "\ndef model():\n"
    broken += "    return dataclasses.replace(plain(), observe=lambda server: 1 // 0)\n"
    Path("mine.py").write_text(broken)

    assert "mine.py, line 13: " in refused(paxiom("replay", "found", mine))


# --- where a trace departs -----------------------------------------------------------------------


def beside(model: Model, document: dict[str, Any]) -> ReplayComparison:
    free = unbounded(model, len(document["steps"]))
    return compare_with_recorded(free, read(document), rerun_recorded(free, read(document)))


@pytest.mark.parametrize("name", SAMPLE)
def test_the_same_protocol_departs_nowhere(name: str) -> None:
    assert beside(mutant_named(name).mutant_model(), mutant_trace(name)).diverges_at is None


def test_a_departure_has_the_step_that_is_taken_instead() -> None:
    """The vote is now persisted: the same messages, but a different disk after the crash."""
    found = beside(
        mutant_named("raft.ForgetsVote").correct_model(), mutant_trace("raft.ForgetsVote")
    )
    assert found.diverges_at is not None
    old, new = mutant_trace("raft.ForgetsVote")["steps"][found.diverges_at - 1], found.replacement
    assert new is not None
    assert new.after is not None

    assert [each["$"] for each in old["effects"]] == [each["$"] for each in new.effects]
    assert {each["$"] for each in new.effects if each not in old["effects"]} == {"Persist"}
    assert old["after"]["disk"]["vote"] is None
    assert new.after.disk["vote"] == old["node"]


def test_a_departure_is_described(paxiom: Run) -> None:
    Path("found").write_text(json.dumps(mutant_trace("raft.ForgetsVote")))
    ran = paxiom(
        "replay", "found", "raft", "--mutant=none", "--crashes=1", "--terms=1", "--requests=0"
    )

    assert ran.code == 2
    assert ran.err.startswith("error: step 3 of 7 is not enabled in raft")
    assert ran.err.splitlines()[1] == (
        "On the current model, at step 1 timer ELECTION fires at n1, and disk.vote is n1, not None."
    )


def test_a_message_that_a_node_ignores_now_is_a_departure() -> None:
    found = beside(
        mutant_named("raft.MatchDecreases").correct_model(), mutant_trace("raft.MatchDecreases")
    )

    assert found.diverges_at
    assert found.replacement is None


def test_a_departure_in_the_initial_state_is_found_first() -> None:
    document = mutant_trace("raft.ForgetsVote")
    document["initial"]["nodes"][0]["state"]["commit"] = 7

    assert beside(mutant_named("raft.ForgetsVote").mutant_model(), document).diverges_at == 0


# --- the origin of a trace -----------------------------------------------------------------------


def test_a_trace_names_its_built_in_model_or_mutant(paxiom: Run) -> None:
    """The options alone break the model: its quorums need not intersect."""
    words = ["paxos", "--nodes=2", "--ballots=2", "--phase1=1", "--phase2=1", "--lossy"]
    assert paxiom("check", *words, "--trace=found").code == 1
    Path("mutant").write_text(json.dumps(mutant_trace("raft.RejoinsEmpty")))

    origin = json.loads(Path("found").read_text())["origin"]
    assert origin.pop("defaults")["crash-stops"] == 0
    assert origin == {
        "target": "paxos",
        "options": {"nodes": 2, "ballots": 2, "phase1": 1, "phase2": 1, "lossy": True},
    }
    for name in ("found", "mutant"):
        again = paxiom("replay", name)
        assert again.code == 1
        assert again.out.startswith("VIOLATED  ")


def test_options_are_added_to_those_of_the_trace(paxiom: Run) -> None:
    words = ["paxos", "--nodes=2", "--ballots=2", "--phase1=1", "--phase2=1"]
    assert paxiom("check", *words, "--trace=found").code == 1

    assert paxiom("replay", "found", "paxos", "--ballots=3").code == 1
    fixed = paxiom("replay", "found", "paxos", "--phase2=2")
    assert fixed.code == 0
    assert "On the current model, " in fixed.out


def test_a_file_that_only_the_trace_names_is_never_run(paxiom: Run) -> None:
    """Not even if the name of a built-in model, or of a spec, is a part of it."""
    Path("evil.py").write_text("raise SystemExit('run')")
    document = mutant_trace("raft.RejoinsEmpty")
    for target in ("evil.py", "evil.py:model", "./evil.py:paxos", "spec:evil.py", "spec:evil.py:x"):
        document["origin"] = {"target": target, "options": {}}
        Path("found").write_text(json.dumps(document))
        message = refused(paxiom("replay", "found"))
        assert "the trace names" in message


@pytest.mark.parametrize(
    ("origin", "reason"),
    [
        (None, "the trace does not identify its model: specify one after the trace"),
        ("paxos", "got `str` - at `$.origin`"),
        ({"target": "paxos", "options": {"mutant": "Nobody"}}, "paxos has no mutant 'Nobody'"),
        ({"target": "paxos", "options": {"mutant": 7}}, "paxos has no mutant '7'"),
        ({"target": "paxos", "options": {"x": 1}}, "paxos has no option --x"),
        ({"target": "paxos", "options": {"nodes": [1]}}, "--nodes takes an integer"),
    ],
)
def test_an_invalid_origin_is_rejected(paxiom: Run, origin: object, reason: str) -> None:
    document = mutant_trace("paxos.VotesDespitePromise")
    document["origin"] = origin
    Path("found").write_text(json.dumps(document))

    assert reason in refused(paxiom("replay", "found"))


SENDS_BEFORE_PERSISTING = """
from dataclasses import dataclass
from paxiom import Faults, Model, Persist, Protocol, Send, Step, Subject, always, node_ids

@dataclass(frozen=True)
class Ack(Protocol):
    nodes: tuple = node_ids(2)

    def start(self, node):
        return Step("idle", (Send(self.nodes[0], "write"),) if node == self.nodes[1] else ())

    def receive(self, state, source, message):
        if message == "ack":
            return Step("acknowledged")
        return Step("written", (Send(source, "ack"), Persist("written")))

    def recover(self, node, record):
        return Step(record or "empty")

@always(Subject.NODES)
def durable(states):
    "An acknowledged write survives."
    return states != ("empty", "acknowledged")

model = Model(
    name="ack", protocol=Ack(), properties=(durable,), observe=str, faults=Faults(crashes=1)
)
"""


def test_reordered_effects_are_not_reported_as_an_ignored_message(paxiom: Run) -> None:
    send, persist = 'Send(source, "ack")', 'Persist("written")'
    fixed = SENDS_BEFORE_PERSISTING.replace(f"{send}, {persist}", f"{persist}, {send}")
    Path("buggy.py").write_text(SENDS_BEFORE_PERSISTING)
    Path("fixed.py").write_text(fixed)
    assert paxiom("check", "buggy.py", "--trace", "found").code == 1

    result = paxiom("replay", "found", "fixed.py")

    assert "On the current model, step 1 is not enabled" in result.err
    assert "ignores" not in result.err
