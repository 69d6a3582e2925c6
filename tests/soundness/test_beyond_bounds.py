"""The first state beyond a bound is checked, but neither expanded nor counted, as in TLC."""

# ruff: noqa: S311 - no secrets

from collections import Counter
from dataclasses import dataclass, replace
from random import Random
from typing import NamedTuple

import pytest

from paxiom import (
    Bound,
    Decide,
    Emitted,
    Model,
    Monitor,
    Network,
    Protocol,
    Round,
    Run,
    Send,
    Step,
    Subject,
    TransitionSystem,
    UnboundedRounds,
    Verdict,
    action,
    after_gst,
    always,
    check,
    node_ids,
    reachable,
    replay,
    simulate,
    step,
    values,
)
from paxiom.model_check.base.errors import ModelError
from paxiom.model_check.explore import engine
from paxiom.model_check.explore.plan import Options
from paxiom.model_check.explore.reference import explorer as reference
from paxiom.model_check.explore.walks.phases import Phases
from paxiom.model_check.explore.walks.schedule import Schedule
from paxiom.model_check.explore.walks.simulate import simulate as take_walks
from paxiom.model_check.model.environment import Delivery
from paxiom.model_check.semantics.evaluation import violated_by_state, violated_by_step
from paxiom.model_check.semantics.global_state import initial_states, pruned_successor, successors
from paxiom.model_check.semantics.meaningful import require_meaningful
from paxiom.model_check.traces import files
from paxiom.model_check.traces.export.state_graph import state_graph
from support.helpers.sample_sizes import seeds_by_tier
from support.models.random.covering import explored_model
from support.oracles.compare_covering import check_covering_first, is_supported

N1, N2 = NODES = node_ids(2)
LOW = Bound("count <= 3", lambda count: count <= 3)
SQUARES = 0, 1, 4, 9  # a table that ends at the bound


@dataclass(frozen=True)
class Counters(Protocol):
    """Each node counts without end, and decides each number."""

    nodes: tuple = NODES

    def start(self, node):
        return Step(0)

    def timers(self, state):
        assert state <= 3, "a state beyond the bound was expanded"
        return ("add",)

    def fire(self, state, timer):
        return Step(state + 1, (Decide(state + 1),))


class Highest(Monitor):
    """Keeps the highest number that a node has decided."""

    def initial(self):
        return 0

    def watches(self, event):
        return isinstance(event, Emitted)

    def record(self, history, event):
        return max(history, event.effect.value)


class HighestSquare(Highest):
    """Keeps its square, and raises beyond the bound."""

    def record(self, history, event):
        return max(history, SQUARES[event.effect.value])


class Pair(TransitionSystem):
    """The same with shared variables."""

    def initial(self):
        yield 0, 0

    @action
    def add(self, counts):
        yield (1, 2, 3, 4)[counts[0]], counts[1]  # this raises if such a state is expanded
        yield counts[0], (1, 2, 3, 4)[counts[1]]


def counters(*properties, **changes):
    network = Network(delivery=Delivery.DUPLICATING)
    return Model(
        protocol=Counters(), properties=properties, bounds=(LOW,), network=network, **changes
    )


def pair(*properties, **changes):
    bound = Bound("counts <= 3", lambda counts: max(counts) <= 3)
    return Model(protocol=Pair(), properties=properties, bounds=(bound,), **changes)


@always(Subject.NODE)
def small(count):
    return count <= 3


@always(Subject.PAIR)
def never_four_and_two(one, other):
    return (one, other) != (4, 2)


@always(Subject.HISTORY)
def small_history(highest):
    return highest <= 3


@step(Subject.NODE)
def never_leaves_three(before, after):
    return before != 3 or after == 3


@step(Subject.HISTORY)
def history_stays_at_three(before, after):
    return before != 3 or after == 3


@always(Subject.NODE)
def has_a_square(count):
    return SQUARES[count] >= count


