"""Counterexamples as scripts, which fail until the bug is fixed."""

import ast
import re
import subprocess
import sys
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

import msgspec
import pytest
from inline_snapshot import snapshot

import paxiom
from paxiom import (
    Bound,
    Delivery,
    Faults,
    Model,
    Network,
    NodeId,
    Persist,
    Protocol,
    Requests,
    Send,
    Step,
    StepError,
    Subject,
    Violated,
    always,
    at_terminal_states,
    check,
    eventually,
    reachable,
    replay,
    stays_reachable,
)
from paxiom.model_check.base.errors import ModelCheckWarning, UserError
from paxiom.model_check.model.model import kind_name
from paxiom.model_check.parameters.options import option_args
from paxiom.model_check.targets.lookup import find
from paxiom.model_check.traces.export.pytest_file import to_pytest
from paxiom.model_check.traces.files import save
from paxiom.model_check.traces.summary import summary_of
from paxiom.spec.property import Kind
from paxiom.testing import regression
from support.helpers.command import Run, refused
from support.helpers.generated_tests import execute
from support.helpers.recorded_counterexamples import SAMPLE, mutant_trace
from support.helpers.trace_json import read
from support.models.mutants import KILLED, KnownMutant, mutant_named
from support.models.ranged_file import ranged
from support.models.transition_tables import Automata, temporal, to

ACROSS_PROTOCOLS = [
    "paxos.CountsNonAcceptors",
    "paxos.IgnoresReportedVotes",
    "multi-paxos.PromisesLowerBallots",
    "raft.ForgetsVote",
    "raft.VotesForAnyLog",
    "raft-pre-vote.StaysCandidate",
    "zab.CommitsAlone",
    "vr.StartsWithOneLog",
    "vr.PreparesWithGaps",
    pytest.param("pbft.ExecutesOutOfOrder", marks=pytest.mark.slow),
]
MINE = """
from paxiom import Faults
from paxiom.impl.raft import Raft
from paxiom.model_check.protocols.raft.mutants.logs import CommitDecreases
from paxiom.protocols import raft

def mine():
    return raft(protocol=CommitDecreases, nodes=2, terms=1, max_log=1, requests=0, faults=Faults())
"""


@pytest.mark.thorough
@pytest.mark.parametrize("mutant_name", SAMPLE)
def test_a_script_fails_on_its_mutant_by_its_own_steps(mutant_name: str) -> None:
    mutant, script = mutant_named(mutant_name), to_pytest(read(mutant_trace(mutant_name))).decode()

    with pytest.raises(Violated) as failure:
        execute(script)

    assert failure.value.violation.name == mutant.violates
    assert len(failure.value.violation.trace) == mutant.length


def edits_of(mutant: KnownMutant) -> dict[str, Model]:
    """Return the mutant after each of three edits that keep its bug."""
    base: Any = mutant.protocol

    class RenamesTimers(base):
        def timers(self, state: Any) -> Any:
            return [(f"new {kind_name(timer)}", timer) for timer in super().timers(state) or ()]

        def fire(self, state: Any, timer: Any) -> Any:
            return super().fire(state, timer[1])

    class AddsTimer(base):
        def timers(self, state: Any) -> Any:
            return "metrics", *(super().timers(state) or ())

        def fire(self, state: Any, timer: Any) -> Any:
            return Step(state) if timer == "metrics" else super().fire(state, timer)

    class ReordersSends(base):
        def receive(self, state: Any, source: NodeId, message: Any) -> Any:
            if (step := super().receive(state, source, message)) is None:
                return None
            others = [each for each in step.effects if not isinstance(each, Send)]
            sends = [each for each in step.effects if isinstance(each, Send)]
            return Step(step.state, [*others, *sends[::-1]])

    edits = RenamesTimers, AddsTimer, ReordersSends
    return {edit.__name__: mutant.model(protocol=edit, **mutant.arguments) for edit in edits}


