"""Nodes with a monitor of a forbidden event: a commit after a veto. The flaw ignores the vote."""

from dataclasses import dataclass

from paxiom import Decide, Emitted, Model, Monitor, Protocol, Send, Step, Subject, always


@dataclass(frozen=True)
class Commit(Protocol):
    """The only participant votes against the transaction."""

    flawed: bool
    nodes: tuple = ("coordinator", "participant")

    def start(self, node):
        return Step("open", [Send("coordinator", "no")] if node == "participant" else [])

    def timers(self, state):
        return ("resend",) if state == "committed" else ()

    def fire(self, state, timer):
        return Step(state)

    def receive(self, state, source, vote):
        if vote == "yes" or self.flawed:
            return Step("committed", [Decide("commit")])
        return Step("aborted")


class Commits(Monitor):
    """Counts the commits."""

    def initial(self):
        return 0

    def watches(self, event):
        return isinstance(event, Emitted) and event.effect == Decide("commit")

    def record(self, commits, event):
        return commits + 1


@always(Subject.HISTORY)
def veto_is_respected(commits):
    return commits == 0


def model(*, flawed: bool = False):
    return Model(
        protocol=Commit(flawed),
        monitor=Commits(),
        properties=(veto_is_respected,),
        timer_budgets={"resend": 1},
    )
