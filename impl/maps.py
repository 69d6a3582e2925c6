"""Maps for the states of services: immutable, and fast with a million keys.

``Map({"a": 1}).insert("b", 2)`` is a new map, which shares all it can with the old one. All keys of
a map must be of one type.

In rpds-py 2026.9.1, ``!=`` is not the negation of ``==``, and ``==`` confuses a value of None with
a missing key. So compare with ``==`` only, and do not store None.
"""

from collections.abc import Mapping
from types import GenericAlias
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from rpds import HashTrieMap

    Map = HashTrieMap
else:
    import rpds

    class Map:
        """An ``rpds.HashTrieMap``, which takes no type arguments when the program runs."""

        def __new__(cls, *args: object) -> rpds.HashTrieMap:
            """Return a map."""
            return rpds.HashTrieMap(*args)

        def __class_getitem__(cls, types: tuple[type, type]) -> GenericAlias:
            """Return the type of such maps."""
            return GenericAlias(Mapping, types)
