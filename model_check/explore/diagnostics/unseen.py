"""What some state must show, lest a property hold for no good reason: a string, or a response.

``linearizable`` cannot fail on shared variables if no action records a response, for example since
it drops the result of ``calls.respond(...)``. :mod:`.monitors` finds that mistake in a model with
nodes, and :mod:`.spelling` chooses the strings.

A search of shared variables may run in several processes, and resume from a checkpoint. So all that
has not been seen is one set of strings, which the parts of a search can store and intersect.
"""

from collections.abc import Callable, Iterable
from contextlib import suppress
from typing import Any

from paxiom.model_check.explore.diagnostics.spelling import held_in, suspects_of
from paxiom.model_check.explore.result import Gap
from paxiom.model_check.model.caveats import Unexercised
from paxiom.model_check.model.model import Model
from paxiom.spec.properties.linearizability import Calls

ADVICE_ON_RESPONSES = ": let an action put the result of calls.respond(...) into the next state"


class Unseen:
    """Looks for the suspect strings of a model, and for responses, in what a search meets.

    Attributes:
        missing: What no value has shown, each known by the problem of its caveat.
    """

    def __init__(self, model: Model) -> None:
        self._suspects = suspects_of(model)
        self._histories: dict[Unexercised, Callable[[Any], Calls]] = {}
        for prop in model.all_properties:
            # functools.wraps copies the attribute to a wrapper, which may take another argument.
            calls = getattr(prop.predicate, "reads_calls", None)
            if model.has_shared_variables and calls and not hasattr(prop.predicate, "__wrapped__"):
                problem = f"{prop.name!r} cannot fail, since no state records a response to a call"
                self._histories[Unexercised("empty history", problem, ADVICE_ON_RESPONSES)] = calls
        self._caveats = *self._suspects.values(), *self._histories
        self.missing = {caveat.problem for caveat in self._caveats}

    @property
    def seeks_response(self) -> bool:
        """Whether :meth:`look_for_response` may still find something."""
        return any(finding.problem in self.missing for finding in self._histories)

    def look_at(self, values: Iterable[object]) -> None:
        """Note the strings in some states, messages or observations."""
        if self.missing and self._suspects:
            words = held_in(values)
            self.missing -= {
                caveat.problem for suspect, caveat in self._suspects.items() if words.match(suspect)
            }

    def look_for_response(self, observed: object) -> None:
        """Note whether a call has returned in the histories of an observation."""
        for finding, calls in self._histories.items():
            if finding.problem in self.missing:
                with suppress(Exception):  # the property raises it too, and is reported
                    if any(call.result for _, made in calls(observed).of for call in made):
                        self.missing.remove(finding.problem)

    def gaps(self) -> list[Gap]:
        """Return a gap for each string and each history, which is open if it is still missing."""
        return [Gap(caveat, caveat.problem in self.missing) for caveat in self._caveats]
