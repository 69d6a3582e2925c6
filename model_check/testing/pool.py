"""Keeps models, and with them the results of their handlers, between the examples of a test.

That saves calls, but a cached result is valid only if the handler is pure. So a sample of the calls
is logged, and repeated later. A model's *variables* are the mutable objects that its code reads,
such as a global list. If a test changes one, the cached results may be out of date.
"""

from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager

from paxiom.model_check.base.errors import ModelError
from paxiom.model_check.explore.diagnostics.coverage import Coverage
from paxiom.model_check.model.model import Model
from paxiom.model_check.semantics.purity.calls import CallLog, Sample, with_log
from paxiom.model_check.semantics.purity.hidden_state import (
    Calls,
    dependencies_of,
    requiring_purity,
)

MAX_ENTRIES = 400_000  # the limit on the caches of all models together
MODEL_ENTRIES = 2_000  # what a model counts by itself


class Kept:
    """A model, and the checked calls of the user's code whose results are in its caches."""

    def __init__(self, model: Model, sample: Sample) -> None:
        self.coverage = Coverage(model, compares_overrides=False)
        self.model = with_log(model, CallLog(self.coverage, sample))
        self._sample = sample
        self._calls = Calls()
        self._variables = dependencies_of(model).variables

    @contextmanager
    def requiring_purity(self) -> Iterator[None]:
        """Check the purity of a sample of the calls that one example makes."""
        try:
            with requiring_purity(self.model) as log:
                yield
        except ModelError:
            self._sample.is_total = True  # the example must fail again when it is repeated
            raise
        self._calls += log.calls.values()

    def repeat_calls(self) -> None:
        """Raise ModelError if the call of an earlier example now has another result."""
        if self._calls:
            with requiring_purity(self.model) as log:
                log.calls.update(enumerate(self._calls))

    @property
    def is_stale(self) -> bool:
        """Whether a variable that the model's code reads has changed since it was built."""
        return any(variable.change() for variable in self._variables)

    @property
    def entries(self) -> int:
        """A measure of its memory."""
        return MODEL_ENTRIES + self.model.cached_entries


class Pool:
    """The models that were used most recently, by their configuration.

    Once a variable of a model has changed, no model is kept any more.
    """

    def __init__(self) -> None:
        self._kept: dict[str, Kept] = {}
        self._is_off = False
        self._sample = Sample()

    def get(self, configuration: str, build: Callable[[], Model]) -> Kept:
        """Return the model of a configuration, which is built only if it was not kept."""
        kept = self._kept.pop(configuration, None)
        if self._is_off or (kept is not None and kept.is_stale):
            self._kept = {}
            self._is_off = True
            return Kept(build(), self._sample)
        self._kept[configuration] = Kept(build(), self._sample) if kept is None else kept
        return self._kept[configuration]

    def watch(self, kept: Kept) -> None:
        """Raise ModelError if a variable has changed, and with it a result that ``kept`` has."""
        if not self._is_off and kept.is_stale:
            kept.repeat_calls()
            self._is_off = True

    def trim(self, *, is_final: bool = False) -> None:
        """Drop the oldest models, or finally all. Each is checked for hidden state a last time."""
        allowed = 0 if is_final else MAX_ENTRIES
        excess = sum(kept.entries for kept in self._kept.values()) - allowed
        for configuration, kept in list(self._kept.items()):
            if excess <= 0:
                break
            if not kept.is_stale:
                # If this raises, the model stays, so that a repeated example fails in the same way.
                kept.repeat_calls()
            excess -= self._kept.pop(configuration).entries


class PurityCheck:
    """Checks the calls of one example, from its creation until :meth:`complete` or :meth:`abort`.

    No ``with`` block can do that, because Hypothesis starts and ends an example in separate calls.
    """

    def __init__(self, pool: Pool, kept: Kept) -> None:
        self._pool = pool
        self._kept = kept
        self._context = ExitStack()
        self._context.enter_context(kept.requiring_purity())

    def complete(self) -> None:
        """End an example that has not failed; raise ModelError if it has shown an impurity."""
        with self._context:
            self._pool.watch(self._kept)
        self._pool.trim()

    def abort(self, error: BaseException) -> None:
        """End an example that has failed with ``error``, which is not raised again."""
        self._context.__exit__(type(error), error, error.__traceback__)
