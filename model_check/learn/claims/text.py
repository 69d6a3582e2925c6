"""The output of ``paxiom learn claims``."""

from collections.abc import Iterable, Iterator

from rich.text import Text

from paxiom.model_check.learn.claims import Claim, Topic
from paxiom.model_check.view.text.layout import DIM, HEAD, hang, row


def topics_lines(topics: Iterable[Topic], width: int) -> Iterator[Text]:
    """List claims with their verdicts, by topic."""
    for topic in topics:
        yield Text(topic.title, HEAD)
        for claim in topic.claims:
            yield from _statement_lines(claim, width)
        yield Text()
    yield from hang("", "To see the evidence for a claim, run `paxiom learn claims NUMBER`.", width)


def claim_lines(claim: Claim, width: int) -> Iterator[Text]:
    """Show a claim and its evidence."""
    yield from _statement_lines(claim, width)
    yield Text()
    fields = {
        "tutorial": claim.tutorial,
        "source": claim.source,
        "shown by": f"paxiom {claim.run} ({claim.scope})",
        "compare with": f"paxiom {claim.control}" if claim.control else "",
    }
    for label, text in fields.items():
        if text:
            yield from row(label, text, width)


def _statement_lines(claim: Claim, width: int) -> Iterator[Text]:
    yield from hang(Text(f"{claim.number:>5}  ", HEAD), claim.statement, width)
    yield from hang(" " * 7, Text(claim.answer, DIM), width)
