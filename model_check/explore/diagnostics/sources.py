"""The user's source code of a model, and the words that it uses."""

import ast
import sys
from collections.abc import Iterable, Iterator
from functools import lru_cache
from typing import Any

from paxiom.model_check.model.model import Model
from paxiom.model_check.model.source import layers
from paxiom.model_check.semantics.purity.hidden_state import dependencies_of
from paxiom.model_check.semantics.purity.user_code import is_user_module, module_of, tree_of


def nearest_trees(model: Model) -> list[ast.Module]:
    """Parse the files that build a model, and those that define its protocol and its properties."""
    classes = (kind for layer in layers(model.protocol) for kind in type(layer).__mro__)
    defined = *classes, *(prop.predicate for prop in model.all_properties)
    files = [builder.file for builder in model._builders if is_user_module(builder.module)]
    return _trees([*files, *_files_of(map(module_of, defined))])


def further_trees(model: Model) -> list[ast.Module]:
    """Parse the files of all the user's code that a model can reach. That takes a scan."""
    return _trees(_files_of(module.__name__ for module in dependencies_of(model).modules()))


def _files_of(modules: Iterable[str]) -> Iterator[str]:
    for module in filter(is_user_module, modules):
        if file := getattr(sys.modules.get(module), "__file__", None):
            yield file


def _trees(files: Iterable[str]) -> list[ast.Module]:
    return list(dict.fromkeys(map(tree_of, files)))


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


def value_of(node: ast.expr, namespace: dict[str, Any]) -> object:
    """Look up a dotted name, such as ``paxiom.always``; return None if that fails."""
    match node:
        case ast.Name(name):
            return namespace.get(name)
        case ast.Attribute(owner, name):
            return getattr(value_of(owner, namespace), "__dict__", {}).get(name)
        case _:
            return None
