"""The comparison of surfaces finds each kind of break, and accepts compatible changes."""

import sys
from collections.abc import Callable
from dataclasses import dataclass
from importlib import import_module, invalidate_caches
from pathlib import Path
from typing import Annotated, Literal

import pytest
from cyclopts import App, Parameter
from msgspec import Struct, field
from msgspec.inspect import type_info

from support.helpers.surface.command import command_facts
from support.helpers.surface.deliberate import problems_with
from support.helpers.surface.facts import Surface, breaks, parsed, text_of
from support.helpers.surface.outputs import keys_of_type
from support.helpers.surface.python import Describer, names_of

CORE = """
from abc import ABC, abstractmethod
from dataclasses import dataclass, field
from enum import Enum
from os.path import join

LIMIT = 3

class Refused(ValueError): pass

class Timer(Enum):
    RETRY = "retry"
    BEAT = "beat"

@dataclass(frozen=True)
class Vote:
    term: int
    voters: frozenset = field(default_factory=frozenset)
    # more fields

@dataclass
class Entry:
    command: str
    # entry's fields

class Rules(ABC):
    @abstractmethod
    def start(self, node, /): pass
    def may_vote(self, server, term): pass
    @property
    def size(self): pass

class Election(Rules):
    def is_won(self, votes): pass

class Log:
    def __len__(self): pass
    def append(self, entry): pass

def search(model, depth=1, *, seed=0, vote=Vote(1), key=lambda: 0): pass
def first(items, /): pass
def _helper(): pass
"""
OPENS_RULES = "class Rules(ABC):\n"
MAY_VOTE = "    def may_vote(self, server, term): pass\n"
IS_WON = "    def is_won(self, votes): pass\n"
FIRST = "def first(items, /): pass\n"

Compare = Callable[..., set[str]]


