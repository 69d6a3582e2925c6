"""Two-phase commit from examples/tla/transaction_commit.py, and its counts in closed form.

While the transaction manager is undecided, each resource manager is independently in one of 4
situations: working; aborted by choice; prepared; prepared and known to be. The first enables two
steps, and the last two enable one each (Prepared may be redelivered). After a commit, all were
known to be prepared, and each is in one of 2: prepared or committed. After an abort, each is in one
of 6: working, aborted by choice or on message, prepared, known to be, and each of the last two
aborted. Each can receive the abort message repeatedly, and the first enables two more steps.
"""

from math import comb

from paxiom.model_check.model.model import Model
from transaction_commit import model


def two_phase(resource_managers: int) -> Model:
    """Two-phase commit among interchangeable resource managers."""
    return model(managers=resource_managers)


def states_by_hand(n: int) -> int:
    """Distinct states with ``n`` resource managers."""
    return int(4**n + 2**n + 6**n)


def transitions_by_hand(n: int) -> int:
    """Count the transitions: those of the resource managers, then the transaction manager's."""
    undecided = 4 * n * 4 ** (n - 1) + 4**n + 1
    return int(undecided + n * 2**n + 8 * n * 6 ** (n - 1))


def orbits_by_hand(n: int) -> int:
    """Distinct states up to the names of resource managers: multisets of situations."""
    return comb(n + 3, 3) + comb(n + 1, 1) + comb(n + 5, 5)
