"""All states of a protocol, coloured by what can still be decided, as a page to walk through.

The data for flp.js, where the last two states stand for all in which 0 or 1 is decided::

    {"nodes": ["n1", ...],
     "states": [{"can": "0 or 1", "depth", "nodes": ["round 1: reports 0", ...],
                 "steps": [{"to": state, "text"}, ...], "next": place among the steps}, ...]}

``next`` leads along the run that never decides, or back to it; where that is impossible, it leads
to a decision.
"""

from paxiom.impl.ben_or import VALUES
from paxiom.model_check.explore.liveness.graph import path
from paxiom.model_check.learn.flp.text import description, last_sent
from paxiom.model_check.learn.flp.valency import ValencyMap
from paxiom.model_check.model.json_values import Json
from paxiom.model_check.view.page.page import page


def page_of_map(found: ValencyMap) -> str:
    """Return the page of the states that follow one choice of inputs."""
    return page(map_data(found), start="flp.js")


def map_data(found: ValencyMap) -> dict[str, Json]:
    """Return the data of the page."""
    ahead = _ahead(found)
    places = {state: place for place, state in enumerate(sorted(found.undecided))}
    for state in found.decided:
        (value,) = found.decisions[state]
        places[state] = len(found.undecided) + VALUES.index(value)
    states: list[Json] = [
        {
            "can": " or ".join(found.possible[state]),
            "depth": len(path(found.graph.reached, state)),
            "nodes": [
                f"round {each.state.round}: {last_sent(each.state)}"
                for each in found.global_states[state].locals
            ],
            "steps": [
                {"to": places[to], "text": description(found, state, kind, to)}
                for to, kind in found.graph.steps[state]
            ],
            "next": ahead[state],
        }
        for state in sorted(found.undecided)
    ]
    ends: list[Json] = [{"can": str(each), "steps": []} for each in VALUES]
    return {"nodes": [str(node) for node in found.nodes], "states": states + ends}


def _ahead(found: ValencyMap) -> dict[int, int]:
    """Return the index of the suggested next step in each state."""
    steps, run = found.graph.steps, found.nondeciding_lasso()
    loop = run.cycle if run and run.cycle else ()
    ahead = {state: [each for _, each in steps[state]].index(kind) for state, kind in loop}
    for region, goal in ((found.bivalent, ahead.keys()), (found.undecided, found.decided)):
        near = set(goal)
        while nearer := {
            state: place
            for state in region - ahead.keys()
            for place, (to, _) in enumerate(steps[state])
            if to in near
        }:
            ahead |= nearer
            near = set(nearer)
    return ahead
