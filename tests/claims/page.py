"""The tables in docs/cases/claims.md, one per topic. ``make docs`` generates them."""

import re
from collections import Counter
from collections.abc import Iterator

from claims.loader import Claim, ClaimVerdict, topics

HEAD = "| | claim | verdict | shown by | more |\n|---:|---|---|---|---|\n"


def tables() -> Iterator[str]:
    """Format the number of claims, and a table per topic."""
    verdicts = Counter(claim.verdict for topic in topics() for claim in topic.claims)
    counts = ", ".join(f"{verdicts[each]} {each}" for each in ClaimVerdict)
    yield f"\n{verdicts.total()} claims: {counts}.\n"
    for topic in topics():
        yield f"\n## {topic.title}\n\n{HEAD}"
        yield from map(_row, topic.claims)
    yield "\n"


def _row(claim: Claim) -> str:
    verdict = claim.verdict.value
    answer = f"**{verdict}**{claim.answer[len(verdict) :]}"
    command = claim.run if claim.run.startswith("python ") else f"paxiom {claim.run}"
    evidence = f"`{command}`: {claim.scope}"
    more = re.sub(r"docs/([\w-]+)/([\w-]+\.md)", r"[\2](../\1/\2)", claim.source)
    return f"| {claim.number} | {claim.statement} | {answer} | {evidence} | {more} |\n"
