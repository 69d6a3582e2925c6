"""Finds Byzantine nodes that are too weak to attack, or too many to be tolerated.

A Byzantine node sends only what its protocol lists. If ``byzantine_messages`` lists votes for view
0 although views start at 1, every receiver ignores them, and any quorum is safe. A Byzantine node
should at least be able to behave like a correct one. So each message that a correct node has sent
must be in that node's list, unless ``byzantine_receive`` builds such messages, as it does for
certificates. A list that lacks one gets only a warning, since its other messages may expose a bug.
"""

from collections.abc import Hashable, Iterator
from functools import cache, partial

from paxiom.impl.names import NodeId
from paxiom.impl.protocol import Send, Step
from paxiom.model_check.base.json_values import short, to_json
from paxiom.model_check.explore.result import Gap
from paxiom.model_check.model.caveats import Caveat, Unexercised
from paxiom.model_check.model.model import Model, kind_name
from paxiom.model_check.semantics.interning import in_order
from paxiom.model_check.semantics.purity.calls import Invocation, call_user_code, offered


def too_many_byzantine(model: Model) -> Iterator[Caveat]:
    """Warn if more nodes may be Byzantine than the protocol tolerates."""
    if not model.faults.byzantine:
        return
    for protocol in model.protocols:
        fallible = [node for node in protocol.nodes if node in model.fallible]
        byzantine = min(model.faults.byzantine, len(fallible))
        tolerated = model.adversary(fallible[0]).tolerates if fallible else None
        if tolerated is not None and byzantine > tolerated:
            share = f"{byzantine} of {len(protocol.nodes)}"
            limit = tolerated or "none"
            problem = f"{share} nodes may be Byzantine, but the protocol tolerates {limit}"
            yield Caveat("too many Byzantine nodes", problem)


class ByzantineActivity:
    """Observes what correct and Byzantine nodes send, in a model that has Byzantine faults."""

    def __init__(self, model: Model) -> None:
        self._model = model
        # The kinds of message that are sent. Replays do not count.
        self._of_correct: set[str] = set()
        self._listed: set[str] = set()
        self._built: set[str] = set()
        # Each message that has arrived from a node that may be Byzantine, with that node.
        self._received: set[tuple[NodeId, Hashable]] = set()

    def record(self, handler: str, call: Invocation, result: object) -> None:
        """Record a call of the handler with this name."""
        if handler == "byzantine_messages":
            self._listed.update(_kinds_sent(result))
        elif handler == "byzantine_receive":
            self._built.update(_kinds_sent(result))
        else:
            self._of_correct.update(_kinds_sent(result))
        if handler == "receive":
            _, source, message = call.arguments
            if source in self._model.fallible:
                self._received.add((source, message))

    def attacks(self, handled: set[str]) -> set[str]:
        """Return the kinds of message that only Byzantine nodes send, and that may be ignored.

        A correct protocol may well ignore a forgery, so these get no caveat. But suppose that the
        Byzantine nodes never send some kind that correct nodes send and have ``handled``. What they
        send instead may be a misspelling of that kind, so nothing is excused.
        """
        of_byzantine = self._listed | self._built
        if self._of_correct & handled <= of_byzantine:
            return of_byzantine - self._of_correct
        return set()

    def gaps(self) -> Iterator[Gap]:
        """Yield the gaps of the Byzantine nodes, unless they have nobody to send to."""
        if not self._model.faults.byzantine or len(self._model.nodes) == 1:
            return
        is_silent = not (self._listed or self._built)
        advice = (
            ": let byzantine_messages() list every message that such a node can sign, "
            "including invalid messages"
        )
        problem = "no Byzantine node ever sends a message of its own"
        yield Gap(Unexercised("silent adversary", problem, advice), is_silent)
        if is_silent:
            return
        # A list that suffices for one row says nothing about another, so it closes no gap. But one
        # row or walk may never come to build a certificate that another does.
        for kind in sorted(self._built):
            yield Gap(_lacking(kind), is_open=False)
        for kind, (node, message) in self._unlisted().items():
            advice = (
                f": add {short(to_json(message))} to byzantine_messages({node}), or build it in "
                "byzantine_receive() if it needs the signatures of other nodes"
            )
            yield Gap(_lacking(kind, advice), is_open=True)

    def _unlisted(self) -> dict[str, tuple[NodeId, Hashable]]:
        """Return an example of each kind: a node, and a message that its list lacks."""
        list_of = cache(partial(_list_of, self._model))
        unlisted = [
            (node, message)
            for node, message in self._received
            if kind_name(message) not in self._built and message not in list_of(node)
        ]
        examples: dict[str, tuple[NodeId, Hashable]] = {}
        for node, message in in_order(self._model, unlisted):
            examples.setdefault(kind_name(message), (node, message))
        return examples


def _lacking(kind: str, advice: str = "") -> Caveat:
    problem = f"a Byzantine node cannot send every {kind} that a correct node sends"
    return Caveat(f"adversary without {kind}", problem, advice)


def _list_of(model: Model, node: NodeId) -> frozenset[Hashable]:
    """Ask for the list of a node again, since symmetry may have spared the search that call."""
    messages = model.adversary(node).byzantine_messages
    return call_user_code(lambda: f"byzantine_messages({node})", lambda: frozenset(messages(node)))


def _kinds_sent(result: object) -> Iterator[str]:
    for step in offered(result):
        if isinstance(step, Step) and isinstance(step.effects, tuple):  # it is not validated yet
            yield from (
                kind_name(effect.message) for effect in step.effects if isinstance(effect, Send)
            )
