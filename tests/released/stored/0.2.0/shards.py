"""A sharded service whose keys are integers and bytes."""

from paxiom import Map


class Shards:
    initial = Map()

    def key(self, operation: int | bytes) -> int | bytes:
        return operation

    def apply(self, counts: Map[int | bytes, int], key: int | bytes) -> tuple[Map, int]:
        count = counts.get(key, 0) + 1
        return counts.insert(key, count), count
