"""Find the objects that the code of a node may still get at, such as a task that has failed.

This follows references as a garbage collector does, except that it follows an attribute or a global
variable of a library only if some code that it has found reads that name. So a method that nothing
calls keeps nothing within reach. In doubt, an object counts as reachable.
"""

import asyncio
import dis
import gc
import logging
import weakref
from collections import defaultdict, deque
from collections.abc import Iterable, Mapping
from functools import cache
from itertools import pairwise
from operator import attrgetter, methodcaller
from types import CodeType, FrameType, FunctionType, ModuleType
from typing import Any

from paxiom.model_check.adapters.contents import attributes_of, captured_by, layout
from paxiom.model_check.adapters.frames import frame_of
from paxiom.model_check.semantics.purity.user_code import is_standard, module_of, nested_code

# A name, and whether its value is used for more than BOOKKEEPING.
Read = tuple[str, bool]

BOOKKEEPING = "add", "append", "discard", "remove", "cancel", "done"  # of a task or a collection
COLLECTIONS = list, set, deque, weakref.WeakSet
CLOSING = {"closing": "close", "aclosing": "aclose"}  # the method that each of these calls
# The names and instructions with which code may read any attribute.
REFLECTION = {"getattr", "vars", "__dict__", "attrgetter", "methodcaller", "getmembers"}
REFLECTION |= {"__getattribute__", "globals", "eval", "exec"}
REFLECTING = "MATCH_CLASS", "IMPORT_NAME"
# Operators and statements call special methods without naming them. These ones retrieve nothing.
PASSIVE = "init", "post_init", "repr", "str", "eq", "hash", "lt", "le", "gt", "ge", "annotate_func"


class Reachable(dict[int, object]):
    """What can be reached from ``roots`` by code that also reads ``names``, by id()."""

    def __init__(self, roots: Iterable[object], names: Iterable[str]) -> None:
        self._pending, self._reads, self._reads_all = [*roots], {(x, False) for x in names}, False
        self._unread = defaultdict[Read, list[object]](list)
        for each in self._pending:  # the list grows meanwhile
            if id(each) not in self:
                self[id(each)] = each
                self._visit(each)

    def _visit(self, value: Any) -> None:
        kind: Any = type(value)
        if kind is FrameType:
            self._run(value.f_code, value.f_globals)
        elif kind is FunctionType:
            self._run(value.__code__, value.__globals__)
            self._pending += *captured_by(value), vars(value)
        elif kind in (attrgetter, methodcaller, *weakref.ProxyTypes):
            self._read_all()
        elif issubclass(kind, type):
            self._offer(*map(vars, value.__mro__))
            self._pending.append(value.__init__)
        elif issubclass(kind, ModuleType):  # it holds no task, so only its code can matter
            self._offer({} if self._reads_all or is_standard(value.__name__) else vars(value))
        elif issubclass(kind, weakref.ref):
            self._pending.append(value())
        elif layout(kind).is_machinery:
            read: Any = layout(kind).read
            self._pending += kind, frame_of(value), read(value), attributes_of(value)
        elif _is_plain(kind):
            self._offer(attributes_of(value), *map(vars, kind.__mro__))
        elif not issubclass(kind, logging.Logger):
            self._pending += gc.get_referents(value)

    def _run(self, code: CodeType, variables: dict[str, Any]) -> None:
        if self._reads_all or is_standard(str(variables.get("__name__"))):
            return
        if (reads := _reads(code)) is None:
            self._read_all()
            return
        self._reads |= reads
        self._pending += (variables.get(name) for name, _ in reads)
        for each in reads:
            self._pending += self._unread.pop(each, ())

    def _read_all(self) -> None:
        self._reads_all = True
        while self._unread:
            self._pending += self._unread.popitem()[1]

    def _offer(self, *namespaces: Mapping[str, object]) -> None:
        for name, each in (item for namespace in namespaces for item in namespace.items()):
            needed = name, _is_inert(each)
            is_special = type(each) is FunctionType and name.endswith("__")
            is_special &= name.strip("_") not in PASSIVE
            is_read = is_special or self._reads_all or needed in self._reads
            (self._pending if is_read else self._unread[needed]).append(each)


def _is_inert(value: Any) -> bool:
    """Whether BOOKKEEPING on a value runs no code of a library."""
    kind = type(value)
    if issubclass(kind, asyncio.Future):
        return is_standard(module_of(kind)) and bool(value.done())
    return kind in COLLECTIONS


@cache
def _is_plain(kind: type) -> bool:
    """Whether only a library's code reads the attributes of a class."""
    bases = {module_of(each).partition(".")[0] for each in kind.__mro__[1:-1]}
    packages = module_of(kind), *bases - {"paxiom", "abc", "typing"}
    return layout(kind).base is object and not any(map(is_standard, packages))


@cache
def _reads(code: CodeType) -> set[Read] | None:
    """Return the attributes and global variables that some code reads; None if it may be any."""
    found = set[Read]()
    for nested in nested_code(code):
        for each, following in pairwise(dis.get_instructions(nested)):
            is_load = each.opcode in dis.hasname and each.opname.startswith("LOAD_")
            if each.opname in REFLECTING or (is_load and each.argval in REFLECTION):
                return None
            if is_load:
                is_method = following.opname in ("LOAD_ATTR", "LOAD_METHOD")
                is_kept = is_method and following.argval in BOOKKEEPING
                found |= {(each.argval, False), (each.argval, not is_kept)}
    found |= {(CLOSING[name], False) for name, _ in found if name in CLOSING}
    return found
