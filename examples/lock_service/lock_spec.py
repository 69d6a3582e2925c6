"""The guarded lock in logic: paxiom prove examples/lock_service/lock_spec.py.

The proof covers any number of clients. The spec leaves out the attempts that fail.
"""

from paxiom.logic import (
    Action,
    Formula,
    Relation,
    Sort,
    Spec,
    action,
    implies,
    invariant,
    safety,
    when,
)


class Client(Sort):
    """A process that wants the lock."""


class Mutex(Spec):
    """The two directories, and what each client believes about them."""

    fresh: Relation[()]
    stale: Relation[()]
    has_guard: Relation[()]
    holds: Relation[Client]
    guards: Relation[Client]
    saw_stale: Relation[Client]

    @action
    def acquire(self, c: Client) -> Action:
        """Create the lock."""
        return when(~self.fresh(), ~self.stale()).then(self.holds.add(c), self.fresh.add())

    @action
    def release(self, c: Client) -> Action:
        """Remove the client's own lock."""
        return when(self.holds(c)).then(self.holds.remove(c), self.fresh.remove())

    @action
    def die(self, c: Client) -> Action:
        """Leave the lock behind."""
        return when(self.holds(c)).then(self.holds.remove(c), self.fresh.remove(), self.stale.add())

    @action
    def guard(self, c: Client) -> Action:
        """Create the guard."""
        return when(~self.has_guard()).then(self.guards.add(c), self.has_guard.add())

    @action
    def inspect(self, c: Client) -> Action:
        """Find the lock stale."""
        return when(self.guards(c), self.stale()).then(self.saw_stale.add(c))

    @action
    def remove(self, c: Client) -> Action:
        """Remove whichever lock is there now."""
        return when(self.saw_stale(c)).then(
            self.saw_stale.remove(c), self.fresh.remove(), self.stale.remove()
        )

    @action
    def unguard(self, c: Client) -> Action:
        """Remove the guard."""
        return when(self.guards(c), ~self.saw_stale(c)).then(
            self.guards.remove(c), self.has_guard.remove()
        )

    @safety
    def one_holder(self, c: Client, d: Client) -> Formula:
        """At most one client holds the lock."""
        return implies(self.holds(c) & self.holds(d), c == d)

    @invariant
    def held_lock_is_fresh(self, c: Client) -> Formula:
        """Nobody can acquire a lock that is held, or find it stale."""
        return implies(self.holds(c), self.fresh() & ~self.stale())

    @invariant
    def one_reclaimer(self, c: Client, d: Client) -> Formula:
        """The guard is itself a lock."""
        return implies(self.guards(c) & self.guards(d), (c == d) & self.has_guard())

    @invariant
    def lock_stays_stale(self, c: Client) -> Formula:
        """What a client saw under the guard is still true when it removes the lock."""
        return implies(self.saw_stale(c), self.guards(c) & self.stale())
