"""Keeps models, and with them the results of their handlers, between the examples of a test."""

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field, replace

from paxiom.model_check.model.model import Model
from paxiom.model_check.semantics.purity.hidden_state import Calls, requiring_purity

MAX_ENTRIES = 400_000  # in the caches of all models together; each takes about 500 bytes
MODEL_ENTRIES = 2_000  # what a model counts by itself


@dataclass
class Kept:
    """A model, and the calls of the user's code whose results are in its caches."""

    model: Model
    calls: Calls = field(default_factory=list)

    @contextmanager
    def requiring_purity(self) -> Iterator[None]:
        """Check the purity of the calls that one example makes."""
        with requiring_purity(self.model, cached=self.calls) as log:
            yield
        self.calls += log.calls.values()

    def repeat_calls(self) -> None:
        """Raise ModelError if a later example has changed the result of an earlier one's call."""
        if self.calls:
            with requiring_purity(self.model) as log:
                log.calls.update(enumerate(self.calls))

    @property
    def entries(self) -> int:
        """A measure of its memory."""
        phases = filter(None, (self.model, self.model.after_gst))
        return MODEL_ENTRIES + sum(len(cache) for x in phases for cache in x._cache.values())


class Pool:
    """The models that were used most recently, by their configuration."""

    def __init__(self) -> None:
        self._kept: dict[str, Kept] = {}

    def get(self, configuration: str, build: Callable[[], Model]) -> Kept:
        """Return the model of a configuration, which is built only if it was not kept."""
        kept = self._kept.pop(configuration, None)
        if kept is None:
            model = build()  # it may be the user's object, so cache in copies
            kept = Kept(replace(model, after_gst=model.after_gst and replace(model.after_gst)))
        self._kept[configuration] = kept
        return kept

    def trim(self, *, is_final: bool) -> None:
        """Drop the oldest models, or finally all. Each is checked for hidden state a last time."""
        excess = sum(kept.entries for kept in self._kept.values()) - (
            0 if is_final else MAX_ENTRIES
        )
        for configuration, kept in [*self._kept.items()]:
            if excess > 0:
                kept.repeat_calls()  # if that raises, the model stays, so that examples repeat
                excess -= self._kept.pop(configuration).entries
