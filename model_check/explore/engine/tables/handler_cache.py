"""What handlers answer, as native tables.

Each handler is called once per distinct (local state, event), and its outcomes are stored as
numbers.

Under symmetry, the whole orbit of a call is evaluated, and the results must be each other's images.
If a handler returns precisely the renamed step, the rest follows from the numbers that are known;
anything else is looked at in full.
"""

from collections.abc import Iterable
from dataclasses import replace
from typing import NoReturn

from paxiom.impl.names import NodeId
from paxiom.impl.protocol import Effect, Step
from paxiom.model_check.explore.engine.kernel import maps
from paxiom.model_check.explore.engine.kernel.encoding import flags_of, key_high, key_low
from paxiom.model_check.explore.engine.tables.dead_messages import GUESSED, Interest
from paxiom.model_check.explore.engine.tables.outcomes import (
    LIVE,
    LOCAL_EVENTS,
    NO_STATE,
    Answer,
    Outcomes,
    has_effect,
    rows,
)
from paxiom.model_check.explore.symmetry import Symmetry
from paxiom.model_check.model.model import Emitted, Model, ModelError, Received, Status
from paxiom.model_check.semantics.environment import (
    Deliver,
    Event,
    LocalState,
    Lose,
    is_watched,
    kind_name,
    local_events,
    outcomes,
    responds_with,
    sort_concurrent,
)
from paxiom.model_check.semantics.purity import intern, logging_to

HANDLER = 1 << 63


