"""Describes a model and its bounds as data, for a report or a trace."""

from collections.abc import Mapping
from dataclasses import replace

import msgspec

from paxiom.impl.protocol import Fairness
from paxiom.model_check.base.json_values import to_json
from paxiom.model_check.model.environment import FAULTS
from paxiom.model_check.model.model import Model, name_of_protocol
from paxiom.model_check.semantics.assumptions import assumptions
from paxiom.model_check.semantics.facts import facts_of
from paxiom.model_check.traces.format import (
    ModelSummary,
    NetworkSummary,
    RequestsSummary,
    RoleSummary,
)


def summary_of(model: Model, timers: Mapping[str, Fairness] | None = None) -> ModelSummary:
    """Summarize a model and its bounds; see :func:`assumptions` for ``timers``."""
    return ModelSummary(
        name=model.name,
        protocol=model.protocol_name,
        roles=[
            RoleSummary(
                name=name, protocol=name_of_protocol(protocol), nodes=to_json(protocol.nodes)
            )
            for name, protocol in model.roles.items()
        ],
        nodes=to_json(model.nodes),
        network=_network(model),
        network_after_gst=_network(model.after_gst) if model.after_gst else None,
        faults={fault.plural: getattr(model.faults, fault.plural) for fault in FAULTS},
        fallible=to_json(model.fallible) if model.faults.nodes else None,
        skew=model.skew,
        requests=[
            RequestsSummary(
                nodes=to_json(model.select(workload.nodes)),
                commands=to_json(workload.commands),
                per_node=workload.per_node,
            )
            for workload in model.workloads
        ],
        scope=list(map(str, model.assumptions)),
        bounds=list(model.bound_names),
        symmetry=to_json(model.symmetry_sets),
        empty_at_gst=model.empty_at_gst,
        transition_system=model.has_shared_variables,
        assumptions={
            topic: "; ".join(texts) for topic, texts in assumptions(model, timers).items()
        },
        # If the bounds were lifted, the facts still describe the model that a search would check.
        facts=facts_of(model.lifting.bounded or model, timers),
    )


def _network(model: Model) -> NetworkSummary:
    network = msgspec.convert(
        replace(model.network, partitioned=()), NetworkSummary, from_attributes=True
    )
    return msgspec.structs.replace(
        network, newest=model.replaces_older_rounds, partitioned=to_json(model.network.partitioned)
    )
