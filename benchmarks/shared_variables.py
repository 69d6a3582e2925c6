"""Compare the search of a transition system with a bare loop over the same actions.

Both evaluate the same invariant in each state. Each figure is the least CPU time of three runs.
"""

import gc
import runpy
import time
from collections.abc import Callable
from dataclasses import replace
from functools import partial
from pathlib import Path
from timeit import repeat

from paxiom import Model, TransitionSystem, always, check
from paxiom.impl.transition_system import arguments_of

EXAMPLES = Path(__file__).parents[1] / "examples" / "tla"


def bare_loop(model: Model) -> int:
    """Return the number of reachable states, with no traces, limits or statistics."""
    system = model.protocol
    invariant = model.properties[0].predicate
    assert isinstance(system, TransitionSystem)
    actions = [(getattr(system, type(i).__name__), arguments_of(i)) for i in system.timers(None)]
    seen = set(system.initial())
    pending = list(seen)
    while pending:
        state = pending.pop()
        assert invariant(state)
        for action, arguments in actions:
            for successor in action(state, *arguments):
                if successor not in seen:
                    seen.add(successor)
                    pending.append(successor)
    return len(seen)


def seconds(search: Callable[[], object]) -> float:
    """Return the CPU time of the fastest run."""
    return min(repeat(search, setup=gc.enable, timer=time.process_time, repeat=3, number=1))


def main() -> None:
    """Print one row for each example."""
    ring, ewd840 = (runpy.run_path(f"{EXAMPLES}/{name}.py") for name in ("token_ring", "ewd840"))

    @always
    def some_token(counters: tuple[int, ...]) -> bool:
        return any(ring["has_token"](counters, i) for i in range(len(counters)))

    models = {
        "token ring, 6 machines and 6 values": (ring["model"](machines=6, values=6), some_token),
        "EWD 840, 6 nodes": (ewd840["model"](size=6), ewd840["detection"]),
    }
    print("| model | states | bare loop | `check` | ratio |\n| --- | ---: | ---: | ---: | ---: |")
    for name, (example, invariant) in models.items():
        model = replace(example, properties=(invariant,))
        states = bare_loop(model)
        counts = check(model, workers=1).counts
        assert counts is not None
        assert counts.states == states
        bare = seconds(partial(bare_loop, model))
        checked = seconds(partial(check, model, workers=1))
        print(f"| {name} | {states:,} | {bare:.2f} | {checked:.2f} | {checked / bare:.1f} |")


if __name__ == "__main__":
    main()
