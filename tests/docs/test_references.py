"""The pages and headings that messages and docstrings name exist."""

import ast
import re
from collections.abc import Iterator

from support.helpers.checkout import SOURCE

PACKAGES = ("impl", "model_check", "proofs", "spec")
# Our pages are at most one folder deep. A longer path cites the docs of another project.
REFERENCE = re.compile(r'(?:"([^"]+)" in )?(docs/(?:[\w-]+/)?[\w-]+\.md)')


def references() -> Iterator[tuple[str, str]]:
    """Yield each page that a string names, after its heading or an empty string."""
    for package in PACKAGES:
        for file in (SOURCE / package).rglob("*.py"):
            source = file.read_text(encoding="utf-8")
            for node in ast.walk(ast.parse(source if "docs/" in source else "")):
                if isinstance(node, ast.Constant) and isinstance(node.value, str):
                    yield from REFERENCE.findall(" ".join(node.value.split()))


def exists(heading: str, page: str) -> bool:
    file = SOURCE / page
    return file.is_file() and (not heading or f"# {heading}\n" in file.read_text(encoding="utf-8"))


def test_every_page_and_heading_that_the_code_names_exists() -> None:
    named = set(references())

    assert ("Counters that grow", "docs/liveness/fairness.md") in named
    assert [reference for reference in named if not exists(*reference)] == []