@step(Subject.NODE)
def squares_grow(before, after):
    return SQUARES[before] <= SQUARES[after]


@always(Subject.NODE)
def at_most_four(count):
    return count <= 4


@always(Subject.HISTORY)
def at_most_nine(highest):
    return highest <= 9


@always(Subject.NODE)
def at_most_nine_squared(square):
    return square <= 9


@reachable(Subject.NODE)
def has_next_square(count):
    return SQUARES[count] == 9


@always(Subject.NODE)
def asserted_small(count):
    assert count <= 3
    return True


@step(Subject.HISTORY)
def asserted_to_stay(before, after):
    assert (before, after) != (3, 4)
    return True


@always
def asserted_small_pair(counts):
    assert counts != (4, 2)
    return True


def validated(value):
    assert value not in (4, (4, 2))
    return value


@always
def small_pair(counts):
    return counts != (4, 2)


@step
def pair_never_leaves(before, after):
    return (before, after) != ((3, 2), (4, 2))


@always
def pair_has_squares(counts):
    return SQUARES[max(counts)] >= 0


VIOLATED = {
    "node": (counters(small), 4),
    "pair of nodes": (counters(never_four_and_two), 6),
    "symmetric": (counters(never_four_and_two, symmetry=(NODES,)), 6),
    "history": (counters(small_history, monitor=Highest()), 4),
    "step": (counters(never_leaves_three), 4),
    "step of the history": (counters(history_stays_at_three, monitor=Highest()), 4),
    "assert": (counters(asserted_small), 4),
    "assert on a step": (counters(asserted_to_stay, monitor=Highest()), 4),
    "history beside an observe that raises": (
        counters(
            at_most_nine_squared, small_history, monitor=Highest(), observe=SQUARES.__getitem__
        ),
        4,
    ),
    "step beside an observe that raises": (
        counters(history_stays_at_three, monitor=Highest(), observe=SQUARES.__getitem__),
        4,
    ),
    "beside one that raises": (counters(has_a_square, has_next_square, small), 4),
    "beside a monitor that raises": (counters(at_most_nine, small, monitor=HighestSquare()), 4),
}
SHARED = {
    "invariant": (pair(small_pair), 6),
    "step": (pair(pair_never_leaves), 6),
}
HOLDS = {
    "true one step further": counters(at_most_four),
    "invariant raises": counters(has_a_square),
    "action property raises": counters(squares_grow),
    "observe raises": counters(
        at_most_nine,
        at_most_nine_squared,
        observe=SQUARES.__getitem__,
        monitor=Highest(),
    ),
    "observe fails an assert": counters(small, observe=validated),
    "monitor raises": counters(at_most_nine, monitor=HighestSquare()),
}
SEARCHES = {
    "reference": lambda model: reference.explore(replace(model)),
    "reduced": lambda model: engine.explore(replace(model), Options(workers=1)),
    "unreduced": lambda model: engine.explore(replace(model), Options(workers=1, reduce=False)),
    "covering": check_covering_first,
}

WALKS = [
    lambda model, seed: Schedule(model, Random(seed), 50),
    lambda model, seed: Phases(model, seed, 50, range(seed, seed + 10)),
]


def last_name(model):
    return model.properties[-1].name


@pytest.mark.parametrize("search", SEARCHES)
@pytest.mark.parametrize("case", VIOLATED)
def test_each_search_finds_a_violation_just_beyond_a_bound(case, search):
    model, steps = VIOLATED[case]

    violation = SEARCHES[search](model).violation

    assert (violation.name, len(violation.trace)) == (last_name(model), steps)


@pytest.mark.parametrize("search", SEARCHES)
@pytest.mark.parametrize("case", HOLDS)
def test_code_that_raises_beyond_a_bound_is_no_violation(case, search):
    result = SEARCHES[search](HOLDS[case])

    assert (result.verdict, list(result.pruned)) == (Verdict.HOLDS, [LOW.name])
    assert result.covering or result.reduced or result.states == 16


