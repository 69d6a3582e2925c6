"""Random traces of random protocols."""

from hypothesis import strategies as st

from paxiom.model_check.model.model import Model
from paxiom.model_check.semantics.global_state import initial_states, successors
from paxiom.model_check.semantics.trace import Trace
from support.models.random.protocols import random_models


@st.composite
def runs(draw: st.DrawFn) -> tuple[Model, Trace]:
    """Draw a trace of a random protocol in a random environment."""
    model = draw(random_models(small=False, connected=draw(st.integers(0, 3)) == 3))
    state = initial = draw(st.sampled_from([*initial_states(model)]))
    steps = []
    for _ in range(draw(st.integers(0, 12))):
        possible = [step for step in successors(model, state) if not step.pruned_by]
        if not possible:
            break
        steps.append(draw(st.sampled_from(possible)))
        if steps[-1].target is None:
            break
        state = steps[-1].target
    return model, Trace(initial, tuple(steps))
