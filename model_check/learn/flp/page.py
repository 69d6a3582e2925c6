"""An interactive HTML page of a protocol's state graph, coloured by valency.

The script flp.js reads data in the format below. The last two entries of ``states`` are special:
one stands for all states in which 0 is decided, and the other for all in which 1 is decided::

    {"nodes": ["n1", ...],
     "states": [{"can": "0 or 1", "depth", "nodes": ["round 1: reports 0", ...],
                 "steps": [{"to": state, "text"}, ...], "next": index into steps}, ...]}

``next`` is the suggested step. It follows the lasso that never decides, or leads back to that
lasso. If the lasso is unreachable, the step leads towards a decision.
"""

from paxiom.impl.ben_or import VALUES
from paxiom.model_check.explore.liveness.graph import path
from paxiom.model_check.learn.flp.text import description, last_sent
from paxiom.model_check.learn.flp.valency import ValencyMap
from paxiom.model_check.model.json_values import Json
from paxiom.model_check.view.page.page import page


def valency_page(valency: ValencyMap) -> str:
    """Return the page for the states reachable from one choice of inputs."""
    return page(map_data(valency), start="flp.js")


def map_data(valency: ValencyMap) -> dict[str, Json]:
    """Return the data of the page."""
    suggested = _suggested_steps(valency)
    indices = {state: index for index, state in enumerate(sorted(valency.undecided))}
    for state in valency.decided:
        (value,) = valency.decisions[state]
        indices[state] = len(valency.undecided) + VALUES.index(value)
    states: list[Json] = [
        {
            "can": " or ".join(valency.possible[state]),
            "depth": len(path(valency.graph.reached, state)),
            "nodes": [
                f"round {each.state.round}: {last_sent(each.state)}"
                for each in valency.global_states[state].locals
            ],
            "steps": [
                {"to": indices[to], "text": description(valency, state, action, to)}
                for to, action in valency.graph.steps[state]
            ],
            "next": suggested[state],
        }
        for state in sorted(valency.undecided)
    ]
    decided_states: list[Json] = [{"can": str(each), "steps": []} for each in VALUES]
    return {"nodes": [str(node) for node in valency.nodes], "states": states + decided_states}


def _suggested_steps(valency: ValencyMap) -> dict[int, int]:
    """Return the index of the suggested next step in each state."""
    steps, lasso = valency.graph.steps, valency.nondeciding_lasso()
    cycle = lasso.cycle if lasso and lasso.cycle else ()
    suggested = {state: [each for _, each in steps[state]].index(action) for state, action in cycle}
    for region, goal in (
        (valency.bivalent, suggested.keys()),
        (valency.undecided, valency.decided),
    ):
        frontier = set(goal)
        while layer := {
            state: index
            for state in region - suggested.keys()
            for index, (to, _) in enumerate(steps[state])
            if to in frontier
        }:
            suggested |= layer
            frontier = set(layer)
    return suggested
