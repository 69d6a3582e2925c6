"""Look for deadlocks and fair cycles during a search; see docs/liveness/fairness.md.

A *part* of the state graph consists of the states that the search has expanded so far.
"""

import gc
from collections.abc import Iterator

import numpy as np

from paxiom.model_check.explore.engine.kernel import scc
from paxiom.model_check.explore.engine.kernel.states import SHARDS
from paxiom.model_check.explore.engine.limits import Watchdog
from paxiom.model_check.explore.engine.liveness import violation_in_part
from paxiom.model_check.explore.engine.search import Search, ViolationSite
from paxiom.model_check.explore.engine.state_graph import allocate_successors, graph_size
from paxiom.model_check.explore.engine.tracing import global_state_of
from paxiom.model_check.explore.liveness.parts import PartSchedule, graph_properties
from paxiom.model_check.explore.result import Violation
from paxiom.model_check.semantics.evaluation import satisfied


class PartChecker:
    """Adds deadlocks to the violations of a search, and keeps any other in ``violation``."""

    def __init__(self, watchdog: Watchdog) -> None:
        self.watchdog = watchdog
        self.schedule = PartSchedule()
        self.violation: Violation | None = None
        self._examined = [0] * SHARDS  # per shard: how many states were examined for deadlocks

    def restart(self) -> None:
        """Forget all states, as the search does when it restarts."""
        self.schedule = PartSchedule()
        self.violation = None
        self._examined = [0] * SHARDS

    def after_level(self) -> None:
        """Run the checks that are due. After resuming, the schedule has levels to catch up on."""
        search = self.watchdog.search
        must_check_graph = False
        for depth in range(self.schedule.levels, search.depth + 2):
            size = sum(len(shard.level(depth)) for shard in search.store.shards)
            # Only the newest level decides: any earlier check was due before the checkpoint.
            must_check_graph = self.schedule.add_level(size)
        self.find_deadlocks()
        if must_check_graph and search.tables.reduction.misspeculated:
            search.restart_threshold = 0  # the check comes after the restart
        elif must_check_graph:
            self.check_graph()

    def check_graph(self) -> None:
        """Check the expanded part of the state graph, if it fits in memory."""
        watchdog = self.watchdog
        search = watchdog.search
        is_needed = bool(graph_properties(search.model)) and not search.violations
        if is_needed and not watchdog.lack_of_room(graph_size(search.store)):
            with watchdog.with_grace():
                self.violation = violation_in_part(search, watchdog.check)
            gc.collect(1)  # the graph is large, and refers to itself

    def find_deadlocks(self) -> None:
        """Record the shallowest deadlocks among the states expanded since the last call."""
        search = self.watchdog.search
        model = search.model
        store = search.store
        if not model.terminal_properties:
            return
        begins = self._examined
        self._examined = search.expanded
        sites = [
            ViolationSite(model.properties.index(prop), state)
            for state in _terminal_states(search, begins, self._examined)
            for prop in model.terminal_properties
            if not satisfied(model, global_state_of(search.tables, store.ids(state)), prop)
        ]
        depth = min((store.depth_of(site.state) for site in sites), default=0)
        search.violations += [site for site in sites if store.depth_of(site.state) == depth]


def _terminal_states(search: Search, begins: list[int], ends: list[int]) -> Iterator[int]:
    """Yield, from a range of each shard, the first terminal state with each observation."""
    tables = search.tables
    store = search.store
    arrays = search.tables.arrays
    # There are two kinds of step here: kind 1 makes progress.
    kinds = [int(action in tables.encoder.progress) for action in range(len(tables.objects.kinds))]
    steps = allocate_successors(arrays, store, kinds)
    wanted = np.array([0, 1], np.uint8)
    slots = range(tables.history_slot + 1)
    for number, (shard, begin, end) in enumerate(zip(store.shards, begins, ends, strict=True)):
        # The hash table is empty, because it does not matter where a step leads.
        visited = scc.Visited(shard.words, np.zeros(1, np.uint32), np.zeros(0, np.uint64))
        moves = np.zeros(end - begin, np.uint8)
        arguments = arrays, store.slots, store.layout, store.width, visited, steps
        scc.mark_enabled(*arguments, wanted, begin, moves)
        terminal = begin + np.flatnonzero(moves == 0)
        if len(terminal):
            indices = store.components(shard.words.reshape(-1, store.width)[terminal], slots)
            observed = tables.objects.observation_of[arrays.local[indices * store.slots + slots]]
            _, firsts = np.unique(observed, axis=0, return_index=True)
            yield from (terminal[firsts] * SHARDS + number).tolist()
