"""Find the state that a spec forgets, to which no lemma can refer afterwards."""

from paxiom.proofs.solving import SatResult, SolverLimits, satisfiable
from paxiom.spec.logic.formulas import implies
from paxiom.spec.logic.system import System, closed

BRIEFLY = SolverLimits(resources=20_000)  # the answer only selects advice


def overwritten(system: System) -> list[str]:
    """Return the relations and variables from which some action may remove a tuple.

    Z3 decides this, since an update that only adds tuples can be written in many ways.
    """
    names = set()
    for action in system.actions.values():
        for name, update in action.updates.items():
            is_kept = implies(system.state[name].contains(update.variables), update.body)
            formulas = (*action.guards, ~closed(update.variables, is_kept))
            result = satisfiable(system, formulas, action.parameters, BRIEFLY)
            if result.answer is not SatResult.UNSAT:
                names.add(name)
    return sorted(names)
