"""ARCHITECTURE.md: the table of the reading path names code that exists."""

import ast
import re
from pathlib import Path

import pytest

from support.helpers.checkout import SOURCE

TABLE = (SOURCE / "ARCHITECTURE.md").read_text().partition("| small checker |")[2].split("\n\n")[0]


def defined_in(path: Path) -> set[str]:
    nodes = ast.walk(ast.parse(path.read_text()))
    return {node.name for node in nodes if isinstance(node, ast.FunctionDef | ast.ClassDef)}


def test_the_table_covers_the_small_checker() -> None:
    first_column = "".join(re.findall(r"^\| (.*?) \|", TABLE, re.MULTILINE))
    mutant = {"PersistsLast", "order_effects"}

    listed = set(re.findall(r"`(\w+)`", first_column))

    assert listed == defined_in(SOURCE / "examples" / "small_checker.py") - mutant


@pytest.mark.thorough
def test_each_counterpart_is_in_the_file_that_it_links_to() -> None:
    links = re.findall(r"\[`([\w.]+)`\]\((.*?)\)", TABLE)

    assert links
    for name, path in links:
        assert set(name.split(".")) <= defined_in(SOURCE / path), name
