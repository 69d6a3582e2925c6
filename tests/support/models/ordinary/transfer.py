"""A script with ``main``: a transfer between two accounts. The flaw forgets the debit."""

import sys
from dataclasses import dataclass

from paxiom import Model, TransitionSystem, action, always, check


@dataclass(frozen=True)
class Bank(TransitionSystem):
    """Two accounts with one coin."""

    debit: int

    def initial(self):
        yield 1, 0

    @action
    def transfer(self, accounts):
        source, target = accounts
        if source:
            yield source - self.debit, target + 1


@always
def money_is_conserved(accounts):
    return sum(accounts) == 1


def model(*, flawed: bool = False):
    return Model(protocol=Bank(0 if flawed else 1), properties=(money_is_conserved,))


def report_of(built, *, verbose):  # noqa: ARG001 - as in a user's script
    return check(built, workers=1)


def main(argv, *, flawed=False):  # noqa: ARG001 - as in a user's script
    return report_of(model(flawed=flawed), verbose=False)


if __name__ == "__main__":
    sys.exit(main(sys.argv).exit_code)
