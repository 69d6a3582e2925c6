"""The covering search's kernel as plain Python, so that a change to it costs no compilation."""

import ast
import inspect
from collections.abc import Callable
from typing import Any

import numpy as np

from paxiom.model_check.explore.engine.kernel import covering, maps


def uncompiled(old: str = "", new: str = "") -> Callable[[covering.Tables, int], bool]:
    """Return the kernel's entry point, with the only occurrence of ``old`` replaced by ``new``."""
    source = inspect.getsource(covering)
    assert not old or source.count(old) == 1, f"the kernel must have {old!r} exactly once"
    module = ast.parse(source.replace(old, new))
    module.body = [each for each in module.body if isinstance(each, ast.FunctionDef)]
    names: dict[str, Any] = vars(covering) | {
        "inner": _unchanged,
        "inlined": _unchanged,
        "entry": lambda *_, **__: np.errstate(over="ignore"),  # native integers wrap around
        "trailing_zeros": lambda bits: (int(bits) & -int(bits)).bit_length() - 1,
        "find": lambda table, key: np.uint64(maps.find(table, key)),
    }
    exec(compile(module, covering.__file__, "exec"), names)  # noqa: S102 - our own source
    return names["search"]


def _unchanged(function: Any) -> Any:
    return function
