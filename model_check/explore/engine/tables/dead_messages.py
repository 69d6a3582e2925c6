"""Which messages can still affect a node, as far as its local states are known.

A message is dead in a local state if it affects the node neither there nor in any later state: a
late vote, or a request in a ballot that is over. The kernel drops dead messages. If the search then
finds a state that such a message would have affected, it starts again with what is known by then.
A search without such a surprise has dropped nothing that matters.
"""

from collections import defaultdict
from collections.abc import Mapping

from paxiom.model_check.explore.engine.kernel import encoding, maps
from paxiom.model_check.explore.engine.kernel.encoding import key_high, key_low, make_key
from paxiom.model_check.explore.engine.tables.outcomes import FORGOTTEN, LIVE, Outcomes, successors

NONE = int(maps.NONE)  # as a message: the node's own events
GUESSED = int(encoding.SPECULATIVE)


class Interest:
    """Spreads interest backwards over the steps between local states, and questions forwards."""

    def __init__(self, outcomes: Outcomes, *, consuming: bool) -> None:
        """Start with nothing; on a ``consuming`` network, a message is gone once it is received."""
        self.outcomes, self.consuming = outcomes, consuming
        self.surprised = False  # whether a message was left out that matters
        self.questions: list[int] = []  # events that may never arise: would a message matter?
        self._live = defaultdict[int, set[int]](set)  # local state -> messages that matter
        self._dead = defaultdict[int, set[int]](set)  # -> those that do not, as far as is known
        self._after = defaultdict[int, set[tuple[int, int]]](set)  # -> next one, message used up
        self._before = defaultdict[int, set[int]](set)

    def start_again(self) -> None:
        """Forget what was left out, but not what is known."""
        starts = [*self.outcomes.starts.values()]
        self.outcomes.c.outcomes[starts] &= ~encoding.ELIMINATED
        self.surprised = False

    def guessed(self) -> list[int]:
        """Return the events of messages that were left out before their handlers were asked."""
        words, wanted = self.outcomes.c.outcomes, GUESSED | FORGOTTEN
        starts = self.outcomes.starts.items()
        return sorted(key for key, first in starts if words[first] & wanted == wanted)

    def learn(self, found: Mapping[int, list[int]]) -> None:
        """Take in the outcomes of some events, or guesses about them."""
        for key, words in found.items():
            local, message = key_high(key), key_low(key)
            if message == NONE or message in self._live[local]:
                continue
            self._dead[local].add(message)
            if words[0] & LIVE:
                self._enliven(local, message)
                continue
            for there, used in self._after[local]:
                if message == used:
                    continue
                if message in self._live[there]:
                    self._enliven(local, message)
                    break
                if message not in self._dead[there]:
                    self.questions.append(make_key(there, message))

    def recall(self) -> None:
        """Learn again what a saved search knew."""
        known = {key: self.outcomes.words_at(key) for key in self.outcomes.starts}
        self.learn(known)
        self.surprised = False
        self.follow(known)

    def follow(self, found: Mapping[int, list[int]]) -> None:
        """Take in where some events lead."""
        for key, words in found.items():
            local, event = key_high(key), key_low(key)
            used = event if self.consuming else NONE
            for there in successors(words):
                if there != local and (there, used) not in self._after[local]:
                    self._after[local].add((there, used))
                    self._before[there].add(local)
                    self._relate(local, there, used)

    def _relate(self, local: int, there: int, used: int) -> None:
        """Find out about messages that are dead in one state what the next makes of them."""
        dead = self._dead[local] - {used}
        for message in dead & self._live[there]:
            self._enliven(local, message)
        unknown = dead - self._live[there] - self._dead[there]
        self.questions += [make_key(there, message) for message in unknown]

    def _enliven(self, local: int, message: int) -> None:
        """Note that a message matters, and so it did in all states before."""
        words, starts, waiting = self.outcomes.c.outcomes.data, self.outcomes.starts, [local]
        while waiting:
            local = waiting.pop()
            if message in self._dead[local]:
                self._dead[local].remove(message)
                self._live[local].add(message)
                first = starts[make_key(local, message)]
                self.surprised |= bool(words[first] & FORGOTTEN)
                words[first] |= LIVE
                waiting += self._before[local]
