"""Roles: a standby takes over if the primary resigns. The flaw takes a heartbeat for that."""

from dataclasses import dataclass

from paxiom import Model, Protocol, Roles, Send, Step, Subject, always


@dataclass(frozen=True)
class Primary(Protocol):
    """Sends one heartbeat, and never resigns within these bounds."""

    nodes: tuple = ("p",)

    def start(self, node):
        return Step(0)

    def timers(self, beats):
        return () if beats else ("heartbeat",)

    def fire(self, beats, timer):
        return Step(beats + 1, [Send("s", "alive")])


@dataclass(frozen=True)
class Standby(Protocol):
    """Waits for the primary to resign."""

    flawed: bool
    nodes: tuple = ("s",)

    def start(self, node):
        return Step("passive")

    def receive(self, mode, source, message):
        return Step("active") if message == "resign" or self.flawed else None


@always(Subject.NODE, role="standby")
def stays_passive(mode):
    return mode != "active"


def model(*, flawed: bool = False):
    protocol = Roles(primary=Primary(), standby=Standby(flawed))
    return Model(protocol=protocol, properties=(stays_passive,))