@pytest.mark.thorough
@pytest.mark.filterwarnings("ignore::paxiom.model_check.base.errors.ModelCheckWarning")
@pytest.mark.parametrize("mutant_name", ACROSS_PROTOCOLS)
def test_a_script_tells_the_fix_from_edits_that_keep_the_bug(mutant_name: str) -> None:
    mutant = mutant_named(mutant_name)
    script = to_pytest(read(mutant_trace(mutant_name))).decode()

    try:
        execute(script.replace(f"--mutant {mutant.protocol.__name__}", ""))
    except AssertionError as error:
        (advice,) = re.findall(r"add (diverges_at=\d+)", str(error))
        script = script.replace("near=", f"{advice}, near=")
        execute(script, mutant.correct_model())
    for edited in edits_of(mutant).values():
        with pytest.raises(AssertionError, match=f"VIOLATED .*: {mutant.violates}"):
            execute(script, edited)


@pytest.mark.slow
def test_a_script_names_the_model_of_its_trace_whatever_the_defaults() -> None:
    by_options = {(each.model_name, frozenset(each.arguments)): each for each in KILLED}
    for mutant in by_options.values():
        model = find(mutant.model_name).given(["--mutant", mutant.protocol.__name__]).model()
        origin = model.provenance.origin
        assert origin is not None
        stated = find(mutant.model_name).given(option_args(origin["options"] | origin["defaults"]))

        assert summary_of(stated.model()) == summary_of(model), mutant.name


def test_a_trace_cannot_inject_code_into_the_script() -> None:
    document = mutant_trace("raft.ForgetsVote")
    evil = '"""\nraise SystemExit("run")\n"""\\{x}\u2028'
    document["property"]["name"] = document["origin"]["target"] = evil
    document["model"]["facts"] = {evil: [evil, {evil: evil}]}
    for step in document["steps"]:
        step["node"] = step["source"] = evil
        step["message"] = step["message"] and {"$": evil, evil: evil}
    nodes = [*ast.walk(ast.parse(to_pytest(read(document))))]

    assert {each.id for each in nodes if isinstance(each, ast.Name)} == {
        *("model", "environment", "regression", "run", "__file__")
    }
    assert evil in [each.value for each in nodes if isinstance(each, ast.Constant)]


# --- the steps, and then the search ------------------------------------------------------------


@always(Subject.NODE)
def not_bad(state: str) -> bool:
    return state != "bad"


N1, N2 = paxiom.node_ids(2)
COUNTING = {str(number): to(str(number + 1)) for number in range(9)}  # n3 multiplies the states


def as_code(tables: Protocol[str, Any]) -> Protocol[str, Any]:
    """Hide the fields of a protocol, so that editing them is like editing its handlers."""

    class Code(Protocol[str, Any]):
        nodes = tables.nodes
        start = staticmethod(tables.start)
        recover = staticmethod(tables.recover)
        timers = staticmethod(tables.timers)
        fire = staticmethod(tables.fire)
        receive = staticmethod(tables.receive)
        request = staticmethod(tables.request)

    return Code()


def pinging(message: str = "ping", *, is_fixed: bool = False, **changes: Any) -> Model:
    """The bug is that n2 turns bad on the message of n1."""
    rules = {} if is_fixed else {("idle", message): to("bad")}
    timers = COUNTING | {"ready": to("done", n2=message)}
    protocol = Automata((to("ready"), to("idle"), to("0")), timers, rules)
    return Model(protocol=as_code(protocol), properties=(not_bad,), **changes)


def ping(model: Model, **options: Any) -> paxiom.Run:
    with regression(model, "not bad", **options) as run:
        run.fire("n1", "timer")
        run.deliver("n1", "n2", "ping")
        run.fire("n3", "timer")
    return run


def test_steps_that_still_violate_the_property_fail_without_a_search() -> None:
    with pytest.raises(Violated, match="not bad"):
        ping(pinging(), max_states=1, diverges_at=2)