class Answers(Outcomes):
    """Outcomes of events at local states, found as they are needed."""

    def __init__(self, model: Model, symmetry: Symmetry | None) -> None:
        super().__init__(model, symmetry)
        self.interest: Interest | None = None
        # In order: (key of (local, event), HANDLER) or (key of (local, operation), its result).
        # Unlike component numbers, these numbers survive a restart of the search.
        self.calls: list[tuple[int, int]] = []
        self._speculative = replace(model)  # with caches of its own, for calls that may never occur
        self._renamings = symmetry.order if symmetry else 1
        self._alike: list[dict[int, bool]] = [{} for _ in self.generators]
        self._effect_images = [
            dict[tuple[object, ...], tuple[Effect, ...] | None]() for _ in self.generators
        ]

    def resolve(self, keys: Iterable[int]) -> None:
        """Store the outcomes of events at local states, calling handlers if they are new."""
        answers = dict[int, list[int]]()
        for key in keys:
            if key not in answers:  # from another call of its orbit
                answers |= self._orbit_answers(key)
        self._store_outcomes(answers)
        if self.interest:
            self.interest.learn(answers)
            self.interest.follow(answers)

    def _orbit_answers(self, key: int) -> dict[int, list[int]]:
        """Return the words for an event at a local state, and for all its images."""
        self.calls.append((key, HANDLER))
        answers = {key: self._evaluate(key)}
        met = list[tuple[int, int, int]]()  # pairs to be compared: generator, call, image
        exact = True
        for here in (waiting := [key]):
            for generator in range(len(self.generators)):
                there = self.renamed_call(generator, here)
                if there not in answers:
                    waiting.append(there)
                    image = self._image(generator, answers[here], here, there)
                    answers[there] = image or self._evaluate(there, once=True)
                    if image:
                        continue
                    exact = False
                met.append((generator, here, there))
        # If each renaming gives another call, and all answers are images, then they agree.
        if not exact or len(answers) < self._renamings:
            for generator, here, there in met:
                renamed = self.renamed_words(generator, answers[here].words)
                if rows(renamed) != rows(answers[there].words):
                    self._refuse(generator, here)
        return {each: answer.words for each, answer in answers.items()}

    # Images of a call.

    def _image(self, generator: int, answer: Answer, here: int, there: int) -> Answer | None:
        """Return the renamed answer if the handler gives it to the renamed message."""
        if answer.effects is None:
            return None
        model, (slot, local) = self.model, self.locals[key_high(there)]
        assert isinstance(local, LocalState)
        node, before = model.nodes[slot], model.nodes[self.locals[key_high(here)][0]]
        effects = self._renamed_effects(generator, before, node, answer.effects)
        if effects is None or not self._is_alike(generator, key_low(here), key_low(there)):
            return None
        after, step = answer.after, None
        if after is not None:
            after = self._local_images.image(generator, after)
            state = self.locals[after][1]
            assert isinstance(state, LocalState)
            if self.exceeded_bound(state):
                return None
            step = Step(state.state, effects)
        self.handler_calls += 1
        if not responds_with(model, local, self.envelopes[key_low(there)], step):
            return None
        words = self.renamed_words(generator, answer.words)
        return Answer(words, after=after, effects=effects)

    def _is_alike(self, generator: int, message: int, image: int) -> bool:
        """Whether the monitor treats a message and its image alike, and steps are named alike."""
        known = self._alike[generator]
        if message not in known:
            one, other = self.envelopes[message], self.envelopes[image]
            known[message] = kind_name(one.message) == kind_name(other.message) and is_watched(
                self.model, Received(one.to, one.source, one.message)
            ) == is_watched(self.model, Received(other.to, other.source, other.message))
        return known[message]

    def _renamed_effects(
        self, generator: int, before: NodeId, node: NodeId, effects: tuple[Effect, ...]
    ) -> tuple[Effect, ...] | None:
        """Return the renamed effects, or None if the monitor treats them differently."""
        images, key = self._effect_images[generator], (before, *map(id, effects))
        if key not in images:  # effects are kept alive, so their identities are safe
            known = self.model._cache["effect"]
            renamed = [
                intern(known, lambda: "a renamed effect", each)
                for each in self.generators[generator](effects)
            ]
            same = all(
                is_watched(self.model, Emitted(before, old))
                == is_watched(self.model, Emitted(node, new))
                for old, new in zip(effects, renamed, strict=True)
            )
            images[key] = sort_concurrent(self.model.nodes, renamed) if same else None
        return images[key]

    def _refuse(self, generator: int, key: int) -> NoReturn:
        """Repeat a call and its image to describe how they differ."""
        assert self.symmetry
        slot, local = self.locals[key_high(key)]
        assert isinstance(local, LocalState)
        question = self.generators[generator], self.model.nodes[slot], local
        if key_low(key) == LOCAL_EVENTS:
            self.symmetry.check_local_events(*question)
        else:
            self.symmetry.check_outcomes(*question, Deliver(self.envelopes[key_low(key)]))
        raise ModelError(
            f"model {self.model.name!r}: handlers behave differently when called again at {local}"
        )

    # Calls.

    def _evaluate(self, key: int, *, once: bool = False) -> Answer:
        """Find the outcomes of an event at a local state."""
        number, event_number = key_high(key), key_low(key)
        slot, local = self.locals[number]
        assert isinstance(local, LocalState)
        node, lose = self.model.nodes[slot], list[Event]()
        events: Iterable[Event]
        if event_number == LOCAL_EVENTS:
            events = local_events(self.model, local)
        else:
            envelope = self.envelopes[event_number]
            events, lose = [Deliver(envelope)], [Lose(envelope)] * self.model.network.lossy
        words, noticed = [0], False
        after: int | None = None
        effects: tuple[Effect, ...] | None = None
        for event in events:
            self.handler_calls += 1
            found = [(event, each) for each in outcomes(self.model, node, local, event, once=once)]
            first = found[0][1] if found else None
            for loss in lose:
                found += [(loss, each) for each in outcomes(self.model, node, local, loss)]
            for cause, outcome in found:
                words += self.encode(number, cause, outcome)
                words[0] += 1
                noticed |= has_effect(local, outcome)
            if isinstance(event, Deliver) and local.status is Status.UP and not self.is_temporal:
                if not first or first.action.startswith("discard "):
                    effects = ()
                elif not flags_of(words[2]) & NO_STATE:
                    after, effects = words[1], first.done
        words[0] |= LIVE * noticed
        return Answer(words, after, effects)

    # Guesses.

    def guess(self, keys: Iterable[int]) -> None:
        """Store whether nodes would notice messages that may never reach them in these states.

        Handlers are then asked apart: an error is no violation, and nothing counts as covered.
        """
        guesses = dict[int, list[int]]()
        for key in keys:
            if key not in self.starts and key not in guesses:
                words = [GUESSED | LIVE * self._would_notice(key)]
                guesses |= dict.fromkeys(self.orbit(key), words)
        assert self.interest
        self._store_outcomes(guesses)
        self.interest.learn(guesses)

    def confirm_guesses(self) -> bool:
        """Ask about messages that were left out by a guess; return whether one of them matters."""
        if self.interest:
            expanded = set(self.c.local[self.c.transition_at != maps.NONE].tolist())
            self.resolve(key for key in self.interest.guessed() if key_high(key) in expanded)
            self.tell_kernel()
            self.surprised |= self.interest.surprised
        return self.surprised

    def _would_notice(self, key: int) -> bool:
        slot, local = self.locals[key_high(key)]
        assert isinstance(local, LocalState)
        event = Deliver(self.envelopes[key_low(key)])
        self.handler_calls += 1
        try:
            with logging_to(None):
                found = outcomes(self._speculative, self.model.nodes[slot], local, event, once=True)
                return any(has_effect(local, each) for each in found)
        except ModelError:
            return True