@pytest.mark.usefixtures("both_evaluations")
@pytest.mark.parametrize("case", SHARED)
def test_shared_variables_are_checked_beyond_a_bound(case):
    model, steps = SHARED[case]

    for report in check(model), check(model, reference=True), simulate(model, walks=600):
        assert (report.violated, len(report.trace.steps)) == (last_name(model), steps)


def test_a_failed_assert_counts_with_shared_variables_too():
    model = pair(asserted_small_pair)

    for report in check(model), check(model, reference=True), simulate(model, walks=600):
        assert (report.violated, len(report.trace.steps)) == (last_name(model), 6)


def test_with_shared_variables_such_a_state_is_not_counted():
    model = pair(pair_has_squares, always(lambda counts: max(counts) <= 4))

    report = check(model)

    assert (report.verdict, report.counts.states) == (Verdict.HOLDS, 16)
    assert simulate(model, walks=600).verdict is Verdict.PASSED
    assert check(pair(pair_has_squares, small_pair)).violated == "small pair"
    assert check(pair(small_pair, observe=validated)).verdict is Verdict.HOLDS


def test_a_property_of_shared_variables_must_be_symmetric_beyond_a_bound_too():
    names = values(2)

    class Bag(TransitionSystem):
        def initial(self):
            yield frozenset()

        @action
        def add(self, bag):
            yield from (bag | {(name, sum(held == name for held, _ in bag))} for name in names)

    for name in names:
        model = Model(
            protocol=Bag(),
            properties=(always(lambda bag, name=name: (name, 1) not in bag),),
            bounds=(Bound("one item", lambda bag: len(bag) <= 1),),
            symmetry=(names,),
        )
        try:
            assert check(model).verdict is Verdict.VIOLATED
        except ModelError as error:
            assert "is not symmetric" in str(error)  # noqa: PT017 - either result is right


@pytest.mark.parametrize("case", VIOLATED)
def test_each_kind_of_walk_finds_it(case):
    model, _ = VIOLATED[case]
    uniform = take_walks(replace(model), Options(workers=1), walks=50, fault_one_in=2)

    assert uniform.violation.name == last_name(model)
    for kind in WALKS:
        walks = (kind(model, seed).finish() for seed in range(200))
        assert next(walk.violation.name for walk in walks if walk.violation) == last_name(model)


@pytest.mark.parametrize("case", HOLDS)
def test_no_walk_fails_because_code_raises_there(case):
    model = HOLDS[case]

    assert not take_walks(replace(model), Options(workers=1), walks=50, fault_one_in=2).violation
    for kind in WALKS:
        assert not any(kind(model, seed).finish().violation for seed in range(10))


@pytest.mark.parametrize("case", VIOLATED)
def test_the_counterexample_can_be_shown_saved_and_replayed(case, tmp_path):
    model, _ = VIOLATED[case]
    report = check(model)
    files.save(report.trace, tmp_path / "trace.json")

    assert report.trace.steps[-1].violates == [last_name(model)]
    assert report.trace.within_bounds
    assert last_name(model) in report.text(verbose=True)
    if case.endswith(("a monitor that raises", "an observe that raises")):
        with pytest.raises(ModelError, match="raised IndexError"):  # a replay lifts the bounds
            replay(model, tmp_path / "trace.json")
    else:
        assert replay(model, tmp_path / "trace.json").violated == last_name(model)


def test_a_run_within_the_bounds_may_take_the_violating_step():
    run = Run(counters(small), bounded=True)
    for _ in range(3):
        run.fire(N1, "add")

    with pytest.raises(AssertionError, match="small"):
        run.fire(N1, "add")


def test_the_graph_shows_the_violation_and_stays_finite():
    graph = state_graph(counters(small))

    assert Counter(violates for _, violates in graph.nodes(data="violates")) == {"": 16, "small": 8}


