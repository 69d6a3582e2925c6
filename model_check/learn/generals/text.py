"""The output of ``paxiom learn generals``."""

from collections.abc import Iterator
from itertools import chain, repeat

from rich.text import Text

from paxiom.model_check.learn.generals.strategies import (
    TraitorMessage,
    TraitorStrategy,
    indistinguishable,
)
from paxiom.model_check.view.text.layout import BAD, HEAD, hang, rows, table

IMPOSSIBILITY = (
    "No algorithm works for three generals. n2 receives the same messages in both executions. In "
    "the first, n2 must attack because n1 is loyal, so n2 also attacks in the second. In the "
    "second, n3 is ordered to retreat, and by the same argument must retreat. The two loyal "
    "lieutenants therefore disagree."
)


def generals_lines(title: str, strategy: TraitorStrategy | None, width: int) -> Iterator[Text]:
    """Yield the verdict and, if the traitors succeed, their strategy."""
    if strategy is None:
        yield from hang(Text("HOLDS  ", "bold green"), f"{title}: whatever the traitors do", width)
        return
    yield from hang(Text("VIOLATED  ", BAD), f"{title}: {strategy.violation}", width)
    yield Text()
    order = [f"n1 tells everybody to {strategy.order.value}"] if strategy.order else []
    fields = {
        "traitors": [", ".join(strategy.traitors)],
        "order": order,
        "messages": map(_sentence, strategy.messages),
        "outcome": [
            f"{general} decides to {order.value}" for general, order in strategy.obeyed.items()
        ],
    }
    for label, texts in fields.items():
        yield from rows(zip(chain([label], repeat("")), texts, strict=False), width)


def _sentence(message: TraitorMessage) -> str:
    source = "".join(f" that {each} said" for each in message.sources)
    return f"{message.by} tells {message.to}{source or ' to'} {message.order.value}"


def indistinguishable_lines(width: int) -> Iterator[Text]:
    """Yield two executions with three generals side by side."""
    first, second = indistinguishable()
    yield Text()
    yield Text("Two executions that are indistinguishable to n2", HEAD)
    headers = ("", "n3 is the traitor", "n1 is the traitor")
    yield from table(
        headers,
        [
            (f"{relays[-1]} tells {to}", one.value, other.value)
            for (relays, to, one), (_, _, other) in zip(first, second, strict=True)
        ],
    )
    yield Text()
    yield from hang("", IMPOSSIBILITY, width)
