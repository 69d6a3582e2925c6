"""The order of an audit's checks."""

from itertools import islice

from paxiom import Persist, Step
from paxiom.model_check.adapters.known_steps import KnownSteps


def mostly_ignoring() -> KnownSteps[str]:
    """One state, in which 30 events are ignored, one raises and one has an effect."""
    known = KnownSteps[str]()
    known.add(None, "boot", Step("up"))
    for number in range(30):
        known.add("up", f"ignored {number}", Step("up"))
    known.add("up", "raises", "an error")
    known.add("up", "writes", Step("up", [Persist(1)]))
    return known


def test_every_event_follows_every_step_once() -> None:
    known = mostly_ignoring()
    events = [*known.results["up"]]
    histories = [("boot",), *(("boot", each) for each in events if each != "raises")]

    assert sorted(known.checks()) == sorted((h, "up", e) for h in histories for e in events)


def test_ignored_events_do_not_crowd_out_the_others() -> None:
    strata = 3 * 3  # a boot, an ignored event or a write; then an ignored event, error or write

    assert (("boot", "writes"), "up", "writes") in islice(mostly_ignoring().checks(), strata)