@pytest.mark.parametrize("options", [{}, {"diverges_at": 2}])
def test_the_search_finds_the_bug_behind_a_disabled_step(options: dict[str, int]) -> None:
    with pytest.raises(AssertionError, match=r"(?s)VIOLATED .*n2 receives renamed"):
        ping(pinging("renamed"), **options)


def test_a_complete_search_passes_in_silence_and_no_step_was_skipped() -> None:
    environment = {"nodes": ["n1", "n2", "n3"]}

    assert len(ping(pinging(is_fixed=True), environment=environment)) == 1
    with pytest.raises(AssertionError, match=re.escape(f"set environment={environment}")):
        ping(pinging(is_fixed=True))


@pytest.mark.parametrize("options", [{}, {"diverges_at": 3}])
def test_a_disabled_step_and_an_incomplete_search_fail_until_acknowledged(
    options: dict[str, int],
) -> None:
    with pytest.raises(AssertionError, match=r"Raise max_states=\.\n.* add diverges_at=2"):
        ping(pinging(is_fixed=True), max_states=2, **options)
    ping(pinging(is_fixed=True), max_states=2, diverges_at=2)


def test_all_steps_and_an_incomplete_search_pass_with_a_warning() -> None:
    fixed = pinging(is_fixed=True, network=Network(delivery=paxiom.Delivery.FIFO))  # it discards

    with pytest.warns(ModelCheckWarning) as warned:
        ping(fixed, max_states=2)
    assert warned[0].filename == __file__
    assert str(warned[0].message) == snapshot(
        "only this schedule was checked, since the search is incomplete: reached the limit of 2 states. Raise max_states="
    )


@pytest.mark.parametrize(
    "edit",
    [
        {"bounds": (Bound("hides the bug", lambda state: state != "bad"),)},
        {"timer_budgets": {"timer": 1}},
        {"faults": Faults()},
        {"faults": Faults(crashes=1, nodes=(N1,))},
        {"network": Network()},
        {"network": Network(delivery=paxiom.Delivery.DUPLICATING, partitioned=((N1, N2),))},
        {"requests": Requests(nodes=(N1,), commands=("get",))},
    ],
)
def test_an_edit_of_the_environment_is_no_fix(edit: dict[str, Any]) -> None:
    class Serving(Automata):
        def request(self, state: str, command: object) -> None:
            return None

    model = Model(
        protocol=as_code(
            Serving((to("done", n2="ping"), to("idle")), {}, {("idle", "ping"): to("bad")})
        ),
        properties=(not_bad,),
        faults=Faults(crashes=1),
        network=Network(delivery=paxiom.Delivery.DUPLICATING),
        requests=Requests(nodes=(N1,), commands=("put",)),
    )
    script = script_of(model)
    fixed = replace(
        model, protocol=as_code(Serving((to("ready"), to("idle")), {"ready": to("done")}))
    )

    execute(script, fixed)
    with pytest.raises(AssertionError, match=r"has changed \(.*: from .* to "):
        execute(script, replace(fixed, **edit))
    with pytest.raises(AssertionError, match=r"has changed \(.*: from .* to "):
        execute(script.replace("near=", "diverges_at=1, near="), replace(fixed, **edit))


@pytest.mark.parametrize(
    "limit",
    [{"bounds": (Bound("stays 0", lambda state: state != "1"),)}, {"timer_budgets": {"timer": 0}}],
)
def test_a_search_whose_bounds_prune_a_step_is_incomplete(limit: dict[str, Any]) -> None:
    fixed = pinging(is_fixed=True, network=Network(delivery=paxiom.Delivery.FIFO), **limit)

    with pytest.warns(ModelCheckWarning) as warned:
        ping(fixed)
    assert str(warned[0].message) == snapshot(
        "only this schedule was checked, since the script's steps exceed the bounds of the search. Raise the model's bounds"
    )


