"""Remove the bounds that exist only to keep a state space small."""

from dataclasses import replace
from typing import Any

from frozendict import frozendict

from paxiom.model_check.model.derivation import with_discards, with_lifted_bounds
from paxiom.model_check.model.model import Cache, Model

LONG = 1_000  # a number of steps that allows more faults than any behaviour has
_LIFTED = Cache[int, Model]()  # by the number of steps, so that replays share handler results


def unbounded(model: Model, steps: int) -> Model:
    """Return ``model`` without its bounds, for behaviours of up to ``steps`` steps.

    This lifts the state constraints, the network's capacity, and the limits on requests, timers,
    message loss, resets and crash-recovery faults. The limits on other faults stay, because they
    are assumptions of the protocol. A fault that the model excludes stays excluded.
    """
    known = _LIFTED.of(model)
    if steps not in known:
        known[steps] = _lifted(model, steps)
    return known[steps]


def _lifted(model: Model, steps: int) -> Model:
    limits: dict[str, Any] = {
        fault.plural: max(steps, limit) if fault.keeps_disk else limit
        for fault, limit in model.faults.limits.items()
    }
    drops = 0 if model.network.drops == 0 else None
    resets = model.network.resets
    if resets:
        resets = max(steps, resets)
    synchrony = model.synchrony
    counted = {
        node for node, workload in model.requests_at.items() if workload.per_node is not None
    }
    # After GST, a client without a limit is assumed to keep causing heartbeats. A client whose
    # limit is lifted here must not gain that assumption.
    if synchrony:
        limited = {node for node in counted if model.requests_at[node].per_node}
        synchrony = replace(synchrony, limited=synchrony.limited | limited)
    lifted = with_lifted_bounds(
        model,
        counted,
        synchrony=synchrony,
        bounds=(),
        timer_budgets=frozendict(),
        faults=replace(model.faults, **limits),
        network=replace(model.network, drops=drops, resets=resets, capacity=None),
        requests=tuple(replace(workload, per_node=None) for workload in model.workloads),
    )
    # Without a capacity, for example, the model may lose the discard steps that a trace has.
    keeps_steps = lifted.discards_ignored or not model.discards_ignored
    return lifted if keeps_steps else with_discards(lifted)
