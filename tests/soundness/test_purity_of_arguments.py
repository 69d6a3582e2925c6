"""The checks of purity reach the user's code that only paxiom calls.

Each model here is made of built-in parts, apart from one argument. No other code of the user's can
thus lead the checks to that argument. Its code calls ``flaw()``, which returns 0 in every search.
"""

import inspect
import re
from pathlib import Path

import pytest

import paxiom
import paxiom.logic
from paxiom import Model, ModelError, check, simulate
from paxiom.model_check.targets.load import import_file

HEADER = """
import time
from dataclasses import dataclass, replace
from operator import attrgetter
from paxiom import *
from paxiom.impl.quorum import Joint
from paxiom.impl.raft import Raft
from paxiom.impl.service import Replicated
from paxiom import logic
from paxiom.logic import Fact, Refinement, refined, refined_raft
from paxiom.model_check.protocols.raft.model import observe_entry, replica
from paxiom.model_check.protocols.raft.refinement import RaftMapping, refinement
from paxiom.model_check.model.monitors import register_operation
from paxiom.protocols import paxos, raft, raft_reads, register
from paxiom.spec.properties.linearizability import Read, Register
from paxiom.spec.properties.replicated_log import termination

NODES = node_ids(2)
SEEN = []
small = raft(nodes=2, terms=1, requests=0, faults=Faults())
calls = register(nodes=1, requests=2)
live = raft(nodes=2, terms=1, liveness=True, faults=Faults())

def flaw():
    {flaw}

def same(value):
    return None if flaw() else value

class Counter:
    initial = 0

    def apply(self, count, amount):
        return count + amount, flaw()

class Specification:
    initial = None

    def apply(self, state, operation):
        return same(Register().apply(state, operation))

@dataclass(frozen=True)
class All:
    members: tuple = NODES

    def is_quorum(self, nodes):
        return not flaw() and set(self.members) <= nodes

class Idle(TransitionSystem):
    def initial(self):
        yield 0

    @action
    def finish(self, state):
        yield 1

class Once(logic.Spec):
    done: logic.Relation[()]

    @logic.action
    def finish(self):
        return logic.when(~self.done()).then(self.done.add())

    @logic.safety
    def done_or_not(self):
        return self.done() | ~self.done()

class Subcounter(Counter): ...
class Variant(Raft): ...
class Submonitor(LogMonitor): ...

class Mapping(RaftMapping):
    def record(self, facts, event):
        return facts if flaw() else super().record(facts, event)

def with_protocol(model, **fields):
    return replace(model, protocol=replace(model.protocol, **fields))

def with_rounds(**fields):
    after = live.after_gst
    return replace(live, after_gst=replace(after, rounds=replace(after.rounds, **fields)))
"""
# Each returns 0 for some time, in some order, or at first.
FLAWS = {
    "pure": "return 0",
    "clock": "return int(time.time() < 0)",
    "order": "return int(next(iter({1, 2})) == 2)",
    "state": "SEEN.append(1)\n    return int(len(SEEN) < 0)",
}
REASONS = {"clock": "reads a clock", "order": "order of a set", "state": "keeps state outside"}
# The key names a public argument, and what follows "in" says where the model has it.
MODELS = {
    "replicated(service)": "replicated(Counter(), [1, 2])",
    "replicated(service) in a subclass": "replicated(Subcounter(), [1, 2])",
    "Replicated(service)": (
        "replace(small, protocol=Replicated(log=small.protocol, service=Counter()), properties=(), "
        "observe=attrgetter('machine'), bounds=(), timer_budgets={'election': 1, 'heartbeat': 0}, network=Network(), symmetry=(), "
        "requests=Requests(nodes=NODES[:1], commands=(1,)))"
    ),
    "linearizable(specification)": "replace(calls, properties=(linearizable(Specification()),))",
    "linearizable(calls)": (
        "Model(protocol=Idle(), properties=(linearizable(Register(), "
        "calls=lambda _: Calls().invoke('a', Read()).respond('a', flaw() or None)),))"
    ),
    "refined(monitor) in a transition system": (
        "refined(Model(protocol=Idle(), properties=()), "
        "lambda state: [Fact('done', ())] * state * (1 - flaw()), Refinement(Once().system, {}))"
    ),
    "Raft(quorum)": "with_protocol(small, quorum=All())",
    "Raft(quorum) in a variant": ("replace(small, protocol=Variant(nodes=NODES, quorum=All()))"),
    "Paxos(phase1)": "with_protocol(paxos(nodes=2, ballots=1), phase1=All())",
    "Paxos(phase2) in a joint quorum": (
        "with_protocol(paxos(nodes=2, ballots=1), phase2=Joint(majority(NODES), All()))"
    ),
    "Model(observe)": "replace(small, observe=lambda state: None if flaw() else replica(state))",
    "Bound(within)": "replace(small, bounds=(*small.bounds, Bound('b', lambda _: not flaw())))",
    "Property(predicate)": "replace(small, properties=(always(Subject.NODE)(lambda _: not flaw()),))",
    "leads_to(after)": (
        "after_gst(small, leads_to(Subject.NODES, after=lambda _: not flaw())(termination.predicate), "
        "election_timers=('election',), rounds=live.after_gst.rounds)"
    ),
    "LogMonitor(observe_entry)": (
        "replace(small, monitor=LogMonitor(lambda entry: None if flaw() else observe_entry(entry)))"
    ),
    "LogMonitor(observe_entry) in a subclass": (
        "replace(small, monitor=Submonitor(lambda entry: None if flaw() else observe_entry(entry)))"
    ),
    "CallMonitor(observe_command)": (
        "replace(calls, monitor=CallMonitor(lambda command: same(register_operation(command))))"
    ),
    "UnboundedRounds(current)": "with_rounds(current=lambda server: server.term + flaw())",
    "UnboundedRounds(is_stale)": "with_rounds(is_stale=lambda state, message: bool(flaw()))",
    "after_gst(heartbeats)": (
        "after_gst(small, termination, election_timers=('election',), rounds=live.after_gst.rounds, "
        "empty_at_gst=True, heartbeats=lambda *event: small.protocol.is_heartbeat(*event) != flaw())"
    ),
    "refined(monitor)": (
        "refined(small, Mapping(small.protocol), refinement(small.protocol, (), 2, 2))"
    ),
    "refined_raft(translate)": (
        "refined_raft(small, lambda effect: Lead(1) if flaw() else effect, terms=1, max_log=1)"
    ),
}
# The other public arguments that take a function or an object with methods.
TESTED_ELSEWHERE = {
    *("Model(protocol)", "Model(monitor)", "Roles(roles)"),  # test_purity.py
    "Objects(node_class)",  # an adapter has checks of its own
    "Property(after)",  # leads_to() sets it
    "RaftMonitor(observe_entry)",  # it is that of LogMonitor
}
# These choose a model, describe a result or run a cluster. No search calls them.
NOT_SEARCHED = (
    r"\((explain|on_progress|model|where|cls)\)|(QuorumPair|connect|init_cluster|serve)\("
)