@pytest.fixture
def broken_by(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Compare:
    """Release a package, replace texts in its module, and return the names that this breaks."""
    monkeypatch.syspath_prepend(tmp_path)
    monkeypatch.setattr(sys, "dont_write_bytecode", True)
    package = tmp_path / "toy"
    package.mkdir()
    (package / "internal.py").write_text(f"{FIRST}class Base:\n{MAY_VOTE}")

    def surface(core: str, exports: str, released: Surface) -> Surface:
        (package / "core.py").write_text(core)
        (package / "__init__.py").write_text(f"from toy.core import {exports}")
        for name in ("toy", "toy.core", "toy.internal"):
            sys.modules.pop(name, None)
        invalidate_caches()
        module = import_module("toy.core")
        objects = names_of(import_module("toy"), released) | names_of(module, released)
        return Describer("toy", objects, [module.Rules]).surface()

    def compare(*edits: tuple[str, str], exports: str = "Rules, Log") -> set[str]:
        released = parsed(text_of(surface(CORE, "Rules, Log", {})))
        core = CORE
        for old, new in edits:
            assert old in core
            core = core.replace(old, new)
        found = breaks(released, surface(core, exports, released))
        return {fact.partition(": ")[0].removeprefix("toy.") for fact in found}

    return compare


BREAKS = {
    "function removed": (FIRST, "", "core.first"),
    "constant removed": ("LIMIT = 3", "", "core.LIMIT"),
    "class renamed": ("class Election", "class Ballot", "core.Election"),
    "parameter renamed": ("depth=1", "steps=1", "core.search"),
    "keyword renamed": ("seed=0", "salt=0", "core.search"),
    "parameter removed": ("seed=0, ", "", "core.search"),
    "parameter moved": ("depth=1", "width=1, depth=1", "core.search"),
    "parameter made required": ("seed=0", "seed", "core.search"),
    "parameter made keyword-only": ("depth=1, *", "*, depth=1", "core.search"),
    "parameter made positional-only": ("model, ", "model, /, ", "core.search"),
    "required parameter added": ("seed=0", "seed=0, limit", "core.search"),
    "default changed": ("depth=1", "depth=2", "core.search"),
    "default record changed": ("Vote(1)", "Vote(2)", "core.search"),
    "unnamed default removed": ("key=lambda: 0", "key", "core.search"),
    "function made async": ("def first", "async def first", "core.first"),
    "rule renamed": ("may_vote", "can_vote", "Rules.may_vote"),
    "rule's parameters swapped": ("server, term", "term, server", "Rules.may_vote"),
    "rule given an optional parameter": ("votes)", "votes, term=0)", "core.Election.is_won"),
    "rule made abstract": (
        IS_WON,
        f"    @abstractmethod\n{IS_WON}",
        "core.Election.__abstractmethods__",
    ),
    "inherited rule hidden": (IS_WON, f"{IS_WON}    may_vote = None\n", "core.Election.may_vote"),
    "inherited rule changed": (
        IS_WON,
        IS_WON + MAY_VOTE.replace(", term", ""),
        "core.Election.may_vote",
    ),
    "property removed": ("def size", "def _size", "Rules.size"),
    "operator removed": ("__len__", "length", "Log.__len__"),
    "enum member removed": ('BEAT = "beat"', "", "core.Timer.BEAT"),
    "enum value changed": ('"beat"', '"heartbeat"', "core.Timer.BEAT"),
    "field's default changed": ("=frozenset)", "=tuple)", "core.Vote.__init__"),
    "required field added": ("# entry's fields", "term: int", "core.Entry.__init__"),
    "exception's base changed": ("(ValueError)", "(Exception)", "core.Refused"),
}
COMPATIBLE = {
    "nothing": [],
    "name added": [("LIMIT = 3", "LIMIT = 3\nOTHER = 4")],
    "private name removed": [("def _helper(): pass", "")],
    "import removed": [("from os.path import join", "")],
    "optional parameter added": [("depth=1", "depth=1, width=1"), ("entry)", "entry, sync=True)")],
    "keywords reordered": [("seed=0, vote=Vote(1)", "vote=Vote(1), seed=0")],
    "parameter made optional": [("items, /", "items=(), /")],
    "keyword made positional too": [("*, seed=0", "seed=0, *")],
    "positional-only parameter renamed": [("items, /", "values, /"), ("node, /", "name, /")],
    "optional field added": [("# more fields", "weight: int = 1")],
    "enum member added": [('BEAT = "beat"', 'BEAT = "beat"\n    LEASE = "lease"')],
    "base class inserted": [("(ValueError)", "(UnicodeError)")],
    "rule moved to a public base": [(IS_WON, "    pass\n"), (OPENS_RULES, OPENS_RULES + IS_WON)],
    "rule moved to an internal base": [
        (MAY_VOTE, ""),
        (OPENS_RULES, "from toy.internal import Base\nclass Rules(Base, ABC):\n"),
    ],
    "function moved and imported": [(FIRST, "from toy.internal import first\n")],
}


@pytest.mark.parametrize("change", BREAKS)
def test_a_break_is_reported_once(change: str, broken_by: Compare) -> None:
    old, new, name = BREAKS[change]

    assert broken_by((old, new)) == {name}


@pytest.mark.parametrize("change", COMPATIBLE)
def test_a_compatible_change_is_accepted(change: str, broken_by: Compare) -> None:
    assert not broken_by(*COMPATIBLE[change])


def test_an_export_may_be_added_but_not_removed(broken_by: Compare) -> None:
    assert not broken_by(exports="*")
    assert "Log" in broken_by(exports="Rules")


def test_a_subclass_that_leaves_its_base_loses_what_it_inherited(broken_by: Compare) -> None:
    lost = broken_by(("Election(Rules)", "Election"))

    assert {"core.Election", "core.Election.may_vote", "core.Election.size"} <= lost


def test_a_renamed_field_breaks_its_readers_and_its_constructor(broken_by: Compare) -> None:
    assert broken_by(("voters:", "nodes:")) == {"core.Vote.voters", "core.Vote.__init__"}


def surface_of_command(function: Callable[..., None]) -> Surface:
    app = App(name="toy")
    app.command(function, name="run")
    return dict(command_facts("toy", app, app))


def test_changes_to_a_command_are_found() -> None:
    def old(
        file: str = "",
        /,
        *,
        quiet: Annotated[bool, Parameter(alias="-q")] = False,
        form: Literal["text", "html"] = "text",
        depth: int = 1,
        seed: int = 0,
    ) -> None: ...

    def new(
        file: str,
        /,
        *,
        quiet: Annotated[bool, Parameter(negative=())] = False,
        form: Literal["text", "json"] = "text",
        depth: int = 2,
        salt: int = 0,
    ) -> None: ...

    assert breaks(surface_of_command(old), surface_of_command(new)) == {
        "toy run --depth: = 1": "is now toy run --depth: = 2",
        "toy run --form html": "is gone",
        "toy run --no-quiet: flag = False": "is gone",
        "toy run --seed: = 0": "is gone",
        "toy run -q: flag = False": "is gone",
        "toy run argument 1: = ''": "is now toy run argument 1",
        "toy run needs: only()": "is now toy run needs: only(argument 1)",
    }


def test_a_command_may_gain_options_and_defaults() -> None:
    def old(file: str, /, *, form: Literal["text", "html"] = "text") -> None: ...

    def new(
        path: str = "", /, *, form: Literal["text", "html", "json"] = "text", seed: int = 0
    ) -> None: ...

    assert not breaks(surface_of_command(old), surface_of_command(new))


def test_a_nested_key_of_json_is_found_under_the_name_that_is_printed() -> None:
    @dataclass
    class OldStep:
        node: str
        action: str

    class NewStep(Struct):
        node_name: str = field(name="node")
        action: str = field(name="event")

    old = dict(keys_of_type("steps", type_info(list[OldStep] | None)))
    new = dict(keys_of_type("steps", type_info(tuple[NewStep, ...])))

    assert breaks(old, new) == {"steps[].action": "is gone"}


FOUND = {"toy.first: def(items, /)": "is gone", "toy.LIMIT": "is gone"}
CHANGELOG = "# Changelog\n\n## No more limits\n\n```python\n# A comment\n```\n"


def problems(heading: str, *facts: str) -> list[str]:
    entry = f"[[break]]\nheading = {heading!r}\nfacts = {list(facts)!r}"
    return list(problems_with(FOUND, entry, CHANGELOG))


def test_only_the_listed_breaks_are_accepted() -> None:
    assert not problems("No more limits", *FOUND)
    assert problems("No more limits", "toy.first: def(items, /)") == ["toy.LIMIT\n    is gone"]
    assert len(list(problems_with(FOUND, "", CHANGELOG))) == 2


@pytest.mark.parametrize("heading", ["No more", "A comment"])
def test_a_deliberate_break_needs_its_heading_in_the_changelog(heading: str) -> None:
    (problem,) = problems(heading, *FOUND)

    assert heading in problem


def test_a_listed_break_that_has_not_happened_is_refused() -> None:
    (problem,) = problems("No more limits", *FOUND, "toy.search")

    assert "toy.search" in problem
