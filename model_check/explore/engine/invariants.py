"""State properties, evaluated once per distinct observation."""

from collections import defaultdict
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field

import numpy as np
from numpy.typing import NDArray

from paxiom.model_check.explore.engine.compiling import direct
from paxiom.model_check.explore.engine.kernel import maps
from paxiom.model_check.explore.engine.kernel import states as packed
from paxiom.model_check.explore.engine.store import Store
from paxiom.model_check.explore.engine.tables.steps import Tables
from paxiom.spec.property import DOWN, Down, Kind, Subject

FINE = 1 << 12  # whole observations that are remembered


class Trie:
    """Native answers about observations: a map from (node, next observation) to node."""

    def __init__(self) -> None:
        self.pairs = np.zeros(1 << 10, np.uint64)
        self.answers = np.zeros(1 << 10, np.uint8)  # of each node
        self._nodes = 0

    def new_root(self) -> int:
        """Return a node without answers."""
        self._nodes += 1
        return self._nodes - 1

    def put(self, paths: Sequence[Sequence[int]], answers: Sequence[int]) -> None:
        """Store answers about observations, which follow the number of a root in each path."""
        while 4 * (self._nodes + len(paths) * len(paths[0])) > self.answers.shape[0]:
            pairs = np.zeros(2 * self.pairs.shape[0], np.uint64)
            maps.copy_map(self.pairs, pairs)
            self.pairs = pairs
            self.answers = np.concatenate([self.answers, np.zeros_like(self.answers)])
        rows, given = np.array(paths, np.int64), np.array(answers, np.int64)
        self._nodes = packed.enter_answers(self.pairs, self.answers, self._nodes, rows, given)


@dataclass(eq=False)
class PropertyGroup:
    """The properties of one subject, and what is known about them.

    They are evaluated together, for each group of slots that the subject defines. The observations
    of a group are a path in a trie that starts at ``root``: a map from (node, next observation) to
    node. A flag on each leaf says whether a property fails there.
    """

    subject: Subject
    ranks: list[int]  # of the properties
    groups: list[tuple[int, ...]]
    root: int
    verdicts: dict[tuple[int, ...], list[int]] = field(default_factory=dict)


class InvariantChecker:
    """Verdicts on groups of observations, and the reachable properties seen so far."""

    def __init__(self, tables: Tables) -> None:
        self.tables, self.model = tables, tables.model
        self.examples = {
            prop.name: False for prop in self.model.properties if prop.kind is Kind.REACHABLE
        }
        ranks = defaultdict[Subject, list[int]](list)
        for rank, prop in enumerate(self.model.properties):
            if prop.kind in (Kind.ALWAYS, Kind.REACHABLE):
                ranks[prop.subject].append(rank)
        self._known, self._dockets = Trie(), list[PropertyGroup]()
        for subject, of in ranks.items():
            history = (tables.history_slot,) * subject.reads_history
            groups = [group + history for group in subject.groups(len(self.model.nodes))]
            self._dockets.append(PropertyGroup(subject, of, groups, self._known.new_root()))
        self._groups = self._native_groups(tables.slots)
        self._look_up = direct(packed.judge)

    def check(
        self, store: Store, noticed: Iterable[tuple[int, NDArray[np.int64]]]
    ) -> list[tuple[int, int]]:
        """Return (rank of property, state) for the violations in some states of each shard."""
        found = [(shard, places) for shard, places in noticed if len(places) and self._dockets]
        observed = np.empty((0, store.slots), np.uint32)
        while found:
            doubtful = [self._doubtful(store, *each) for each in found]
            found = [
                (shard, places)
                for (shard, _), (places, _) in zip(found, doubtful, strict=True)
                if len(places)
            ]
            observed = np.concatenate([seen for _, seen in doubtful])
            new = [self._answer(docket, observed) for docket in self._dockets]
            if not any(new):
                break
        states = (place * packed.SHARDS + shard for shard, at in found for place in at.tolist())
        return [
            (rank, state)
            for state, seen in zip(states, observed, strict=True)
            for rank in self._violated(seen)
        ]

    def _native_groups(self, longest: int) -> NDArray[np.int64]:
        rows = [
            [docket.root, *group, *[-1] * (longest - len(group))]
            for docket in self._dockets
            for group in docket.groups
        ]
        return np.array(rows, np.int64).reshape(-1, 1 + longest)

    def _doubtful(
        self, store: Store, shard: int, noticed: NDArray[np.int64]
    ) -> tuple[NDArray[np.int64], NDArray[np.uint32]]:
        """Return the states of a shard that violate a property or show something new, and what."""
        states, radix = np.empty_like(noticed), len(self.tables.objects.observations)
        observed = np.empty((len(noticed) + 1, store.slots), np.uint32)
        count = self._look_up(
            self.tables.c,
            store.slots,
            store.layout,
            store.width,
            store.shards[shard].words,
            noticed,
            self.tables.objects.observation_of,
            self._groups,
            self._known.pairs,
            self._known.answers,
            states,
            observed,
            np.empty(store.slots, np.uint32),
            radix if radix**store.slots < 1 << 64 else 0,
            np.zeros(FINE, np.uint64),
        )
        return states[:count], observed[:count]

    def _answer(self, docket: PropertyGroup, observed: NDArray[np.uint32]) -> bool:
        """Evaluate the properties of a subject for what is new; return whether anything was."""
        verdicts = docket.verdicts
        keys = dict.fromkeys(
            tuple(key) for group in docket.groups for key in observed[:, group].tolist()
        )
        new = [key for key in keys if key not in verdicts]
        if not new:
            return False
        verdicts.update((key, self._judged(docket, key)) for key in new)
        self._known.put([(docket.root, *key) for key in new], [bool(verdicts[key]) for key in new])
        return True

    def _violated(self, observed: NDArray[np.uint32]) -> list[int]:
        """Return the ranks of the properties that a state violates, given what its slots show."""
        violated = set[int]()
        for docket in self._dockets:
            for group in docket.groups:
                violated.update(docket.verdicts[tuple(observed[[*group]])])
        return sorted(violated)

    def _judged(self, docket: PropertyGroup, key: tuple[int, ...]) -> list[int]:
        """Return the ranks of the properties that some observations violate."""
        observations, subject = self.tables.objects.observations, docket.subject
        seen = tuple(
            DOWN if observations[number] is DOWN else number
            for number in key[: len(key) - subject.reads_history]
        )
        return [rank for rank in docket.ranks if self._fails(rank, seen, key[-1])]

    def _fails(self, rank: int, seen: tuple[int | Down, ...], history: int) -> bool:
        prop = self.model.properties[rank]
        if prop.kind is Kind.REACHABLE and self.examples[prop.name]:
            return False
        results = [
            self.tables.evaluations.evaluate(rank, arguments)
            for arguments in prop.subject.arguments(seen, history)
        ]
        if prop.kind is Kind.REACHABLE:
            self.examples[prop.name] = any(results)
            return False
        return not all(results)
