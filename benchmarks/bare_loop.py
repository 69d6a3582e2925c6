"""Search a transition system in a bare loop, with no traces, limits or statistics.

    benchmarks/bare_loop.py examples/tla/ewd840.py --size 7

It calls the model's own actions and its first property, which must be an invariant, and keeps the
states in a ``set``. The options of the model must be integers.
"""

import runpy
import sys

from paxiom import Model, TransitionSystem
from paxiom.impl.transition_system import arguments_of


def count_states(model: Model) -> int:
    """Return the number of reachable states."""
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


def main(path: str, *options: str) -> None:
    """Build the model of a file, and print its number of states."""
    pairs = zip(options[::2], options[1::2], strict=True)
    arguments = {name.removeprefix("--"): int(value) for name, value in pairs}
    model = runpy.run_path(path)["model"](**arguments)
    print(f"{count_states(model):,} distinct states")


if __name__ == "__main__":
    main(*sys.argv[1:])
