"""A model without the bounds that only keep its state space small."""

from dataclasses import replace

from paxiom.model_check.model.model import Faults, Model


def unbounded(model: Model, steps: int) -> Model:
    """``model`` without the bounds that keep its state space small, for runs of up to ``steps``.

    Bounds go, the network's too, and the limit on requests; crashes that the disk survives are
    limited by ``steps`` alone; any number of messages may be lost, if any may. The limits of other
    faults stay: how many of them a protocol survives is part of its claim. What the model does not
    allow at all stays forbidden.
    """
    limits = {
        fault.plural: max(steps, limit) if fault.keeps_disk else limit
        for fault, limit in model.faults.limits.items()
    }
    return replace(
        model,
        bounds=(),
        faults=Faults(**limits),
        network=replace(model.network, drops=None, capacity=None),
        requests=model.requests and replace(model.requests, per_node=None),
    )