def test_a_trace_from_outside_the_bounds_says_so_in_its_test() -> None:
    def script(*bounds: Bound) -> str:
        run = paxiom.Run(pinging(bounds=bounds), bounded=False)
        run.fire("n1")
        with pytest.raises(Violated):
            run.deliver("n1", "n2")
        trace = msgspec.structs.replace(run.trace, origin=read(mutant_trace(MUTANT)).origin)
        return to_pytest(trace).decode()

    assert "within_bounds" not in script()
    assert "within_bounds" not in script(Bound("is checked there", lambda state: state != "bad"))
    assert "within_bounds=False" in script(Bound("hides the bug", lambda state: state != "done"))
    with pytest.raises(AssertionError, match="within_bounds=") as failure:
        ping(pinging("renamed", is_fixed=True), within_bounds=False)
    assert str(failure.value) == snapshot("""\
the bug may still be there: the script diverges at step 2, and the steps were recorded outside the bounds of the search.
Raise the model's bounds until they allow the steps, and remove within_bounds=.
If your fix is meant to disable that step, add diverges_at=2 instead.
after 1 step of Code, this step is not enabled, or the node ignores the message; n2 can take no step\
""")


def test_a_lasso_that_is_no_longer_fair_does_not_pass() -> None:
    @eventually(Subject.NODES)
    def ends(states: tuple[str, ...]) -> bool:
        return "done" in states

    stuck = Model(protocol=Automata((to("stuck"), to("0"))), properties=(ends,))
    script = script_of(stuck)

    with pytest.raises(AssertionError, match=r"VIOLATED .*: ends: stuttering after step 9"):
        execute(script, replace(stuck, protocol=Automata((to("stuck"), to("0")), COUNTING)))


def test_no_schedule_vouches_for_a_goal_that_must_stay_reachable() -> None:
    @stays_reachable(Subject.NODES)
    def can_end(states: tuple[str, ...]) -> bool:
        return "done" in states

    model = Model(protocol=Automata((to("0"),), COUNTING), properties=(can_end,))

    with pytest.raises(AssertionError, match="VIOLATED"):
        execute(script_of(model), model)
    with pytest.raises(AssertionError, match="max_states=") as failure:
        execute(script_of(model).replace("100_000", "2"), model)
    assert str(failure.value) == snapshot(
        "only a search can check 'can end', but the search is incomplete: reached the limit of 2 states. Raise max_states="
    )


def test_the_limit_of_a_test_is_generous_beside_the_search_that_found_the_bug() -> None:
    report, trace = check(pinging(), reference=True), read(mutant_trace(MUTANT))
    assert report.trace
    assert report.counts

    assert report.trace.searched == report.counts.states
    assert b"max_states=100_000," in to_pytest(msgspec.structs.replace(trace, searched=0))
    assert b"max_states=2_600_000," in to_pytest(msgspec.structs.replace(trace, searched=250_000))


@pytest.mark.thorough
def test_a_changed_default_does_not_change_a_test(paxiom: Run) -> None:
    ranged("def small(top: int = 2, limit: int = 2, label=None, flag: bool | None = None):\n"
           "    assert (label, flag) == (None, None)\n"
           "    return counter(top, below(limit))\n")  # fmt: skip
    paxiom("check", "ranged.py:small", "--trace=found")
    script = paxiom("show", "found", "--format=test").out
    Path("changed.py").write_text(Path("ranged.py").read_text().replace("int = 2,", "int = 0,", 1))

    assert paxiom("check", "changed.py:small", "--accept=no step").code == 0
    with pytest.raises(Violated):
        execute(script.replace("ranged.py", "changed.py"))


@pytest.mark.thorough
def test_a_deadlock_is_exported_with_its_property(paxiom: Run) -> None:
    Path(ranged()).rename("mine.py")
    paxiom("check", "mine.py", "--deadlock", "--trace=found")

    with pytest.raises(Violated, match="deadlock freedom"):
        execute(paxiom("show", "found", "--format=test").out)