def test_a_bound_hides_no_violation_after_gst():
    before = counters(always(Subject.NODE)(lambda count: count >= 0))

    report = check(after_gst(before, small, election_timers=()))

    assert (report.violated, report.trace.steps[-1].violates) == ("small", ["small"])


class Termed(NamedTuple):
    """The state of a node."""

    term: Round


@dataclass(frozen=True)
class Campaigns(Protocol):
    """Each node starts new terms without end."""

    nodes: tuple = NODES

    def start(self, node):
        return Step(Termed(Round(0)))

    def timers(self, state):
        return ("campaign",)

    def fire(self, state, timer):
        return Step(Termed(Round(state.term + 1)))


def test_a_state_whose_rounds_are_too_far_apart_is_checked():
    @always(Subject.PAIR)
    def close(one, other):
        return one.term <= other.term + 1

    rounds = UnboundedRounds(current=lambda state: state.term, max_gap=1)
    model = Model(protocol=Campaigns(), properties=(close,), rounds=rounds)

    for report in check(model), simulate(model, walks=20, workers=1):
        assert (report.violated, len(report.trace.steps)) == ("close", 2)


@dataclass(frozen=True)
class Flood(Protocol):
    """n1 keeps sending new numbers to one node, which ignores them."""

    to: str
    nodes: tuple = NODES

    def start(self, node):
        return Step(0 if node == N1 else -1)

    def timers(self, state):
        return ("send",) if state >= 0 else ()

    def fire(self, state, timer):
        return Step(state + 1, (Send(self.to, state),))


@pytest.mark.parametrize("to", NODES)
@pytest.mark.parametrize(
    "prop",
    [
        small,
        never_leaves_three,
        always(Subject.NETWORK)(lambda _, messages: len(messages) <= 3),
        always(Subject.MESSAGE)(lambda _sender, _receiver, number: number < 3),
    ],
    ids=["node", "step", "network", "message"],
)
def test_a_state_beyond_the_capacity_is_checked(prop, to):
    network = Network(delivery=Delivery.DUPLICATING, capacity=3)
    model = Model(protocol=Flood(to), properties=(prop,), network=network)
    results = [SEARCHES[name](model) for name in ("reference", "reduced", "unreduced")]
    results.append(take_walks(replace(model), Options(workers=1), walks=20, fault_one_in=2))

    assert [len(result.violation.trace) for result in results] == [4] * 4


@pytest.mark.thorough
def test_a_resumed_search_keeps_such_a_violation(tmp_path):
    model = counters(never_four_and_two)
    for limit in range(1, 17, 3):
        directory = tmp_path / str(limit)
        first = check(model, max_states=limit, checkpoint=directory, shortest=True)

        assert (first.violated or check(model, resume=directory).violated) == "never four and two"


# --- each reduction, on random models ----------------------------------------------------------


def tally(history):
    return history and (history.count, history.last, len(history.decisions))


def phases(nodes):
    return tuple(sorted(-1 if phase is None else phase for phase in nodes))


# For each kind of property, what it makes of its arguments. No renaming changes that.
VIEWS = [
    (always(Subject.PAIR), lambda one, other: (one, other)),
    (always(Subject.ALL), lambda nodes, history: (phases(nodes), tally(history))),
    (always(Subject.NODE_AND_HISTORY), lambda node, history: (node, tally(history))),
    (step(Subject.NODE), lambda before, after: (before, after)),
    (step(Subject.HISTORY), lambda before, after: (tally(before), tally(after))),
    (always(Subject.MESSAGE), lambda sender, receiver, note: (sender, receiver, note.kind)),
    (always(Subject.NETWORK), lambda nodes, messages: (phases(nodes), len(messages))),
]


