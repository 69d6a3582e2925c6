"""What operators and built-in functions do to an opened object.

A rule takes some lanes, the opened object, and the other arguments. It does in each lane what
Python would, and raises some exception if Python would in any lane. If it returns NotImplemented,
Python gets the real objects instead. It must do so unless the operation is built in (:mod:`.laws`).
"""

import operator
from abc import ABCMeta
from collections import defaultdict
from collections.abc import Callable, Mapping
from enum import EnumType
from functools import partial
from itertools import combinations, islice, pairwise, permutations, product
from types import UnionType
from typing import Any

from frozendict import frozendict

from paxiom.model_check.explore.transition_systems.columns.laws import (
    ATTRIBUTES,
    EQUALITY,
    OWN_EQUALITY,
    OWN_ORDER,
    is_built_in,
)
from paxiom.model_check.explore.transition_systems.columns.primitives import (
    Primitives,
    by_position,
    class_of,
    is_tuple,
)
from paxiom.model_check.explore.transition_systems.columns.python_calls import ATOMS
from paxiom.model_check.explore.transition_systems.columns.stand_ins import by_rank, commuting
from paxiom.model_check.explore.transition_systems.columns.values import (
    CHANGEABLE,
    DICTS,
    SETS,
    TABLES,
    VIEWS,
    Body,
    Case,
    Collection,
    Entry,
    Lanes,
    NotFollowed,
    Record,
    Stream,
    Value,
    boolean,
    cases,
    has_opened,
    is_plain,
    lanes_in,
    merged,
)

KEYED = *SETS, *DICTS
CONSTRUCTORS = tuple, list, *KEYED
REARRANGING = zip, reversed, pairwise, combinations, permutations, product  # they look at no item
PLAIN_METACLASSES = type, ABCMeta, EnumType  # with these, only its class decides on an instance


def _is_list(shape: Any) -> bool:
    return type(shape) is Collection and shape.kind is list


def _is_among(shape: Any, kinds: tuple[Any, ...]) -> bool:
    return type(shape) is Collection and shape.kind in kinds