# --- the command -------------------------------------------------------------------------------


def run_pytest(file: Path) -> subprocess.CompletedProcess[str]:
    """Run a test file in a separate pytest process."""
    words = ["-P", "-m", "pytest", "-q", "-p", "no:cacheprovider", "--rootdir", str(file.parent)]
    return subprocess.run(  # noqa: S603 - our own command
        [sys.executable, *words, str(file)],
        capture_output=True,
        text=True,
        cwd=file.parent,
        check=False,
    )


@pytest.mark.slow
def test_a_users_protocol_fails_its_test_until_it_is_fixed(paxiom: Run, tmp_path: Path) -> None:
    """The model file is found relative to the test, whatever the working directory."""
    Path("mine.py").write_text(MINE)
    Path("tests").mkdir()
    paxiom("check", "mine.py:mine", "--trace=found")
    ran = paxiom("show", "found", "-o", "tests/test_mine.py")
    test = tmp_path / "tests" / "test_mine.py"

    assert (ran.code, ran.err) == (0, "")
    failed = run_pytest(test)
    assert failed.returncode == 1, failed.stdout
    assert "monotone commit, after 8 steps" in failed.stdout
    assert "def _choose" not in failed.stdout

    Path("mine.py").write_text(MINE.replace("protocol=CommitDecreases", "protocol=Raft"))
    assert run_pytest(test).returncode == 0


@pytest.mark.thorough
def test_a_trace_from_python_needs_the_name_of_its_model(paxiom: Run) -> None:
    Path("mine.py").write_text(MINE)
    names: dict[str, Any] = {}
    exec(MINE, names)  # noqa: S102 - our own text
    trace = check(names["mine"]).trace
    assert trace is not None
    save(trace, Path("found"))

    assert refused(paxiom("show", "found", "--format=test")) == snapshot(
        "error: the trace does not name its model: add --model 'FILE.py:NAME [OPTIONS]'"
    )
    with pytest.raises(Violated):
        execute(paxiom("show", "found", "--format=test", "--model=mine.py:mine").out)


def test_a_trace_without_a_violation_cannot_be_exported_as_a_test(paxiom: Run) -> None:
    changes: dict[str, Any] = {"property": None, "verdict": "EXAMPLE", "evidence": []}
    save(read(mutant_trace("raft.ForgetsVote") | changes), Path("run"))

    assert refused(paxiom("show", "run", "-o", "test_it.py")) == snapshot(
        "error: this trace violates nothing, so there is nothing to test for"
    )
    assert not Path("test_it.py").exists()


@dataclass(frozen=True)
class Edited(Protocol[str, Any]):
    """Gets to "wrong" by its start, by an alternative, or by a crash between two writes."""

    bug: str
    extra: tuple[str, ...] = ()  # harmless additions, which renumber what follows them
    nodes: tuple[NodeId, ...] = (NodeId("n1"),)

    def start(self, node: NodeId) -> Any:
        states = [*self.extra, "new", *(["unsafe"] if self.bug == "start" else [])]
        return (Step(each, [Persist("ok")]) for each in states)

    def timers(self, state: str) -> tuple[str, ...]:
        return ("go",) if state in ("new", "unsafe") else ()

    def fire(self, state: str, timer: object) -> Any:
        writes = [*self.extra, *(["wrong"] if self.bug == "write" else []), "ok"]
        is_wrong = self.bug == "alternative" or state == "unsafe"
        states = [*self.extra, "ok", *(["wrong"] if is_wrong else [])]
        return (Step(each, [*map(Persist, writes)]) for each in states)

    def recover(self, node: NodeId, record: Any) -> Any:
        return Step(record)


@always(Subject.NODE)
def never_wrong(state: str) -> bool:
    return state != "wrong"


