"""Finds the strings with which a property compares, although no state can hold them.

In ``not (a == "leader" and b == "leadr")`` each comparison is evaluated, but the last one is always
false. That alone is no mistake, since an invariant often names a state that only a bug can reach,
as in ``status != "corrupt"``. But then some other code names that string too. So a string is a
*suspect* if it occurs only where properties compare with it. It may still be computed, like the
name "n2", so a suspect is cleared as soon as a state holds it.

The repair of a design may have removed the only code that named a string. A suspect is therefore a
finding only if it is a misspelling of a word that the model does name, as "leadr" is of "leader".
Any other is a warning, or nothing at all in a handler, which may test for a message that only
another variant sends.
"""

import ast
import gc
from collections.abc import Collection, Iterable, Iterator
from enum import Enum
from pathlib import Path
from types import FunctionType, ModuleType
from typing import NamedTuple

from paxiom.model_check.base.errors import suggestion
from paxiom.model_check.explore.diagnostics.compared_strings import (
    Compared,
    comparisons_in,
    in_checking_code,
    in_handlers,
    literals_in,
)
from paxiom.model_check.explore.diagnostics.sources import (
    further_trees,
    misspelt_word,
    name_read_by,
    nearest_trees,
    nodes_in,
    text_of,
)
from paxiom.model_check.model.caveats import Caveat, Unexercised
from paxiom.model_check.model.model import Model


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


def suspects_of(model: Model) -> dict[Compared, Caveat]:
    """Return each suspect, with the caveat that applies unless a state holds it."""
    files = nearest_trees(model)
    suspects: dict[Compared, Caveat] = {}
    for find in in_checking_code, in_handlers:
        for literal, string, others in _unknown(model, files, find(model, files)):
            meant = misspelt_word(string.text, others)
            if meant or find is in_checking_code:
                file = next((files[tree] for tree in files if literal in nodes_in(tree)), "")
                problem = (
                    f"{Path(file).name}:{literal.lineno} compares with {string.text!r}, which no "
                    "state has held and no other code names"
                )
                hint = suggestion(string.text, others)
                if meant:
                    hint = f" (did you mean {others[meant]}?)"
                kind = Unexercised if meant else Caveat
                caveat = kind(f"unknown {string.text}", problem, f": check its spelling{hint}")
                suspects.setdefault(string, caveat)
    return suspects


def _unknown(
    model: Model, files: Iterable[ast.Module], compared: dict[ast.expr, Compared]
) -> Iterator[tuple[ast.expr, Compared, dict[str, str]]]:
    """Yield the strings that nothing else names, each with the :func:`_labels` of the model."""
    if not compared:
        return
    held = held_in([model.protocol, model.nodes, model.commands])
    known = [held, _named_in(files, compared)]

    def is_known(string: Compared) -> bool:
        return any(words.match(string) for words in known)

    if all(map(is_known, compared.values())):
        return
    further = further_trees(model)
    known.append(_named_in(further, compared))
    strings = {text for words in known for text in words.strings}
    labels = {text: text for text in held.strings} | _labels([*files, *further], strings)
    for literal, string in compared.items():
        if not is_known(string):
            yield literal, string, labels


def _labels(trees: Iterable[ast.Module], strings: set[str]) -> dict[str, str]:
    """Return the words that a state may hold, each with how to write it.

    These are the literals among ``strings``, and the names and values of the members of enums.
    """
    nodes = [node for tree in trees for node in nodes_in(tree)]
    labels = {text: text for text in map(text_of, nodes) if text and text in strings}
    for kind in (node for node in nodes if isinstance(node, ast.ClassDef)):
        if any((name_read_by(base) or "").endswith("Enum") for base in kind.bases):
            for statement in kind.body:
                match statement:
                    case ast.Assign([ast.Name(name)], value):
                        words = name, text_of(value) or name
                        labels |= dict.fromkeys(words, f"{kind.name}.{name}")
                    case _:
                        pass
    return labels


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