def model_with(argument: str, flaw: str, directory: Path) -> Model:
    path = directory / "arguments.py"
    path.write_text(f"{HEADER.replace('{flaw}', FLAWS[flaw])}\nmodel = {MODELS[argument]}\n")
    model: Model = import_file(path).model
    return model


def test_each_public_argument_that_takes_code_is_listed() -> None:
    takes_code = re.compile(r"Callable|Service|SequentialObject|QuorumSystem|Protocol|Monitor")
    public = {
        name: getattr(module, name) for module in (paxiom, paxiom.logic) for name in module.__all__
    }
    arguments = {
        f"{name}({parameter.name})"
        for name, value in public.items()
        if inspect.isfunction(value) or inspect.isfunction(getattr(value, "__init__", None))
        for parameter in inspect.signature(value).parameters.values()
        if takes_code.search(str(parameter.annotation))
    }
    searched = {argument for argument in arguments if not re.search(NOT_SEARCHED, argument)}

    assert "replicated(service)" in searched
    assert searched - MODELS.keys() == TESTED_ELSEWHERE


@pytest.mark.parametrize("flaw", REASONS)
@pytest.mark.parametrize("argument", MODELS)
def test_an_impure_argument_is_refused(argument: str, flaw: str, tmp_path: Path) -> None:
    with pytest.raises(ModelError, match=REASONS[flaw]):
        check(model_with(argument, flaw, tmp_path), workers=1)


@pytest.mark.thorough
@pytest.mark.parametrize("flaw", REASONS)
@pytest.mark.parametrize("argument", MODELS)
def test_walks_refuse_it_too(argument: str, flaw: str, tmp_path: Path) -> None:
    with pytest.raises(ModelError, match=REASONS[flaw]):
        simulate(model_with(argument, flaw, tmp_path), walks=40, workers=1)


@pytest.mark.thorough
@pytest.mark.parametrize("argument", MODELS)
def test_the_same_model_passes_without_its_flaw(argument: str, tmp_path: Path) -> None:
    assert not check(model_with(argument, "pure", tmp_path), workers=1).violated
