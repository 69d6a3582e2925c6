"""A user's model file, with liveness violations.

Nodes that yield to each other do so forever. A node that counts exceeds the bounds. A node that
sends its request only once waits forever if the response is lost.
"""

FOR_EVER = '''
from dataclasses import dataclass
from paxiom import Bound, Fairness, Model, Network, Protocol, Send, Step, Subject
from paxiom import always_eventually, node_ids

A, B = NODES = node_ids(2)

class Polite(Protocol):
    """Two nodes that each let the other go first."""

    nodes = NODES

    def start(self, node):
        return Step("waiting", (Send(B, "after you"),) if node == A else ())

    def receive(self, state, source, message):
        return Step(state, (Send(source, "after you"),))

class Counting(Protocol):
    """A node that counts, without an end."""

    nodes = (A,)

    def start(self, node):
        return Step(0)

    def receive(self, state, source, message):
        return None

    def timers(self, state):
        return ("tick",)

    def fire(self, state, timer):
        return Step(state + 1)

@dataclass(frozen=True)
class Asking(Protocol):
    """A node that asks another; if it is ``patient``, only once."""

    nodes: tuple = NODES
    patient: bool = True

    def start(self, node):
        return Step("asking", (Send(B, "may I?"),)) if node == A else Step("waiting")

    def receive(self, state, source, message):
        if message == "may I?":
            return Step(state, (Send(A, "yes"),))
        return Step("gone") if state == "asking" else None

    def timers(self, state):
        return () if self.patient or state != "asking" else ("again",)

    def fire(self, state, timer):
        return Step(state, (Send(B, "may I?"),))

@dataclass(frozen=True)
class Moody(Protocol):
    """The first is angry after every other message; unless it is ``patient``, it may then go."""

    nodes: tuple = NODES
    patient: bool = True

    def start(self, node):
        return Step("calm", (Send(B, "hm"),) if node == A else ())

    def receive(self, state, source, message):
        mood = "angry" if state == "calm" and source == B else "calm"
        return Step(mood, (Send(source, "hm"),))

    def timers(self, state):
        return ("leave",) if state == "angry" and not self.patient else ()

    def fairness(self, timer):
        return Fairness.STRONG

    def fire(self, state, timer):
        return Step("gone")

class Tired(Protocol):
    """A node that sits down, and then sits down again, which changes nothing."""

    nodes = (A,)

    def start(self, node):
        return Step("standing")

    def receive(self, state, source, message):
        return None

    def timers(self, state):
        return ("sit",)

    def fire(self, state, timer):
        return Step("sitting")

@always_eventually(Subject.NODES)
def somebody_goes(states):
    """Somebody goes first."""
    return "gone" in states

def of(protocol, **more):
    return Model(name=type(protocol).__name__.lower(), protocol=protocol,
                 properties=(somebody_goes,), observe=lambda state: state, **more)

polite = of(Polite())
counting = of(Counting(), bounds=(Bound("counts <= 2", lambda count: count <= 2),))
reliable, tired = of(Asking()), of(Tired())
moody, impatient = of(Moody()), of(Moody(patient=False))

def asking(*, patient: bool = True, drops: int = 1):
    network = Network(lossy=drops > 0, drops=drops or None)
    return of(Asking(patient=patient), network=network)
'''
