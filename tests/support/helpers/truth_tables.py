"""Comparing a property with its sentence, on all combinations of the fields that it reads.

A table of examples varies one thing at a time, so it misses a mistake that needs a node to be
unusual in two respects at once. Most properties read so few fields that a test can try them all.
"""

from collections.abc import Callable, Iterable, Sequence
from itertools import combinations, product
from typing import Any

from paxiom import Property
from paxiom.spec.property import Observations

BOOLEANS = (False, True)
NAMES = "abcde"  # of the nodes, in order


def assert_means(prop: Property, sentence: Callable[..., bool], *domains: Iterable[Any]) -> None:
    """Assert that a property agrees with ``sentence``, and is neither always true nor always false.

    There is one domain for each argument of the property, and all combinations are tried.
    """
    answers = set()
    for arguments in product(*domains):
        answer = prop(*arguments)
        assert answer == sentence(*arguments), f"{prop.name} is {answer} for {arguments}"
        answers.add(answer)
    assert answers == {False, True}, f"{prop.name} is always {answers}"


def instances[Item](kind: Callable[..., Item], **fields: Iterable[Any]) -> list[Item]:
    """Call ``kind`` with each combination of values of the fields."""
    return [kind(**dict(zip(fields, row, strict=True))) for row in product(*fields.values())]


def subsets[Item](items: Iterable[Item], most: int | None = None) -> list[frozenset[Item]]:
    """List the sets of these items, or only those with at most ``most`` members."""
    pool = list(items)
    sizes = range((len(pool) if most is None else most) + 1)
    return [frozenset(chosen) for size in sizes for chosen in combinations(pool, size)]


def sequences[Item](items: Sequence[Item], most: int) -> list[tuple[Item, ...]]:
    """List the sequences of at most ``most`` of these items, with repetitions."""
    return [chosen for length in range(most + 1) for chosen in product(items, repeat=length)]


def clusters(
    nodes: Iterable[object], size: int, broken: Iterable[Iterable[str]] = ()
) -> list[Observations]:
    """List the clusters in which each node is down or is one of ``nodes``.

    ``broken`` lists the links that do not work, such as "ab".
    """
    attributes = {
        "_positions": {name: position for position, name in enumerate(NAMES[:size])},
        "_partitioned": [tuple(link) for link in broken],
    }
    named = type("Nodes", (Observations,), attributes)
    return [named(chosen) for chosen in product([None, *nodes], repeat=size)]


def running(cluster: Observations) -> dict[str, Any]:
    """Return the nodes that are not down, by name."""
    return {name: node for name, node in zip(NAMES, cluster, strict=False) if node is not None}


def is_prefix(start: Sequence[object], whole: Sequence[object]) -> bool:
    """Whether ``whole`` begins with all of ``start``."""
    if len(start) > len(whole):
        return False
    return all(item == whole[position] for position, item in enumerate(start))


def entry[Item](log: Sequence[Item], index: int) -> Item | None:
    """Return the entry at an index, which counts from 1, or None if the log is too short."""
    return log[index - 1] if index <= len(log) else None
