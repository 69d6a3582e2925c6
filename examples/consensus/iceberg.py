"""Commits to an Apache Iceberg table, and the data that a timeout once lost.

    paxiom check examples/consensus/iceberg.py --on-timeout delete    # issue 2317
    paxiom check examples/consensus/iceberg.py --on-timeout look      # before pull request 3717
    paxiom check examples/consensus/iceberg.py                        # the fix

Each writer is a sequential client. It stores a data file, reads the table's version, and asks the
catalog to add the file. The catalog refuses if the version has changed. The writer then tries
again, or gives up and deletes its file. A writer that gets no answer cannot know whether it has
committed, so it must keep its file.

Manifests, deletions of rows and the removal of orphaned files are left out.
"""

from collections.abc import Iterator
from dataclasses import dataclass, replace
from typing import Annotated, Literal

from frozendict import frozendict

from paxiom import Model, TransitionSystem, Vary, action, always, reachable, suite

OnTimeout = Literal["delete", "look", "keep"]


@dataclass(frozen=True)
class Writer:
    """The program counter of a writer, and its local variable."""

    pc: Literal["write", "read", "commit", "wait", "clean up", "done"] = "write"
    version: int = 0  # of the table, when the writer read it


@dataclass(frozen=True)
class State:
    """The writers and the shared storage. A file has the name of its writer."""

    writers: frozendict[str, Writer]
    files: frozenset[str] = frozenset()  # in the object store
    table: tuple[str, ...] = ()  # the committed files; their number is the version
    requests: frozenset[tuple[str, int]] = frozenset()  # each file and version, not yet handled

    def with_writer(self, name: str, writer: Writer) -> State:
        """Return the state after a writer has moved on."""
        return replace(self, writers=self.writers | {name: writer})


@dataclass(frozen=True)
class Iceberg(TransitionSystem[State]):
    """Writers that each append one file to the table."""

    writers: tuple[str, ...]
    on_timeout: OnTimeout

    def initial(self) -> Iterator[State]:
        """The table is empty."""
        yield State(frozendict.fromkeys(self.writers, Writer()))

    @action(name=lambda self: self.writers)
    def write(self, state: State, name: str) -> Iterator[State]:
        """Store a data file, which no reader sees yet."""
        if state.writers[name].pc == "write":
            yield replace(state.with_writer(name, Writer("read")), files=state.files | {name})

    @action(name=lambda self: self.writers)
    def read(self, state: State, name: str) -> Iterator[State]:
        """Read the version of the table."""
        if state.writers[name].pc == "read":
            yield state.with_writer(name, Writer("commit", len(state.table)))

    @action(name=lambda self: self.writers)
    def commit(self, state: State, name: str) -> Iterator[State]:
        """Send a request to the catalog."""
        writer = state.writers[name]
        if writer.pc == "commit":
            requests = state.requests | {(name, writer.version)}
            yield replace(state.with_writer(name, Writer("wait")), requests=requests)

    @action
    def swap(self, state: State) -> Iterator[State]:
        """The catalog handles a request atomically, even if its writer has stopped waiting."""
        for name, version in state.requests:
            is_current = version == len(state.table)
            table = (*state.table, name) if is_current else state.table
            handled = replace(state, table=table, requests=state.requests - {(name, version)})
            yield handled  # the answer is lost
            is_waiting = state.writers[name].pc == "wait"
            if is_waiting and is_current:
                yield handled.with_writer(name, Writer("done"))
            elif is_waiting:
                yield handled.with_writer(name, Writer("read"))
                yield handled.with_writer(name, Writer("clean up"))

    @action(name=lambda self: self.writers)
    def time_out(self, state: State, name: str) -> Iterator[State]:
        """Stop waiting, and decide whether the commit has failed."""
        if state.writers[name].pc == "wait":
            match self.on_timeout:
                case "delete":
                    has_failed = True
                case "look":  # but the request may still be on its way
                    has_failed = name not in state.table
                case "keep":
                    has_failed = False
            yield state.with_writer(name, Writer("clean up" if has_failed else "done"))

    @action(name=lambda self: self.writers)
    def clean_up(self, state: State, name: str) -> Iterator[State]:
        """Delete the file of a failed commit."""
        if state.writers[name].pc == "clean up":
            yield replace(state.with_writer(name, Writer("done")), files=state.files - {name})


@always
def table_is_readable(state: State) -> bool:
    """Every committed file is in the object store."""
    return state.files.issuperset(state.table)


@always
def committed_once(state: State) -> bool:
    """No retry adds a file for a second time."""
    return len(set(state.table)) == len(state.table)


@reachable
def all_commit(state: State) -> bool:
    """The table has the file of every writer."""
    return set(state.table) == set(state.writers)


@suite("--writers 2", "--writers 3")
def model(*, writers: Annotated[int, Vary(1, 2, 3)] = 2, on_timeout: OnTimeout = "keep") -> Model:
    """Check concurrent appends; by default with the fix."""
    names = tuple(f"w{number + 1}" for number in range(writers))
    return Model(
        protocol=Iceberg(names, on_timeout),
        properties=(table_is_readable, committed_once, all_commit),
    )
