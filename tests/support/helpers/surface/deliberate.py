"""Compare the breaks that a test has found with those that were made on purpose.

tests/released/breaks.toml lists the latter, each with the heading in the changelog under which
users find how to upgrade.
"""

import re
import tomllib
from collections.abc import Iterator, Mapping

FENCED_CODE = re.compile(r"^ *```.*?^ *```", re.MULTILINE | re.DOTALL)  # its comments start with #
HEADING = re.compile(r"^#+ (.+)$", re.MULTILINE)


def problems_with(found: Mapping[str, str], breaks_toml: str, changelog: str) -> Iterator[str]:
    """Describe each break in ``found`` that is not listed, and each mistake in the list."""
    entries = tomllib.loads(breaks_toml).get("break", [])
    listed = {fact for entry in entries for fact in entry["facts"]}
    for fact, change in found.items():
        if fact not in listed:
            yield f"{fact}\n    {change}"
    headings = HEADING.findall(FENCED_CODE.sub("", changelog))
    for entry in entries:
        if entry["heading"] not in headings:
            yield f"breaks.toml names the heading {entry['heading']!r}, which CHANGELOG.md lacks"
        for fact in entry["facts"]:
            if fact not in found:
                yield f"breaks.toml lists {fact!r}, which is not broken: remove it"