def views_of(model, declare, view):
    """Return the views within the bounds, and the others that a pruned step shows."""
    seen = set()
    recorder = declare(lambda *arguments: seen.add(view(*arguments)) or True)
    recording = replace(model, properties=(recorder,))
    visited = set(initial_states(model))
    pending = list(visited)
    within = set()
    beyond = set()

    def look(found, state, taken):
        seen.clear()
        violated_by_step(recording, state, taken)
        violated_by_state(recording, taken.target)
        found |= seen

    for state in pending:
        violated_by_state(recording, state)
    within |= seen
    for state in pending:
        for taken in successors(model, state):
            if taken.pruned_by:
                look(beyond, state, replace(taken, target=pruned_successor(model, state, taken)))
            elif taken.target is None or len(pending) > 300:
                return None
            else:
                look(within, state, taken)
                if taken.target not in visited:
                    visited.add(taken.target)
                    pending.append(taken.target)
    return within, beyond - within


def bounded_model(seed):
    """Return a random model with a tight bound. Its one property is true, and observes the nodes."""
    random = Random(seed)
    model = explored_model(seed).model
    if model.roles:
        return None
    phase = random.randrange(3)
    steps = random.randrange(3)
    bound = Bound("tight", lambda state: not (state.phase == phase and state.steps <= steps))
    network = model.network
    if not model.faults.byzantine and random.random() < 0.5:
        delivery = random.choice(list(Delivery))
        network = Network(delivery=delivery, capacity=random.choice([None, 1, 2]))
    try:
        model = replace(
            model,
            properties=(always(Subject.NODE)(lambda phase: phase >= 0),),
            observe=lambda state: state.phase,
            bounds=(bound,),
            network=network,
        )
        list(initial_states(model))
        require_meaningful(model)
    except ModelError:  # an initial state is outside the bounds, or a crash could cut start() short
        return None
    return model


def compare_with_the_oracle(seed):
    """Yield the searches that have found a violation which only a pruned step shows."""
    model = bounded_model(seed)
    if model is None:
        return
    for declare, view in VIEWS:
        try:
            checked = replace(model, properties=(declare(lambda *_: True),))
        except ModelError:  # it has no monitor, or no senders
            continue
        views = views_of(checked, declare, view)
        if views is None:
            return
        within, beyond = views
        if not beyond:
            continue
        searches = {name: SEARCHES[name] for name in ("reference", "reduced", "unreduced")}
        if is_supported(checked):
            searches["covering"] = SEARCHES["covering"]
        yield from compare_searches(model, declare, view, within, beyond, searches, Random(seed))


def compare_searches(model, declare, view, within, beyond, searches, random):
    def with_property(test):
        return replace(model, properties=(declare(lambda *arguments: test(view(*arguments))),))

    table = dict.fromkeys(within, True)
    forbidden = random.choice(sorted(beyond, key=repr))
    lengths = set()
    for name, search in searches.items():
        assert not search(with_property(lambda seen: seen in within or seen in beyond)).violation
        assert not search(with_property(table.__getitem__)).violation, "it raises beyond a bound"
        result = search(with_property(lambda seen: seen != forbidden))
        assert result.violation, name
        assert result.violation.trace.steps[-1].violates_beyond
        if not result.covering:
            lengths.add(len(result.violation.trace))
        if name != "covering" or result.covering:
            yield name
        if result.symmetry > 1:
            yield "symmetry"
    assert len(lengths) == 1, "each counterexample is a shortest one"
    for test, is_violated in (table.__getitem__, False), (table.__contains__, True):
        walks = take_walks(with_property(test), Options(workers=1), walks=300, fault_one_in=1)
        assert is_violated or not walks.violation
        if walks.violation:
            yield "uniform walks"


@seeds_by_tier(thorough=6, slow=150)
def test_each_reduction_shows_exactly_the_states_beyond_the_bounds(seeds):
    found = Counter(name for seed in seeds for name in compare_with_the_oracle(seed))

    assert found.keys() == {*SEARCHES, "symmetry", "uniform walks"}
