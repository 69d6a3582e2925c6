"""The visited states, in a temporary SQLite database that moves to disk when it grows large."""

import sqlite3
from collections.abc import Iterable

NO_PARENT = -1

Record = tuple[bytes, int]  # the code of a state, and the number of its predecessor


class Visited:
    """Distinct codes, numbered from 0 in the order in which they were added.

    Every method raises ``sqlite3.Error`` if the disk is full, after which the set is unusable.
    """

    def __init__(self, cache_bytes: int) -> None:
        self.count = 0
        self._cache_bytes = cache_bytes
        self._database = sqlite3.connect("")  # its file has no name, so nothing is left behind
        self._database.executescript(
            f"""
            PRAGMA journal_mode = OFF;
            PRAGMA cache_size = -{cache_bytes // 1024};
            CREATE TABLE states (code BLOB UNIQUE, parent INTEGER);
            """
        )

    def close(self) -> None:
        """Free the memory and the disk."""
        self._database.close()

    def add(self, records: Iterable[Record]) -> None:
        """Add the states that are new."""
        statement = "INSERT OR IGNORE INTO states VALUES (?, ?)"
        self.count += self._database.executemany(statement, records).rowcount

    def records(self, start: int, stop: int) -> list[Record]:
        """Return the states with the numbers in ``range(start, stop)``."""
        query = "SELECT code, parent FROM states WHERE rowid > ? AND rowid <= ? ORDER BY rowid"
        return self._database.execute(query, (start, stop)).fetchall()

    def record(self, number: int) -> Record:
        """Return the state with a number."""
        (record,) = self.records(number, number + 1)
        return record

    def codes(self, start: int, stop: int) -> list[bytes]:
        """Return the codes with the numbers in ``range(start, stop)``."""
        return [code for code, _ in self.records(start, stop)]

    def path_to(self, number: int) -> list[bytes]:
        """Return the codes on a shortest path from an initial state to a state."""
        path = []
        while number != NO_PARENT:
            code, number = self.record(number)
            path.append(code)
        return path[::-1]

    def sizes(self) -> tuple[int, int]:
        """Return the bytes in memory, and the bytes that are only on disk."""
        (pages,) = self._database.execute("PRAGMA page_count").fetchone()
        (page_bytes,) = self._database.execute("PRAGMA page_size").fetchone()
        in_memory = min(pages * page_bytes, self._cache_bytes)
        return in_memory, pages * page_bytes - in_memory
