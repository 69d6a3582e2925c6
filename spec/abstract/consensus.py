"""Consensus and replicated logs: the specs that the other specs refine.

There are no nodes and no messages, only values.

Source: Lamport, the TLA+ module Consensus (github.com/tlaplus/Examples, specifications/Paxos).
Validity is the first safety requirement of his "Paxos Made Simple" (2001), section 2.1.
"""

from paxiom.spec.logic.formulas import Formula, Relation, Sort, forall, implies
from paxiom.spec.logic.system import Action, Spec, action, reachable, safety, when


class Value(Sort):
    """A value that may be chosen; in a log, a command."""


class Index(Sort):
    """A position in a log; the order is irrelevant here."""


class Consensus(Spec):
    """At most one value is chosen, and it was proposed."""

    proposed: Relation[Value]
    chosen: Relation[Value]

    @action
    def propose(self, v: Value) -> Action:
        """Propose any value."""
        return when().then(self.proposed.add(v))

    @action
    def choose(self, v: Value) -> Action:
        """Choose a proposed value, if no value has been chosen yet."""
        return when(self.proposed(v), forall(Value, lambda w: ~self.chosen(w))).then(
            self.chosen.add(v)
        )

    @safety
    def validity(self, v: Value) -> Formula:
        """Only a proposed value is chosen."""
        return implies(self.chosen(v), self.proposed(v))

    @safety
    def agreement(self, v: Value, w: Value) -> Formula:
        """At most one value is chosen."""
        return implies(self.chosen(v) & self.chosen(w), v == w)

    @reachable("propose", "choose")
    def a_choice(self, v: Value) -> Formula:
        return self.chosen(v)


class ReplicatedLog(Spec):
    """Consensus at each index, in any order and possibly with gaps."""

    chosen: Relation[Index, Value]

    @action
    def choose(self, i: Index, v: Value) -> Action:
        """Choose a command for an index, if none has been chosen there yet."""
        return when(forall(Value, lambda w: ~self.chosen(i, w))).then(self.chosen.add(i, v))

    @safety
    def agreement(self, i: Index, v: Value, w: Value) -> Formula:
        """At most one command is chosen at each index."""
        return implies(self.chosen(i, v) & self.chosen(i, w), v == w)

    @reachable("choose", "choose")
    def a_log_of_two(self, i: Index, j: Index, v: Value, w: Value) -> Formula:
        return (i != j) & (v != w) & self.chosen(i, v) & self.chosen(j, w)
