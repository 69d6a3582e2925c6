"""Finds the strings with which a property compares, although no state can hold them.

In ``not (a == "leader" and b == "leadr")`` each comparison is evaluated, but the last one is always
false. That alone is no mistake, since an invariant often names a state that only a bug can reach,
as in ``status != "corrupt"``. But then some other code names that string too. So a string is a
*suspect* if it occurs only where properties compare with it. It may still be computed, like the
name "n2", so a suspect is cleared as soon as a state holds it.

A handler may well test for a message that only another variant sends. Its string is therefore a
suspect only if it is nearly one that the model does name, as "vot" is nearly "vote".
"""

import ast
import gc
from collections.abc import Collection, Iterable, Iterator
from difflib import get_close_matches
from enum import Enum
from pathlib import Path
from types import FunctionType, ModuleType
from typing import NamedTuple

from paxiom.model_check.explore.diagnostics.compared_strings import (
    Compared,
    comparisons_in,
    in_checking_code,
    in_handlers,
    literals_in,
)
from paxiom.model_check.explore.diagnostics.sources import (
    further_trees,
    name_read_by,
    nearest_trees,
    nodes_in,
    text_of,
)
from paxiom.model_check.explore.result import Gap
from paxiom.model_check.model.caveats import Unexercised
from paxiom.model_check.model.model import Model

NEARLY = 0.8  # the least similarity of a misspelling to the right word, by difflib


class Words(NamedTuple):
    """The strings in some code or some values, and the names that reflection could make strings of.

    A member of a plain ``Enum`` equals no string, so its value is only among the names.
    """

    strings: set[str]
    names: set[str]

    def match(self, compared: Compared) -> bool:
        """Whether a comparison could find its string here."""
        is_name = compared.sees_names and compared.is_among(self.names)
        return is_name or compared.is_among(self.strings)


class Spelling:
    """Looks for the suspects of a model in the values that a search meets.

    Attributes:
        missing: The suspects that no value has held, each known by the problem of its finding.
    """

    def __init__(self, model: Model) -> None:
        self._suspects = _suspects_of(model)
        self.missing = {finding.problem for finding in self._suspects.values()}

    def look_at(self, values: Iterable[object]) -> None:
        """Note the strings in some states, messages or observations."""
        if self.missing:
            words = held_in(values)
            self.missing -= {
                finding.problem
                for suspect, finding in self._suspects.items()
                if words.match(suspect)
            }

    def gaps(self) -> list[Gap]:
        """Return a gap for each suspect, which is open if the suspect is still missing."""
        return [
            Gap(finding, finding.problem in self.missing) for finding in self._suspects.values()
        ]


def _suspects_of(model: Model) -> dict[Compared, Unexercised]:
    """Return each suspect, with the finding that applies unless a state holds it."""
    files = nearest_trees(model)
    suspects: dict[Compared, Unexercised] = {}
    for find in in_checking_code, in_handlers:
        for literal, string, meant in _unknown(model, files, find(model, files)):
            if meant or find is in_checking_code:
                file = next((files[tree] for tree in files if literal in nodes_in(tree)), "")
                problem = (
                    f"{Path(file).name}:{literal.lineno} compares with {string.text!r}, which no "
                    "state has held and no other code names"
                )
                advice = ": check its spelling" + (f" (did you mean {meant}?)" if meant else "")
                suspects.setdefault(string, Unexercised(f"unknown {string.text}", problem, advice))
    return suspects


def _unknown(
    model: Model, files: Iterable[ast.Module], compared: dict[ast.expr, Compared]
) -> Iterator[tuple[ast.expr, Compared, str]]:
    """Yield the strings that nothing else names, each with the one that was probably meant."""
    if not compared:
        return
    known = [held_in([model.protocol, model.nodes, model.commands]), _named_in(files, compared)]

    def is_known(string: Compared) -> bool:
        return any(words.match(string) for words in known)

    if not all(map(is_known, compared.values())):
        known.append(_named_in(further_trees(model), compared))
    others = sorted({text for words in known for text in words.strings})
    for literal, string in compared.items():
        if not is_known(string):
            yield literal, string, "".join(get_close_matches(string.text, others, 1, NEARLY))


def held_in(values: Iterable[object]) -> Words:
    """Return the words anywhere inside some values."""
    words = Words(set(), set())
    seen: set[int] = set()
    pending = list(values)
    while pending:
        value = pending.pop()
        if id(value) in seen or isinstance(value, type | ModuleType | FunctionType):
            continue
        seen.add(id(value))
        words.names.add(type(value).__name__)
        if isinstance(value, Enum):
            words.names.update((value.name, str(value.value)))
        if isinstance(value, str):
            words.strings.add(str.__str__(value))
        elif isinstance(value, dict):  # the collector does not list keys that are strings
            pending += (*value, *value.values())
        elif not isinstance(value, Enum):
            pending += gc.get_referents(value)
    return words


def _named_in(trees: Iterable[ast.Module], compared: Collection[ast.AST]) -> Words:
    """Return the words in some code, apart from the literals that are ``compared``.

    Nor do the comparisons in other functions count, since those may be properties that are not
    checked this time, and have the same typo. The methods of a protocol do count.
    """
    nodes = {node for tree in trees for node in nodes_in(tree)}.difference(compared)
    classes = [node for node in nodes if isinstance(node, ast.ClassDef)]
    for function in nodes.difference(*map(nodes_in, classes)):
        if isinstance(function, ast.FunctionDef | ast.Lambda):
            for _, operand, _ in comparisons_in(function):
                nodes.difference_update(literals_in(operand))
    names = {text_of(node) or name_read_by(node) or "" for node in nodes}
    strings = {node.arg or "" for node in nodes if isinstance(node, ast.keyword)}
    for kind in classes:
        bases = list(map(name_read_by, kind.bases))
        if bases == ["Enum"]:
            nodes.difference_update(nodes_in(kind))
        elif bases == ["StrEnum"]:  # auto() gives each member its name in lower case
            strings |= {node.id.lower() for node in nodes_in(kind) if isinstance(node, ast.Name)}
    return Words(strings | {text_of(node) or "" for node in nodes}, names)
