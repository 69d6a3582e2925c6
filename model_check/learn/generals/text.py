"""What ``paxiom learn generals`` prints."""

from collections.abc import Iterator
from itertools import chain, repeat

from rich.text import Text

from paxiom.model_check.learn.generals.strategies import Betrayal, Lie, indistinguishable
from paxiom.model_check.view.text.layout import BAD, HEAD, hang, rows, table

WHY = (
    "No algorithm works for three generals. n2 receives the same messages in both executions. In "
    "the first he must attack, since n1 is loyal, so he attacks in the second, too. There n3 was "
    "ordered to retreat, and by the same argument he retreats."
)


def generals_lines(question: str, found: Betrayal | None, width: int) -> Iterator[Text]:
    """Yield the verdict and, if the traitors succeed, their strategy."""
    if found is None:
        yield from hang(
            Text("HOLDS  ", "bold green"), f"{question}: whatever the traitors do", width
        )
        return
    yield from hang(Text("VIOLATED  ", BAD), f"{question}: {found.breaks}", width)
    yield Text()
    order = [f"n1 tells everybody to {found.order.value}"] if found.order else []
    parts = {
        "traitors": [", ".join(found.traitors)],
        "order": order,
        "lies": map(_sentence, found.lies),
        "so": [f"{who} decides to {order.value}" for who, order in found.obeyed.items()],
    }
    for label, texts in parts.items():
        yield from rows(zip(chain([label], repeat("")), texts, strict=False), width)


def _sentence(lie: Lie) -> str:
    source = "".join(f" that {each} said" for each in lie.sources)
    return f"{lie.by} tells {lie.to}{source or ' to'} {lie.order.value}"


def indistinguishable_lines(width: int) -> Iterator[Text]:
    """Yield two executions with three generals side by side."""
    first, second = indistinguishable()
    yield Text()
    yield Text("Two executions that are indistinguishable to n2", HEAD)
    heads = ("", "n3 is the traitor", "n1 is the traitor")
    yield from table(
        heads,
        [
            (f"{through[-1]} tells {to}", one.value, other.value)
            for (through, to, one), (_, _, other) in zip(first, second, strict=True)
        ],
    )
    yield Text()
    yield from hang("", WHY, width)
