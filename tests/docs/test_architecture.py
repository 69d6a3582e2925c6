"""ARCHITECTURE.md: its tables and recipes name code that exists."""

import ast
import re
from pathlib import Path

import pytest

from paxiom.model_check.explore.plan import Explorer
from paxiom.model_check.explore.walks.result import WalkKind
from support.helpers.checkout import SOURCE
from support.helpers.command import Run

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


def test_each_name_in_a_recipe_is_in_the_file_that_it_links_to() -> None:
    recipes = (SOURCE / "ARCHITECTURE.md").read_text().partition("## Where to change what")[2]
    places = re.findall(r"`(\w+)`\s+in\s+\[[^]]*\]\((\S*?\.py)\)", recipes)

    assert {"OPTIONS", "CHECK_OPTIONS", "state_after_fault"} <= {name for name, _ in places}
    for name, path in places:
        assert re.search(rf"\b{name}\b", (SOURCE / path).read_text()), name


def test_the_table_of_searches_has_every_explorer_and_every_kind_of_walk() -> None:
    page = (SOURCE / "ARCHITECTURE.md").read_text()
    table = page.partition("| search or walk |")[2].split("\n\n")[0]
    listed = set(re.findall(r"^\| \[.*?\]\(model_check/explore/(.*?)\.py\)", table, re.MULTILINE))
    files = {
        Explorer.REFERENCE: "reference/explorer",
        Explorer.PLAIN: "reference/plain",
        Explorer.BATCHED: "transition_systems/batched",
        Explorer.ENGINE: "engine/explorer",
        Explorer.RAY: "engine/on_ray",
        WalkKind.UNIFORM: "walks/uniform",
        WalkKind.WEIGHTED: "walks/schedule",
        WalkKind.PHASES: "walks/phases",
    }

    assert {files[each] for each in (*Explorer, *WalkKind)} <= listed


def test_the_first_counterexample_is_short_and_cites_the_handlers(paxiom: Run) -> None:
    page = (SOURCE / "ARCHITECTURE.md").read_text()
    (command,) = re.findall(r"`paxiom (check paxos --mutant .*?)`", page)
    trace = paxiom(*command.split()).out.partition("Violation")[0]
    cited = re.findall(r"([\w/]+)\.py:\d+", trace)

    assert "agreement, after 10 steps" in trace
    assert len(cited) == 10
    assert cited.count("impl/paxos") == 8  # the other two steps apply the broken rule
