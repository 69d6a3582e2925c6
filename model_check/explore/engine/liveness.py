"""Properties of whole runs, asked of all states that a search has visited."""

from collections.abc import Callable
from dataclasses import replace
from functools import cache, cached_property

import numpy as np

from paxiom.model_check.explore.engine import state_graph
from paxiom.model_check.explore.engine.invariants import Trie
from paxiom.model_check.explore.engine.kernel import maps, scc
from paxiom.model_check.explore.engine.memory import zeros
from paxiom.model_check.explore.engine.search import Search
from paxiom.model_check.explore.engine.state_graph import (
    EXEMPT,
    GOAL,
    OUTSIDE,
    START,
    Known,
    Space,
    StoppedError,
)
from paxiom.model_check.explore.engine.tracing import global_state_of
from paxiom.model_check.explore.liveness.check import (
    Labels,
    concluded,
    corruptions,
    groups_of,
    kind_of,
    labels_of,
    steps_from,
    trace_of,
    worst,
)
from paxiom.model_check.explore.liveness.graph import Behaviour, GraphResult
from paxiom.model_check.explore.result import LivenessResult, Verdict, Violation
from paxiom.model_check.explore.unbounded_rounds import States
from paxiom.model_check.semantics.global_state import GlobalState, initial_state, observation
from paxiom.model_check.semantics.trace import Trace
from paxiom.spec.property import Kind, Property


def check_liveness(
    search: Search, interrupted: Callable[[], str | None]
) -> tuple[LivenessResult, Violation | None]:
    """Judge the properties of whole runs, given all states within the bounds.

    If ``interrupted`` returns a reason to stop, ``search`` keeps it, and all but the violations
    found by then is INCOMPLETE.
    """
    unknown = GraphResult(Verdict.INCOMPLETE, 0)
    answers = dict.fromkeys(search.model.temporal_properties, unknown)
    judge, lasting = _Judge(search, interrupted), True
    try:
        for prop in answers:
            answers[prop] = judge.answer(prop)
        lasting = not judge.count_cut or judge.space.has_fair_runs()
    except StoppedError as error:
        search.stopped = str(error)
    except (MemoryError, OSError):  # the second, if it was for huge pages
        search.stopped = "out of memory"
    if search.stopped:
        for prop, answer in answers.items():
            answers[prop] = answer if answer.verdict is Verdict.VIOLATED else unknown
    return concluded(answers.items(), judge.trace, lasting=lasting)


