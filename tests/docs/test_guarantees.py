"""docs/cluster/guarantees.md: the tests that it cites exist."""

import re

from support.helpers.checkout import SOURCE


def test_every_cited_test_exists() -> None:
    cited = set(re.findall(r"`(test_\w+)`", (SOURCE / "docs/cluster/guarantees.md").read_text()))
    sources = "".join(each.read_text() for each in (SOURCE / "tests").rglob("test_*.py"))

    assert cited
    assert cited <= set(re.findall(r"^def (test_\w+)", sources, re.MULTILINE))