class Rules(Primitives):
    """The closed list of rules. ``table`` has the rule for each function."""

    def table(self) -> dict[Any, Callable[..., Value]]:
        """Return the rules by the functions for which they stand."""
        binary = {
            operator.add: self._add,
            operator.or_: partial(self._combine, self._unite),
            operator.sub: partial(self._combine, self._subtract),
            operator.iadd: partial(self._in_place, self._add, self._extend),
            operator.ior: partial(self._in_place, partial(self._combine, self._unite), self._unite),
            operator.isub: partial(
                self._in_place, partial(self._combine, self._subtract), self._subtract
            ),
            operator.and_: self._intersect,
            operator.le: self._is_subset,
            operator.ge: lambda lanes, left, right: self._is_subset(lanes, right, left),
        }
        return {
            **{
                function: partial(self._binary, function, rule) for function, rule in binary.items()
            },
            **{kind: partial(self.construct, kind) for kind in CONSTRUCTORS},
            **{function: partial(self._rearrange, function) for function in REARRANGING},
            **{getattr(dict, name): partial(self._view, kind) for name, kind in VIEWS.items()},
            **{method: partial(self._change_list, method) for method in (list.insert, list.pop)},
            operator.eq: partial(self._compare, operator.eq),
            operator.ne: partial(self._compare, operator.ne),
            by_rank: self._sort,
            commuting: self._commuting,
            operator.contains: self._contains,
            operator.getitem: self._getitem,
            operator.setitem: self._setitem,
            operator.delitem: self._delitem,
            dict.get: self._get,
            list.append: self._append,
            set.add: partial(self._change_set, partial(self._store, value=None)),
            set.discard: partial(self._change_set, self._discard),
            bool: lambda lanes, shape: boolean(self.truth(shape, lanes), lanes),
            iter: lambda lanes, shape: self.iterator(shape, lanes),
            next: self._next,
            len: self._length,
            type: lambda _, shape: self.admit(shape.kind) if shape.kind else NotImplemented,
            isinstance: self._is_instance,
        }

    # --- building ------------------------------------------------------------------------------

    def construct(self, kind: Any, lanes: Lanes, source: Value = ()) -> Value:
        """Call ``tuple``, ``list``, or the class of a set or mapping, on any value."""
        if kind is tuple:
            return self.as_tuple(source, lanes)
        if kind is list:
            return self.listed(source, lanes)
        family = SETS if kind in SETS else DICTS
        if _is_among(source, family):
            return Collection(kind, lanes, source.entries)
        if family is DICTS and not (type(source) is Stream or _is_list(source)):
            return Collection(kind, lanes, self.mapping(source, lanes, convert=dict).entries)
        result = Collection(kind, lanes)
        depth = len(self.order.loops)

        def add(item: Value, inside: Lanes) -> Lanes:
            rows = [(inside, [item, None])] if family is SETS else self.sequences(item, inside)
            for some, (key, value) in rows:
                if clashing := self.put(result, key, value, some):
                    self.order.show(clashing & self.order.unordered(depth))
            return inside

        self.iterator(source, lanes).run(add, lanes)
        return result

    def mapping(self, source: Value, lanes: Lanes, convert: Any = None) -> Collection:
        """Return the entries of ``{**source}``, or else of ``convert(source)``."""
        pieces = []
        for some, shape in cases(source, lanes):
            is_known = _is_among(shape, TABLES)
            real = (
                shape if is_known else self.apply([self._helper(convert or _unpacked), shape], some)
            )
            for inside, case in cases(real, some):
                entries = self.opened(case, inside).entries
                pieces.append((inside, Collection(frozendict, inside, entries)))
        result: Collection = merged(pieces)
        return result

    def table_with(self, kind: Any, default: Callable[[Lanes], Value], lanes: Lanes) -> Collection:
        """Return an empty Counter or defaultdict."""
        result = Collection(kind, lanes)
        result.default = default
        return result

    def _view(self, kind: Any, lanes: Lanes, mapping: Collection) -> Value:
        if not _is_among(mapping, TABLES):
            return NotImplemented
        mapping.is_sealed = True
        entries = mapping.entries
        if kind is VIEWS["keys"]:
            entries = [entry._replace(value=None) for entry in entries]
        return Collection(kind, lanes, entries)

    def _rearrange(self, function: Any, lanes: Lanes, *arguments: Value, **options: Value) -> Value:
        """Let a function such as ``zip`` work on lists of values, for each of their lengths."""
        rows: list[tuple[Lanes, list[Any]]] = [(lanes, [])]
        for argument in arguments:
            shapes = [shape for _, shape in cases(argument, lanes)]
            if type(argument) is int:
                rows = [(some, [*row, argument]) for some, row in rows]
                continue
            if not all(self._is_sequence(function, shape) for shape in shapes):
                return NotImplemented
            for shape in shapes:
                if function is zip and class_of(shape) in SETS:  # others may have Python's order
                    raise NotFollowed("it passes a set to zip. Sort it first")
                if type(shape) is Collection:
                    shape.is_sealed = True  # some of these functions would see a later change
            lengths = self.sequences(argument, lanes)
            rows = [(some & other, [*row, parts]) for some, row in rows for other, parts in lengths]
        if not all(map(is_plain, options.values())):
            return NotImplemented

        results = []
        for some, row in rows:
            items = list(islice(function(*row, **options), self.work_left + 1)) if some else []
            self.spend(len(items))
            results.append(
                (some, items if function is reversed else list(map(self.tuple_of, items)))
            )
        return self.over_rows(results)

    @staticmethod
    def _is_sequence(function: Any, shape: Any) -> bool:
        if function is not reversed and (type(shape) is Collection or type(shape) in SETS):
            return True
        return is_tuple(shape) or _is_list(shape) or type(shape) in (tuple, list, range)

    def _commuting(self, lanes: Lanes, items: Value) -> Value:
        """Hide the order of some items from a loop, if they are atoms of one class."""
        stream = self.iterator(items, lanes)
        order = self.order

        def run(body: Body, among: Lanes) -> Lanes:
            outer = list(order.loops)
            kinds: set[type] = set()
            unordered = 0

            def take(item: Value, inside: Lanes) -> Lanes:
                nonlocal unordered
                unordered |= order.unordered(len(outer)) & inside
                kinds.update(type(shape) for _, shape in cases(item, inside))
                loops = order.loops
                order.loops = outer
                try:
                    return body(item, inside)
                finally:
                    order.loops = loops

            ended = stream.run(take, among)
            if len(kinds) > 1 or not kinds <= ATOMS:
                order.show(unordered)
            return ended

        return Stream(run)

    def _sort(self, lanes: Lanes, pairs: Collection, reverse: Value) -> Value:
        """Sort the items of all lanes together. That sorts each lane, if the order is total."""
        ranked = []
        for entry in pairs.entries:
            for inside, pair in cases(entry.value, entry.lanes):
                rank, item = self.opened(pair, inside).parts
                ranked += [(real, Entry(some, item)) for some, real in self.keys(rank, inside)]
        if any(self.traits(rank) & (OWN_EQUALITY | OWN_ORDER) for rank, _ in ranked):
            return NotImplemented
        ranks = sorted(rank for rank, _ in ranked)  # even a built-in order may be partial
        if type(reverse) is not bool or not all(
            low < high or low == high for low, high in pairwise(ranks)
        ):
            return NotImplemented
        rows = self.sequences(Collection(list, lanes, by_rank(ranked, reverse)), lanes)
        return Collection(list, lanes, (Entry(some, item) for some, item in by_position(rows)))

    # --- operators -----------------------------------------------------------------------------

    def _binary(self, function: Any, rule: Any, lanes: Lanes, left: Any, right: Value) -> Value:
        """Apply a rule to each case of the right operand. It gets both operands opened."""
        pieces = []
        opened = self.opened(left, lanes)
        for some, shape in cases(right, lanes):
            result = rule(some, opened, self.opened(shape, some))
            if result is NotImplemented:
                result = self.apply([self.admit(function), left, shape], some)
            pieces.append((some, result))
        return merged(pieces)

    def _add(self, lanes: Lanes, left: Any, right: Any) -> Value:
        if is_tuple(left) and is_tuple(right):
            return self.tuple_of(left.parts + right.parts)
        if _is_list(left) and _is_list(right):
            return Collection(list, lanes, left.entries + right.entries)
        return NotImplemented

    def _combine(self, change: Any, lanes: Lanes, left: Any, right: Any) -> Value:
        if not _is_among(left, KEYED):
            return NotImplemented
        self.spend(len(left.entries) // 16)
        result = Collection(left.kind, lanes, left.entries)
        return change(lanes, result, right)

    def _in_place(self, rule: Any, change: Any, lanes: Lanes, left: Any, right: Any) -> Value:
        if not _is_among(left, CHANGEABLE):
            return rule(lanes, left, right)
        self.begin_change(left, lanes)
        return NotImplemented if right is left else change(lanes, left, right)

    def _extend(self, lanes: Lanes, left: Collection, right: Any) -> Value:
        if left.kind is not list or not (_is_list(right) or is_tuple(right)):
            return NotImplemented
        left.entries += self.listed(right, lanes).entries
        return left

    def _unite(self, lanes: Lanes, left: Collection, right: Any) -> Value:
        if not any(_is_among(left, kinds) and _is_among(right, kinds) for kinds in (SETS, DICTS)):
            return NotImplemented
        self.spend(len(right.entries))
        for entry in right.entries:
            left.put(entry.within(lanes))
        return left

    def _subtract(self, lanes: Lanes, left: Collection, right: Any) -> Value:
        if not (_is_among(left, SETS) and _is_among(right, SETS)):
            return NotImplemented
        self.spend(len(right.entries))
        for entry in right.entries:
            left.discard(entry.slot, entry.lanes & lanes)
        return left

    def _intersect(self, lanes: Lanes, left: Any, right: Any) -> Value:
        if not (_is_among(left, SETS) and _is_among(right, SETS)):
            return NotImplemented
        self.spend(len(left.entries))
        result = Collection(left.kind, lanes)
        for entry in left.entries:
            for other in right.entries_of(entry.slot):
                if other.key is not entry.key:  # Python may keep either
                    return NotImplemented
                result.put(entry.within(other.lanes & lanes))
        return result

    # --- comparing -----------------------------------------------------------------------------

    def equal(self, left: Value, right: Value, lanes: Lanes) -> Lanes:
        """Return the lanes in which two values are equal, as items of a container.

        This takes identical values for equal, and may compare parts that Python would not.
        """
        if not (has_opened(left) or has_opened(right)):
            return self.truth(self.apply([self._helper(_is_equal), left, right], lanes), lanes)
        if left is right:
            return lanes
        return sum(
            self._equal_shapes(first, second, inside)
            for some, first in cases(left, lanes)
            for inside, second in cases(right, some)
        )

    def _equal_shapes(self, first: Any, second: Any, lanes: Lanes) -> Lanes:
        self.spend(1)
        if is_plain(first) and is_plain(second):
            return self.equal(first, second, lanes)
        if type(first) in ATOMS or type(second) in ATOMS:
            return 0
        left, right = (self.opened(shape, lanes) for shape in (first, second))
        if all(type(one) is Record and is_built_in(one.kind, EQUALITY) for one in (left, right)):
            are_tuples = issubclass(left.kind, tuple) and issubclass(right.kind, tuple)
            if not (are_tuples or left.kind is right.kind) or len(left.parts) != len(right.parts):
                return 0
            for part, counterpart in zip(left.parts, right.parts, strict=True):
                lanes = lanes and self.equal(part, counterpart, lanes)
            return lanes
        if any(_is_among(left, kinds) and _is_among(right, kinds) for kinds in (SETS, DICTS)):
            return self._included(right, left, self._included(left, right, lanes))
        return self.equal(self.whole(first, lanes), self.whole(second, lanes), lanes)

    def _included(self, left: Collection, right: Collection, lanes: Lanes) -> Lanes:
        """Return the lanes in which each entry on the left is also on the right."""
        self.spend(len(left.entries))
        for entry in left.entries:
            inside = entry.lanes & lanes
            lanes ^= inside
            for some, value in right.find(entry.slot, inside):
                lanes |= some if value is entry.value else self.equal(entry.value, value, some)
        return lanes

    def _compare(self, relation: Any, lanes: Lanes, left: Any, right: Value) -> Value:
        if self._has_own_equality(left, right, lanes):
            return NotImplemented
        equal = self.equal(left, right, lanes)
        return boolean(equal if relation is operator.eq else lanes ^ equal, lanes)

    def _has_own_equality(self, left: Value, right: Value, lanes: Lanes) -> bool:
        return bool((self.traits_in(left, lanes) | self.traits_in(right, lanes)) & OWN_EQUALITY)

    def _is_subset(self, lanes: Lanes, left: Any, right: Any) -> Value:
        if not (_is_among(left, SETS) and _is_among(right, SETS)):
            return NotImplemented
        return boolean(self._included(left, right, lanes), lanes)

    def _is_instance(self, _lanes: Lanes, shape: Any, classes: Value) -> Value:
        options = classes.__args__ if type(classes) is UnionType else classes
        options = options if type(options) is tuple else (options,)
        if type(shape) is Stream and all(option in (Mapping, *SETS) for option in options):
            return False  # no iterator is one of these
        is_known = shape.kind and is_built_in(shape.kind, ATTRIBUTES)
        if is_known and all(type(option) in PLAIN_METACLASSES for option in options):
            return issubclass(shape.kind, options)
        return NotImplemented

    # --- reading -------------------------------------------------------------------------------

    def _length(self, lanes: Lanes, shape: Any) -> Value:
        if is_tuple(shape):
            return self.admit(len(shape.parts))
        if type(shape) is not Collection:
            return NotImplemented
        at_least = [lanes]  # for each number of entries
        for entry in shape.entries:
            self.spend(1 + len(at_least) // 4)
            longer = [some & entry.lanes for some in at_least]
            at_least = [lanes, *map(operator.or_, [*at_least[1:], 0], longer)]
            if not at_least[-1]:
                at_least.pop()
        exactly = map(operator.xor, at_least, [*at_least[1:], 0])
        return merged([(some, self.admit(length)) for length, some in enumerate(exactly)])

    def _next(self, lanes: Lanes, stream: Any, *default: Value) -> Value:
        if type(stream) is not Stream or len(default) > 1:
            return NotImplemented
        firsts: list[Case] = []

        def take(item: Value, inside: Lanes) -> Lanes:
            firsts.append((inside, item))
            return 0

        ended = stream.run(take, lanes)
        if ended and not default:
            raise StopIteration
        return merged([*firsts, *((ended, value) for value in default)])

    def _found(self, lanes: Lanes, collection: Collection, key: Value) -> list[Case]:
        keys = self.keys(key, lanes)
        return [case for some, plain in keys for case in collection.find(self.slot(plain), some)]

    def _contains(self, lanes: Lanes, shape: Any, item: Value) -> Value:
        if _is_among(shape, (*SETS, *TABLES, VIEWS["keys"])):
            return boolean(lanes_in(self._found(lanes, shape, item)), lanes)
        if not (is_tuple(shape) or _is_among(shape, (list, VIEWS["values"]))):
            return NotImplemented
        if self._has_own_equality(shape, item, lanes):
            return NotImplemented
        without = self.iterator(shape, lanes).run(
            lambda part, inside: inside ^ self.equal(part, item, inside), lanes
        )
        return boolean(lanes ^ without, lanes)

    def _get(self, lanes: Lanes, mapping: Any, key: Value, default: Value = None) -> Value:
        if not _is_among(mapping, TABLES):
            return NotImplemented
        found = self._found(lanes, mapping, key)
        return merged([*found, (lanes ^ lanes_in(found), default)])

    def _getitem(self, lanes: Lanes, shape: Any, key: Value) -> Value:
        if _is_among(shape, TABLES):
            found = self._found(lanes, shape, key)
            if missing := lanes ^ lanes_in(found):
                found += self._defaults(missing, shape, key)
            return merged(found)
        if not (is_tuple(shape) or _is_list(shape)):
            return NotImplemented
        pieces = []
        for some, parts in self.sequences(shape, lanes):
            for inside, index in self.keys(key, some):
                item = parts[index]
                if type(index) is slice:
                    item = _list_of(item, inside) if _is_list(shape) else self.tuple_of(item)
                pieces.append((inside, item))
        return merged(pieces)

    def _defaults(self, lanes: Lanes, table: Collection, key: Value) -> list[Case]:
        if not table.default:
            raise KeyError
        defaults = [(some, plain, table.default(some)) for some, plain in self.keys(key, lanes)]
        if table.kind is defaultdict:
            for some, plain, value in defaults:
                self._store(some, table, plain, value)
        return [(some, value) for some, _, value in defaults]

    # --- changing ------------------------------------------------------------------------------

    def _append(self, lanes: Lanes, items: Any, item: Value) -> Value:
        if not _is_list(items):
            return NotImplemented
        self.begin_change(items, lanes)
        return items.entries.append(Entry(lanes, item))

    def _change_set(self, change: Any, lanes: Lanes, members: Any, member: Value) -> Value:
        return change(lanes, members, member) if _is_among(members, (set,)) else NotImplemented

    def _store(self, lanes: Lanes, collection: Collection, key: Value, value: Value) -> None:
        self.begin_change(collection, lanes)
        self.put(collection, key, value, lanes)

    def _discard(self, lanes: Lanes, collection: Collection, key: Value) -> None:
        self.begin_change(collection, lanes)
        for some, plain in self.keys(key, lanes):
            collection.discard(self.slot(plain), some)

    def _setitem(self, lanes: Lanes, shape: Any, key: Value, value: Value) -> Value:
        if _is_among(shape, TABLES):
            return self._store(lanes, shape, key, value)
        return self._change_list(operator.setitem, lanes, shape, key, value)

    def _delitem(self, lanes: Lanes, shape: Any, key: Value) -> Value:
        if _is_among(shape, DICTS):
            self._getitem(lanes, shape, key)
            return self._discard(lanes, shape, key)
        return self._change_list(operator.delitem, lanes, shape, key)

    def _change_list(self, method: Any, lanes: Lanes, items: Any, *arguments: Value) -> Value:
        """Apply a method that takes an index, but looks at no item, to real lists of values."""
        indices = self.keys(arguments[0] if arguments else -1, lanes)
        if not _is_list(items) or any(type(index) is not int for _, index in indices):
            return NotImplemented
        rows = [
            (inside, index, list(parts))
            for some, parts in self.sequences(items, lanes)
            for other, index in indices
            if (inside := some & other)
        ]
        results = [(some, method(parts, index, *arguments[1:])) for some, index, parts in rows]
        self.begin_change(items, lanes)
        others = [entry.within(items.lanes ^ lanes) for entry in items.entries]
        changed = by_position([(some, parts) for some, _, parts in rows])
        items.entries = [entry for entry in others if entry.lanes]
        items.entries += [Entry(some, item) for some, item in changed]
        return merged(results)


def _list_of(items: list[Value], lanes: Lanes) -> Collection:
    return Collection(list, lanes, (Entry(lanes, item) for item in items))


def _is_equal(left: Any, right: Any) -> bool:
    """Compare as a container compares its items."""
    return left is right or bool(left == right)


def _unpacked(mapping: Any) -> dict[Any, Any]:
    return {**mapping}