class _Judge:
    def __init__(self, search: Search, interrupted: Callable[[], str | None]) -> None:
        tables = search.tables
        self.search, self.model, self.tables = search, search.model, tables
        self.interrupted = interrupted
        self.count_cut = int(search.pruned.sum())  # steps that bounds cut off
        self.states = States(self.model)
        self.states.begin(initial_state(self.model))
        self.beyond: list[GlobalState] = []  # states beyond the bounds, numbered from OUTSIDE on
        self.shown = tables.objects.observation_of[tables.c.local]  # of each component
        self.cuts = cache(self._cuts)

    @cached_property
    def space(self) -> Space:
        """All states and their steps."""
        tables, search = self.tables, self.search
        fairness = {
            tables.objects.kinds[action]: how for action, how in tables.encoder.fairness.items()
        }
        transitions = search.transitions + self.count_cut
        kinds = tables.objects.kinds
        return Space(tables.c, search.store, kinds, fairness, transitions, self.interrupted)

    @cached_property
    def behaviours(self) -> Space:
        """The steps that follow the choice of the Byzantine nodes."""
        return self.space.without(corruptions(self.model))

    @cached_property
    def progress(self) -> Space:
        """The steps that make progress."""
        kinds = self.tables.objects.kinds
        return self.space.without({*kinds} - {kinds[each] for each in self.tables.encoder.progress})

    @cached_property
    def terminal(self) -> state_graph.Flags:
        """The states in which no step makes progress."""
        return ~self.space.enabled(
            {self.tables.objects.kinds[each] for each in self.tables.encoder.progress}
        )

    def _cuts(self, space: Space) -> scc.Cuts:
        """List the steps that bounds cut off."""
        tables, c = self.tables, space.c
        if not self.count_cut:
            return scc.Cuts(np.zeros(0, np.uint32), np.zeros(0, np.uint32))
        after = np.zeros(4 << len(tables.encoder.targets).bit_length(), np.uint64)
        for key, local in tables.encoder.targets.items():
            maps.put(after, np.uint64(key), np.uint64(local))
        size = int(c.sizes[maps.SIZE_TRANSITIONS]) + 2
        cuts = scc.Cuts(zeros(c.local.shape[0], np.uint32), zeros(size, np.uint32))
        scc.list_cuts(c, int(self.model.network.capacity is not None), after, cuts)
        return cuts

    def answer(self, prop: Property) -> GraphResult:
        """Ask about each group of nodes that ``prop`` is about; return the worst answer."""
        groups = groups_of(self.model, prop)
        return worst([self._answer(prop, group) for group in groups])

    def _answer(self, prop: Property, group: tuple[int, ...]) -> GraphResult:
        known = self._known(prop, group, self.space)
        match prop.kind:
            case Kind.EVENTUALLY:
                initial, setup = (self.space.initial,), corruptions(self.model)
                known[[*replace(self.space.graph, initial=initial, setup=setup).starts]] |= START
                answer = state_graph.leads_to(self.behaviours, known)
            case Kind.ALWAYS_EVENTUALLY | Kind.LEADS_TO:
                answer = state_graph.leads_to(self.behaviours, known)
            case Kind.EVENTUALLY_ALWAYS:
                answer = state_graph.eventually_always(self.space, known)
            case Kind.STAYS_REACHABLE:
                known &= state_graph.STARTS_BEYOND  # any step may leave the bounds
                known |= self._known(prop, group, self.progress)
                answer = state_graph.stays_reachable(self.progress, known)
            case _:
                answer = state_graph.at_terminal_states(self.space, known, self.terminal)
        if answer.run is not None and answer.run.end == OUTSIDE:
            return replace(answer, run=self._leaving(answer.run, prop, group))
        return answer

    def _known(self, prop: Property, group: tuple[int, ...], space: Space) -> Known:
        """Evaluate a property once for each observation of a group; return what states satisfy."""
        tables, store = self.tables, self.search.store
        places = [*group, *([tables.history_slot] if prop.subject.reads_history else [])]
        trie = Trie()
        root = trie.new_root()
        known, asked = np.zeros(space.count, np.uint8), np.empty(len(places), np.uint32)
        at = 0
        while at < space.count:
            end = min(at + state_graph.AT_ONCE, space.count)
            at = scc.judge_states(
                space.c,
                store.slots,
                store.layout,
                store.width,
                space.visited.words,
                at,
                end,
                scc.Question(
                    np.array(places, np.uint64), self.shown, trie.pairs, trie.answers, asked
                ),
                self.cuts(space),
                tables.objects.observation_of,
                known,
                np.empty(store.slots, np.uint32),
            )
            if at < end:
                seen = [tables.objects.observations[each] for each in asked.tolist()]
                about = tuple(seen[: len(group)]), seen[-1] if len(seen) > len(group) else None
                labels = labels_of(prop, *about)
                answer = GOAL * labels.goal | START * labels.start | EXEMPT * labels.down
                trie.put([[root, *asked.tolist()]], [answer])
            elif reason := space.interrupted():
                raise StoppedError(reason)
        return known

    # Runs.

    def global_state(self, state: int) -> GlobalState:
        """Return a state by its number."""
        if state > OUTSIDE:
            return self.beyond[state - OUTSIDE - 1]
        return global_state_of(self.tables, self.search.store.ids(self.space.number(state)))

    def _leaving(self, run: Behaviour, prop: Property, group: tuple[int, ...]) -> Behaviour:
        """Choose the last step of a run that leaves the bounds while something is owed."""

        def labels(global_state: GlobalState) -> Labels:
            seen = tuple(observation(self.model, global_state.locals[at]) for at in group)
            return labels_of(prop, seen, global_state.history)

        state = run.stem[-1][0]
        steps = [
            (step, after)
            for step, after in steps_from(self.states, self.global_state(state))
            if step.pruned_by and (prop.kind is Kind.EVENTUALLY_ALWAYS or not labels(after).goal)
        ]
        step, after = next((each for each in steps if labels(each[1]).start), steps[0])
        self.beyond.append(after)
        last = state, kind_of(self.model, step)
        return replace(run, stem=(*run.stem[:-1], last), end=OUTSIDE + len(self.beyond))

    def trace(self, run: Behaviour) -> Trace:
        """Take the steps of a run through the real handlers."""
        return trace_of(self.states, self.global_state, run)
