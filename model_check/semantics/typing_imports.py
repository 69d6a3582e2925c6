"""Finds the names that a module defines only for a type checker.

After ``if TYPE_CHECKING: from phases import Phase``, the annotation ``pc: Phase`` has no value at
run time, although it may be a ``Literal`` that would expose a misspelt label. :func:`hidden_values`
runs only the statement that binds such a name, in a copy of the module's variables. The module
itself does not change.
"""

import ast
import builtins
import sys
from collections.abc import Iterator
from contextlib import suppress
from copy import replace
from importlib.util import find_spec
from pathlib import Path
from typing import Any

from paxiom.impl.interruptions import reraise_interruption
from paxiom.model_check.semantics.purity.user_code import tree_of


def hidden_values(expression: str, variables: dict[str, Any]) -> dict[str, Any]:
    """Return the hidden names that an expression needs, in the module with these ``variables``.

    A name is left out if its statement fails, as the import of a package of stubs does.
    """
    file = str(variables.get("__file__"))
    statements = dict(_hidden_statements(tree_of(file)))
    scope = {**variables, "__builtins__": {**vars(builtins), "__import__": _import}}

    def define_names_in(code: ast.AST) -> None:
        for node in ast.walk(code):
            if isinstance(node, ast.Name) and (statement := statements.pop(node.id, None)):
                define_names_in(statement)  # an alias may be made of other hidden names
                try:
                    exec(compile(ast.Module([statement], []), file, "exec"), scope)  # noqa: S102 - the user's own code
                except BaseException as error:  # noqa: BLE001 - a module may even exit
                    reraise_interruption(error)

    define_names_in(ast.parse(expression))
    return {name: scope[name] for name in scope.keys() - variables.keys()}


def _hidden_statements(tree: ast.Module) -> Iterator[tuple[str, ast.stmt]]:
    """Yield each name that an import or an alias binds for a type checker, with its statement."""
    for block in tree.body:
        if isinstance(block, ast.If) and ast.unparse(block.test).endswith("TYPE_CHECKING"):
            for statement in block.body:
                match statement:
                    case ast.Import(aliases) | ast.ImportFrom(names=aliases):
                        for alias in aliases:
                            name = alias.asname or alias.name.partition(".")[0]
                            yield name, replace(statement, names=[alias])
                    case (
                        ast.TypeAlias(ast.Name(name))
                        | ast.Assign([ast.Name(name)])
                        | ast.AnnAssign(ast.Name(name))
                    ):
                        yield name, statement
                    case _:
                        pass


def _import(name: str, *arguments: Any) -> object:
    """Import as usual, but do not run a script or a model's file again under its usual name."""
    _, _, _, level = arguments
    if not (level or "." in name or name in sys.modules):
        with suppress(OSError):
            origin = Path(getattr(find_spec(name), "origin", None) or "")
            for module in list(sys.modules.values()):
                file = getattr(module, "__dict__", {}).get("__file__")
                if file and Path(file).name == origin.name and origin.samefile(file):
                    return module
    return builtins.__import__(name, *arguments)