def script_of(model: Model | paxiom.Run) -> str:
    trace = check(model, reference=True).trace
    assert trace is not None
    return to_pytest(
        msgspec.structs.replace(trace, origin=read(mutant_trace(MUTANT)).origin)
    ).decode()


MUTANT = "raft.ForgetsVote"  # lends its origin to a model that has no name


@pytest.mark.parametrize("bug", ["start", "alternative", "write"])
def test_a_harmless_edit_does_not_disarm_a_script(bug: str) -> None:
    model = Model(
        protocol=as_code(Edited(bug)), properties=(never_wrong,), faults=Faults(crashes=1)
    )
    script = script_of(model)

    with pytest.raises(AssertionError, match=r"VIOLATED .*: never wrong"):
        execute(script, replace(model, protocol=as_code(Edited(bug, ("extra",)))))
    execute(script, replace(model, protocol=as_code(Edited("none"))))


class Stuck(Protocol[int, Any]):
    """Counts requests."""

    nodes = (NodeId("n1"),)

    def start(self, node: NodeId) -> Any:
        return Step(0)

    def request(self, state: int, command: object) -> Any:
        return Step(state + 1)


def test_a_deadlock_remains_one_without_the_limit_on_requests() -> None:
    @at_terminal_states(Subject.NODE)
    def served_twice(state: int) -> bool:
        return state == 2

    requests = Requests(nodes=Stuck.nodes, commands=("c",))
    model = Model(protocol=Stuck(), properties=(served_twice,), requests=requests)
    trace = check(model, reference=True).trace
    assert trace is not None

    assert replay(model, trace).violated == "served twice"
    with pytest.raises(Violated):
        execute(script_of(model), model)
    with pytest.raises(StepError, match="not terminal"), paxiom.Run(model).forever():
        pass


def test_a_loaded_run_is_checked_against_every_property() -> None:
    run = paxiom.Run(Model(protocol=Edited("alternative"), properties=()))
    run.fire("n1", alternative=2)

    loaded = paxiom.Run.load(run.trace, replace(run.model, properties=(never_wrong,)))

    assert loaded.violated == "never wrong"


def test_nothing_passes_for_want_of_a_property_to_check() -> None:
    @reachable(Subject.NODE)
    def can_be_ok(state: str) -> bool:
        return state == "ok"

    model = Model(protocol=Edited("none"), properties=(can_be_ok,))

    with pytest.raises(UserError, match="name an invariant"), regression(model, "can be ok"):
        pass


def test_a_script_tells_a_duplicate_from_an_equal_message_that_was_sent_again() -> None:
    protocol = Automata(
        (to("sent", n2="ping"), to("idle")),
        on_timer={"sent": to("resent", n2="ping")},
        on_message={("idle", "ping"): to("pinged"), ("pinged", "ping"): to("bad")},
    )
    properties = not_bad, temporal(Kind.EVENTUALLY)  # only liveness tells the two copies apart
    network = Network(delivery=Delivery.DUPLICATING)
    run = paxiom.Run(Model(protocol=protocol, properties=properties, network=network))
    with pytest.raises(StepError):
        run.deliver("n1", "n2", duplicate=True)
    run.deliver("n1", "n2")
    run.fire("n1")

    for is_duplicate in (False, True):
        branch = run.fork()
        with pytest.raises(Violated):
            branch.deliver("n1", "n2", duplicate=is_duplicate)
        assert ("duplicate=True" in script_of(branch)) == is_duplicate


def test_without_senders_a_script_tells_apart_the_messages_of_different_nodes() -> None:
    votes: list[Any] = [("vote", 1), ("vote", 2)]
    protocol = Automata(
        (to("voted", n3=votes[0]), to("voted", n3=votes[1]), to("idle")),
        on_message={("idle", votes[0]): to("good"), ("idle", votes[1]): to("bad")},
    )
    model = Model(protocol=protocol, properties=(not_bad,), network=Network(senders=False))

    with pytest.raises(Violated):
        execute(script_of(model), model)
