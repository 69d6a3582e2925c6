"""What a model is checked under, as identifiers and values, for baselines and exported tests.

An identifier is the name of an argument, such as ``faults.crashes``. No fact contains one of our
sentences, so that reports can be reworded. An argument that has its default value is left out.
"""

import json
from collections.abc import Iterator, Mapping
from dataclasses import fields
from typing import Any

from paxiom.impl.protocol import Fairness
from paxiom.impl.transition_system import TransitionSystem
from paxiom.model_check.base.json_values import Json
from paxiom.model_check.model.model import Model
from paxiom.model_check.model.wording import identifier_of
from paxiom.model_check.semantics.adapter import adapters
from paxiom.model_check.semantics.assumptions import heartbeat_rules
from paxiom.model_check.semantics.constants import HASH_SEED_ADVICE, ConstantReader, constants_of

Facts = dict[str, Json]

AFTER_GST = "after_gst."
CONSTANTS = "constants."
# The facts that do not limit the steps of a model. The fix of a bug may change any of them.
NOT_ENVIRONMENT = "name", "protocol", "properties", "refines", "symmetry", "fairness", "heartbeats"


def facts_of(model: Model, timers: Mapping[str, Fairness] | None = None) -> Facts:
    """Return the facts of a model. Those with ``after_gst.`` say what changes at GST.

    ``timers`` names the timers that are not weakly fair, if a search has found them.
    """
    facts = _facts_of_phase(model)
    if model.after_gst:
        after = _facts_of_phase(model.after_gst)
        for name in facts | after:
            if facts.get(name) != after.get(name):
                facts[AFTER_GST + name] = after.get(name)
    for prop in model.all_properties:
        facts[f"properties.{prop.name}"] = prop.kind.name
    for prop in model.only_before_gst:
        if prop.kind.is_safety:
            facts[f"properties.{prop.name}.ends_at_gst"] = True
    if model.has_shared_variables:
        system = model.system
        facts |= _domains(system)
        if model.has_liveness:
            timers = {name: action.fairness for name, action in system.actions.items()}
    if timers:
        facts |= {f"fairness.{name}": strength.name for name, strength in timers.items()}
    return facts


def _domains(system: TransitionSystem[Any]) -> Facts:
    """Return the values over which the parameters of each action range."""
    facts: Facts = {}
    for name, action in system.actions.items():
        # A domain that is a function depends only on constants.
        fixed = [set(domain) for domain in action.domains if not callable(domain)]
        if fixed:
            facts.update(ConstantReader().leaves(f"domains.{name}", fixed))
    return facts


def environment_in(facts: Facts, *, with_gst: bool) -> Facts:
    """Return the facts that decide which steps a search admits."""
    return {
        name: value
        for name, value in facts.items()
        if with_gst or not name.startswith(AFTER_GST)
        if name.removeprefix(AFTER_GST).partition(".")[0] not in NOT_ENVIRONMENT
    }


def differences(old: Mapping[str, Json], new: Mapping[str, Json]) -> Iterator[str]:
    """Name each value that differs, also in nested dicts: ``faults.crashes: from 2 to 1``."""
    for name in {**new, **old}:
        if isinstance(old.get(name), dict) and isinstance(new.get(name), dict):
            yield from (f"{name}: {difference}" for difference in differences(old[name], new[name]))
        elif _text(old, name) != _text(new, name):
            advice = f" ({HASH_SEED_ADVICE})" if _may_be_reordered(old, new, name) else ""
            yield f"{name}: from {_text(old, name)} to {_text(new, name)}{advice}"


def _may_be_reordered(old: Mapping[str, Json], new: Mapping[str, Json], name: str) -> bool:
    """Whether two lists, or the checksums of two long lists, may differ only in their order."""
    if name == "crc32":
        return bool(old.get("len") == new.get("len"))
    return isinstance(new.get(name), list) and sorted(_text(old, name)) == sorted(_text(new, name))


def _text(facts: Mapping[str, Json], name: str) -> str:
    return json.dumps(facts[name], ensure_ascii=False, default=repr) if name in facts else "unset"


def _facts_of_phase(model: Model) -> Facts:
    facts: Facts = {
        "name": model.name,
        "protocol": model.protocol_name,
        "nodes": model.nodes,
        **{f"roles.{name}": protocol.nodes for name, protocol in model.roles.items()},
        **_arguments("network", model.network),
        **_arguments("faults", model.faults),
        **{f"timer_budgets.{name}": n for name, n in sorted(model.timer_budgets.items())},
    }
    for number, workload in enumerate(model.workloads):
        facts[f"requests.{number}.nodes"] = model.select(workload.nodes)
        facts[f"requests.{number}.commands"] = workload.commands
        facts[f"requests.{number}.per_node"] = workload.per_node
    if model.rounds:
        facts["rounds.period"] = model.rounds.period
        facts["rounds.backoff"] = model.rounds.backoff
        facts["rounds.is_stale"] = model.drops_only_stale
    if model.synchrony:
        facts["election_timers"] = model.election_timers
        facts["heartbeats"] = heartbeat_rules(model)
        facts["empty_at_gst"] = model.synchrony.empty_at_gst
        facts["backlog"] = model.backlog
    facts |= _optional_facts(model)
    constants = {CONSTANTS + name: value for name, value in constants_of(model).items()}
    return {name: ConstantReader().plain(value) for name, value in facts.items()} | constants


def _optional_facts(model: Model) -> Facts:
    """Return the facts that are recorded only if they are set."""
    assumed = list(model.assumptions)
    for adapter in adapters(model):
        assumed += adapter.assumptions
    optional = {
        "bounds": list(_bounds(model)),
        "skew": model.skew,
        "roles_without_clocks": model.roles_without_clocks,
        "fair_restarts": model.fair_restarts,
        "symmetry": model.symmetry_sets,
        "assumptions": list(dict.fromkeys(map(identifier_of, assumed))),
        "refines": model.refinement.scope.system.name if model.refinement else None,
    }
    return {name: value for name, value in optional.items() if value}


def _arguments(prefix: str, record: Any) -> Facts:
    """Return the fields of a dataclass that differ from their defaults."""
    return {
        f"{prefix}.{field.name}": getattr(record, field.name)
        for field in fields(record)
        if getattr(record, field.name) != field.default
    }


def _bounds(model: Model) -> Iterator[str]:
    """Yield an identifier for each of :attr:`Model.bound_names`, in the same order."""
    for bound in model.bounds:
        name = identifier_of(bound.name)
        yield f"{bound.role}: {name}" if bound.role else name
    if model.rounds:
        yield f"rounds.max_gap={model.rounds.max_gap}"
    if model.network.capacity is not None:
        yield "network.capacity"
