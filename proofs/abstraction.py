"""Proof obligations of a refinement between specs: one for the initial state, and one per action.

The invariants of the concrete spec may be assumed, since they are proved separately.
"""

from collections.abc import Iterator

from paxiom.proofs.obligations import Obligation, guards, initial_conditions, named
from paxiom.spec.logic.abstraction import Abstraction
from paxiom.spec.logic.system import System


def abstraction_obligations(system: System, abstraction: Abstraction) -> Iterator[Obligation]:
    """Yield the obligations that make ``system`` a refinement of the abstract spec."""
    abstraction.require_immutable_in(system)
    axioms = named("axiom", system.axioms)
    initial = {**axioms, **initial_conditions(system)}
    yield Obligation(
        name=f"initially: an initial state of {abstraction.abstract.name}",
        given=tuple(initial.values()),
        goal=abstraction.initiation(system.initial),
        parameters=system.initial.parameters,
        sources=tuple(initial),
        symbols=system.initial.symbols,
    )
    for action in system.actions.values():
        given = {**axioms, **named("invariant", system.inductive), **guards(action)}
        yield Obligation(
            name=f"{action.name}: a step of {abstraction.abstract.name}, or stuttering",
            given=tuple(given.values()),
            goal=abstraction.step_refines(action),
            parameters=action.parameters,
            action=action.name,
            sources=tuple(given),
            symbols=action.symbols,
        )
