"""Find the objects that the code of a node may still get at, such as a task that has failed.

This follows references as a garbage collector does, except that it follows an attribute or a global
variable of a library only if some code that it has found reads that name. So a method that nothing
calls keeps nothing within reach. In doubt, an object counts as reachable.
"""

import dis
import gc
import logging
import re
import weakref
from collections import defaultdict
from collections.abc import Iterable, Mapping
from functools import cache
from itertools import pairwise
from types import CodeType, FrameType, FunctionType, ModuleType
from typing import Any

from paxiom.model_check.adapters.contents import attributes_of, captured_by, layout
from paxiom.model_check.adapters.frames import frame_of
from paxiom.model_check.semantics.purity.user_code import is_standard, module_of, nested_code

BOOKKEEPING = "add", "append", "discard", "remove", "cancel", "done"  # these retrieve nothing
REFLECTION = {"getattr", "vars", "__dict__", "attrgetter", "methodcaller", "getmembers"}
SPECIAL = re.compile(r"__(?!annotate)\w+__")  # the methods that operators and statements call


class Reachable(dict[int, object]):
    """What can be reached from ``roots`` by code that also reads ``names``, by id()."""

    def __init__(self, roots: Iterable[object], names: Iterable[str]) -> None:
        self._pending, self._names, self._reads_all = [*roots], {*names}, False
        self._unread = defaultdict[str, list[object]](list)
        for each in self._pending:  # the list grows meanwhile
            if id(each) not in self:
                self[id(each)] = each
                self._visit(each)

    def _visit(self, value: Any) -> None:
        kind: type = type(value)
        if kind is FrameType:
            self._run(value.f_code, value.f_globals)
        elif kind is FunctionType:
            self._run(value.__code__, value.__globals__)
            self._pending += *captured_by(value), vars(value)
        elif issubclass(kind, type):
            self._offer(vars(value))
            self._pending += value.__bases__
        elif issubclass(kind, ModuleType):  # it holds no task, so only its code can matter
            self._offer({} if self._reads_all or is_standard(value.__name__) else vars(value))
        elif issubclass(kind, weakref.ref):
            self._pending.append(value())
        elif layout(kind).is_machinery:
            read: Any = layout(kind).read
            self._pending += kind, frame_of(value), read(value), attributes_of(value)
        elif layout(kind).base is object and not is_standard(module_of(kind)):
            self._pending.append(kind)
            self._offer(attributes_of(value))
        elif not issubclass(kind, logging.Logger):
            self._pending += gc.get_referents(value)

    def _run(self, code: CodeType, variables: dict[str, Any]) -> None:
        self._names |= (names := _names_read(code))
        if not (self._reads_all or is_standard(str(variables.get("__name__")))):
            self._reads_all |= not names.isdisjoint(REFLECTION)
            self._pending += map(variables.get, names)
        for name in [*self._unread] if self._reads_all else names:
            self._pending += self._unread.pop(name, ())

    def _offer(self, attributes: Mapping[str, object]) -> None:
        for name, each in attributes.items():
            is_special = type(each) is FunctionType and SPECIAL.fullmatch(name)
            is_read = is_special or self._reads_all or name in self._names
            (self._pending if is_read else self._unread[name]).append(each)


@cache
def _names_read(code: CodeType) -> set[str]:
    return {
        each.argval
        for nested in nested_code(code)
        for each, following in pairwise(dis.get_instructions(nested))
        if each.opname in ("LOAD_ATTR", "LOAD_METHOD", "LOAD_GLOBAL")
        if not (following.opname.startswith("LOAD_") and following.argval in BOOKKEEPING)
    }
