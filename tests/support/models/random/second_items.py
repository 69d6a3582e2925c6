"""Give a random model a second, unlike item in each list of which it has only one.

A checker that reads only the first timer budget, or that caches a verdict by the kind of its
property, is right about every model that has one budget and one invariant. Only two items that
differ can expose such a fault.

The models are those of :mod:`support.models.random.protocols`. The second items come from a random
stream of their own, so they change nothing else that a seed or Hypothesis draws.
"""

from dataclasses import replace
from random import Random

from paxiom import Bound, Model, Property, Requests
from paxiom.model_check.explore.plan import Options
from paxiom.model_check.explore.reference.explorer import explore
from support.helpers.explorers import assuming_purity
from support.models.random.properties import another_like
from support.models.random.roles import ROLES
from support.oracles.compare_explorers import exhausted

SECOND_BOUND = Bound("phase 1 knows no node", lambda state: state.phase != 1 or not state.known)


def with_second_items(model: Model, random: Random) -> Model:
    """Add to some of the lists of a model. The result may have more states or fewer."""
    if random.random() < 0.4:
        model = replace(model, properties=_paired_properties(model, random))
    if model.bounds and random.random() < 0.6:
        model = replace(model, bounds=tuple(random.sample([*model.bounds, SECOND_BOUND], 2)))
    if model.requests and random.random() < 0.9:
        model = _with_two_workloads(model, random)
    may_have_budgets = not model.temporal_properties
    if may_have_budgets and (model.timer_budgets or random.random() < 0.25):
        timers = random.sample(["tick", "Poke"], 2)
        limits = random.sample([1, 2], 2)
        model = replace(model, timer_budgets=dict(zip(timers, limits, strict=True)))
    return model


@assuming_purity()
def with_second_items_if_small(model: Model, random: Random, max_states: int) -> Model:
    """Add second items, unless a search then needs more than ``max_states`` states."""
    variant = with_second_items(model, random)
    if variant is model:
        return model
    result = explore(variant.without_caches(), Options(max_states=max_states))
    return variant if exhausted(result) else model


def _paired_properties(model: Model, random: Random) -> tuple[Property, ...]:
    """Put another property of the same kind and subject before or after each property."""
    paired: list[Property] = []
    for prop in model.properties:
        paired += random.sample([prop, another_like(prop, random)], 2)
    return tuple(paired)


def _with_two_workloads(model: Model, random: Random) -> Model:
    """Give two groups of nodes unlike limits, and unlike commands if no symmetry forbids that."""
    if len(model.nodes) == 1 or (model.nodes in model.symmetry and not model.roles):
        return model
    first_nodes, other_nodes = ROLES if model.roles else (model.nodes[:1], model.nodes[1:])
    first_limit, other_limit = random.sample([1, 2], 2)
    commands = model.workloads[0].commands
    other_commands = commands if commands in model.symmetry else commands[-1:]
    workloads = (
        Requests(nodes=first_nodes, commands=commands, per_node=first_limit),
        Requests(nodes=other_nodes, commands=other_commands, per_node=other_limit),
    )
    return replace(model, requests=workloads)
