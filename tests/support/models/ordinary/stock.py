"""A replicated service: a stock of one item. The flaw sells it twice."""

from dataclasses import dataclass

from paxiom import always, replicated


@dataclass(frozen=True)
class Stock:
    """Sells items while it has any."""

    least: int
    initial: int = 1

    def apply(self, left: int, customer: str) -> tuple[int, str]:
        return (left - 1, customer) if left > self.least else (left, "sold out")

    def describe(self, left: int) -> str:
        return f"{left} left"


@always
def never_oversold(left):
    return left >= 0


def model(*, flawed: bool = False):
    return replicated(Stock(-1 if flawed else 0), ["ann", "bob"], never_oversold)
