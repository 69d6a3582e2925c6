"""The user's source code of a model, and the words that it uses."""

import ast
import sys
from collections.abc import Iterable, Iterator
from functools import lru_cache
from inspect import isfunction
from itertools import takewhile
from operator import eq
from typing import Any

from paxiom.model_check.model.model import Model
from paxiom.model_check.model.source import layers
from paxiom.model_check.semantics.purity.hidden_state import dependencies_of
from paxiom.model_check.semantics.purity.user_code import is_user_module, module_of, tree_of

SHORTEST_SLIP = 3  # among shorter words, too many differ in only one letter


def nearest_trees(model: Model) -> dict[ast.Module, str]:
    """Parse the files that build a model, and those that define its protocol and its properties."""
    classes = (kind for layer in layers(model.protocol) for kind in type(layer).__mro__)
    files = [
        builder.file for builder in model.provenance.builders if is_user_module(builder.module)
    ]
    cells = [
        prop.predicate.__code__.co_filename  # in a notebook, a module has no file
        for prop in model.all_properties
        if isfunction(prop.predicate) and is_user_module(module_of(prop.predicate))
    ]
    return _trees([*files, *cells, *_files_of(map(module_of, classes))])


def further_trees(model: Model) -> dict[ast.Module, str]:
    """Parse the files of all the user's code that a model can reach. That takes a scan."""
    dependencies = dependencies_of(model)
    cells = (function.__code__.co_filename for function in dependencies.functions)
    return _trees([*_files_of(module.__name__ for module in dependencies.modules()), *cells])


def _files_of(modules: Iterable[str]) -> Iterator[str]:
    for module in filter(is_user_module, modules):
        if file := getattr(sys.modules.get(module), "__file__", None):
            yield file


def _trees(files: Iterable[str]) -> dict[ast.Module, str]:
    return {tree_of(file): file for file in dict.fromkeys(files)}


@lru_cache(1024)
def nodes_in(tree: ast.AST) -> tuple[ast.AST, ...]:
    """Return all nodes of a syntax tree. Each row of a suite asks for the same ones."""
    return tuple(ast.walk(tree))


def text_of(node: ast.AST) -> str | None:
    """Return the value of a string literal, or None for any other node."""
    return node.value if isinstance(node, ast.Constant) and isinstance(node.value, str) else None


def name_read_by(node: ast.AST) -> str | None:
    """Return the name of the variable or the attribute that a node reads, if it reads one."""
    match node:
        case ast.Name(name, ast.Load() | ast.Del()) | ast.Attribute(_, name, ast.Load()):
            return name
        case ast.AugAssign(ast.Name(name)):
            return name
        case _:
            return None


def variables_of(function: ast.AST) -> set[str]:
    """Return the parameters and the local variables of a function, also of its inner functions."""
    names = set()
    for node in nodes_in(function):
        match node:
            case ast.arg(name) | ast.Name(name, ast.Store()) | ast.MatchAs(_, str(name)):
                names.add(name)
            case _:
                pass
    return names


def value_of(node: ast.expr, namespace: dict[str, Any]) -> object:
    """Look up a dotted name, such as ``paxiom.always``; return None if that fails."""
    match node:
        case ast.Name(name):
            return namespace.get(name)
        case ast.Attribute(owner, name):
            return getattr(value_of(owner, namespace), "__dict__", {}).get(name)
        case _:
            return None


def misspelt_word(word: str, known: Iterable[str]) -> str:
    """Return the known word from which ``word`` differs only by a slip of the finger, if any.

    A slip is one letter that is added, left out, changed, or swapped with the next. Case and
    punctuation do not count. Another first letter or another digit is no slip, since "nack" and
    "ack" are two words, and so are "node2" and "node3".
    """
    return min((other for other in known if _is_slip(folded(word), folded(other))), default="")


def _is_slip(first: str, second: str) -> bool:
    if first == second:
        return True
    start = _common_length(first, second)
    end = _common_length(first[start:][::-1], second[start:][::-1])
    one = first[start : len(first) - end]
    other = second[start : len(second) - end]
    is_swap = one[1:] + one[:1] == other == one[::-1]
    is_small = max(len(one), len(other)) == 1 or is_swap
    is_long = max(len(first), len(second)) >= SHORTEST_SLIP
    return start > 0 and is_small and is_long and (one + other).isalpha()


def _common_length(first: str, second: str) -> int:
    return sum(takewhile(bool, map(eq, first, second)))


def folded(word: str) -> str:
    """Return only the letters and digits of a word, in lower case."""
    return "".join(filter(str.isalnum, word)).lower()
