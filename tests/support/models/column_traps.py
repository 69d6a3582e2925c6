"""Honest functions of a state that an evaluator of columns could get wrong, by their cause."""

# ruff: noqa: B023, D101, PLW1641

import heapq
import math
import operator
from collections import Counter, defaultdict, deque
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, field, replace
from functools import cached_property, reduce, wraps
from itertools import chain, groupby, islice, product, tee
from typing import Any, NamedTuple

from frozendict import frozendict


@dataclass(frozen=True)
class Shelf:
    stock: frozendict[str, int]
    full: frozenset[str]
    queue: tuple[int, ...]


SHELVES = [
    Shelf(
        frozendict(zip("abc", counts, strict=True)),
        frozenset(name for name, count in zip("abc", counts, strict=True) if count == 2),
        queue,
    )
    for counts in product(range(3), repeat=3)
    for queue in ((), (1,), (2, 0), (1, 1, 2))
]
TRAPS: dict[str, Callable[[Shelf], Any]] = {}
RAISING: dict[str, Callable[[Shelf], Any]] = {}  # each raises in some states, but not in the first


def trap(function):
    TRAPS[function.__name__] = function
    return function


def raising(function):
    RAISING[function.__name__] = function
    return function


# --- constructs that are not followed -----------------------------------------------------------


@trap
def catches_an_exception(shelf):
    try:
        return shelf.queue[1]
    except IndexError:
        return -1


@trap
def counts_with_nonlocal(shelf):
    calls = 0

    def note(count):
        nonlocal calls
        calls += count

    for count in shelf.queue:
        note(count)
    return calls


@trap
def shadows_a_builtin(shelf, len=sum):  # noqa: A002
    return len(shelf.queue)


def _totals():
    total = 0
    while True:
        total += yield total


@trap
def sends_to_a_generator(shelf):
    totals = _totals()
    next(totals)
    return [totals.send(count) for count in shelf.queue]


@trap
def groups_lazily(shelf):
    return [(count, len(list(group))) for count, group in groupby(shelf.queue)]


@trap
def binds_a_name_in_a_case_whose_guard_fails(shelf):
    first = None
    match shelf.queue:
        case (first, *rest) if len(rest) == 1:
            return first, rest
    return first


# --- mutable values -----------------------------------------------------------------------------


@trap
def pops_from_a_sorted_list(shelf):
    counts = sorted(shelf.stock.values())
    return counts.pop(), counts.pop(0), counts


@trap
def appends_to_a_list_that_python_has_built(shelf):
    words = "x y".split()  # noqa: SIM905
    words.append(shelf.stock["a"])
    return words


@trap
def changes_one_of_two_aliases(shelf):
    left, right = [0], [0]
    chosen = left if shelf.stock["a"] else right
    chosen += shelf.queue
    return left, right


@trap
def repeats_one_row(shelf):
    rows = [[]] * 2
    rows[0].append(shelf.stock["a"])
    return rows


@trap
def shares_a_default_between_keys(shelf):
    lists = dict.fromkeys("ab", [])  # noqa: RUF024
    lists["a"].append(shelf.stock["b"])
    return lists


@trap
def changes_a_list_inside_a_tuple(shelf):
    inner = [shelf.stock["a"]]
    outer = inner, 1
    before = repr(outer)
    inner.append(5)
    return before, repr(outer)


@trap
def reads_a_view_after_a_change(shelf):
    counts = {"x": shelf.stock["a"]}
    values = counts.values()
    counts["y"] = shelf.stock["b"]
    return sum(values)


@trap
def grows_a_list_in_a_loop_over_it(shelf):
    pending = list(shelf.queue)
    for count in pending:
        if count:
            pending.append(count - 1)  # noqa: B909, PERF401, RUF100
    return pending


@trap
def changes_a_list_under_zip(shelf):
    counts = [*shelf.queue, 0]
    for position, count in zip(range(len(counts) - 1), counts, strict=False):
        counts[position + 1] += count
    return counts


@trap
def uses_a_heap(shelf):
    heap = []
    for count in shelf.queue:
        heapq.heappush(heap, count)
    return heap


@trap
def uses_the_containers_of_the_library(shelf):
    window = deque(maxlen=2)
    seen = defaultdict(int)
    for count in shelf.queue:
        window.append(count)
        seen[count] += 1
    return tuple(window), dict(seen), Counter(shelf.queue).most_common(1)


@trap
def numbers_keys_as_a_defaultdict_meets_them(shelf):
    numbers = defaultdict(lambda: len(numbers))
    return [numbers[count] for count in shelf.queue], list(numbers)


@trap
def reads_a_counter_without_adding_a_key(shelf):
    counts = Counter(shelf.queue)
    return counts[5], list(counts), counts == Counter({1: 1, 5: 0})


@trap
def keeps_a_default_list_between_calls(shelf):
    def note(count, seen=[]):  # noqa: B006
        seen.append(count)
        return len(seen)

    return [note(count) for count in shelf.queue]


@trap
def updates_a_dict_from_a_generator_that_reads_it(shelf):
    seen = {}
    seen.update((count, seen.get(count, 0) + 1) for count in shelf.queue)
    return seen


@trap
def extends_a_list_from_a_generator_that_reads_it(shelf):
    distinct = []
    distinct.extend(count for count in shelf.queue if count not in distinct)
    return distinct


def _prefixes(items):
    prefix = []
    for item in items:
        prefix.append(item)
        yield prefix


@trap
def hands_python_a_generator_that_reuses_its_list(shelf):
    return reduce(operator.add, _prefixes(shelf.queue), [])


@trap
def loops_over_a_real_generator_that_reuses_its_list(shelf):
    return [tuple(prefix) for prefix in _prefixes(range(shelf.stock["a"] + 1))]


class Account:
    """It is known by its name, whatever its balance."""

    def __init__(self, name):
        self.name = name
        self.balance = 0

    def __eq__(self, other):
        return self.name == other.name

    def __hash__(self):
        return hash(self.name)

    def pay(self, amount):
        self.balance += amount
        return self.balance


@trap
def changes_an_object_whose_hash_stays(shelf):
    account = Account("x")
    return account.pay(shelf.stock["a"]), account.pay(shelf.stock["b"])


@dataclass(frozen=True)
class Journal:
    name: str
    lines: list[int] = field(default_factory=list, compare=False)

    def write(self, line):
        self.lines.append(line)
        return len(self.lines)


@trap
def changes_a_field_that_is_not_compared(shelf):
    journal = Journal("x")
    return [journal.write(count) for count in shelf.queue]


class Tally:
    def __init__(self):
        self.total = 0

    def add(self, amount):
        self.total += amount
        return self.total


@trap
def changes_an_object_of_a_plain_class(shelf):
    tally = Tally()
    return [tally.add(count) for count in shelf.queue]


@dataclass(frozen=True)
class Run:
    start: int
    tally: Tally = field(default_factory=Tally)


@trap
def changes_what_a_default_factory_has_built(shelf):
    run = Run(shelf.stock["a"])
    return run.tally.add(shelf.stock["b"])


@dataclass(frozen=True)
class Walk:
    start: int

    @cached_property
    def visited(self):
        return [self.start]


@trap
def changes_a_cached_property(shelf):
    walk = Walk(shelf.stock["a"])
    walk.visited.append(shelf.stock["b"])
    return walk.visited


# --- iterators ----------------------------------------------------------------------------------


@trap
def sums_a_generator_twice(shelf):
    counts = (count + 1 for count in shelf.queue)
    return sum(counts), sum(counts)


@trap
def resumes_an_iterator(shelf):
    counts = iter(shelf.queue)
    return next(counts, None), list(counts)


@trap
def resumes_after_a_test_of_membership(shelf):
    counts = iter(shelf.queue)
    return 1 in counts, list(counts)


@trap
def pairs_an_iterator_with_itself(shelf):
    counts = iter(shelf.queue)
    return list(zip(counts, counts, strict=False))


@trap
def takes_a_slice_of_a_generator_with_effects(shelf):
    seen = []
    first = list(islice((seen.append(count) for count in shelf.queue), 1))
    return first, seen


@trap
def splits_an_iterator(shelf):
    first, second = tee(shelf.queue)
    return next(first, None), list(second)


@trap
def runs_a_generator_after_its_variable_has_changed(shelf):
    step = 1
    counts = (count + step for count in shelf.queue)
    step = shelf.stock["a"]
    return list(counts)


@trap
def reaches_a_list_of_a_chain_after_a_change(shelf):
    later = [0]
    counts = chain(shelf.queue, later)
    later.append(shelf.stock["a"])
    return list(counts)


@trap
def leaves_a_generator_with_effects_early(shelf):
    done = []

    def work():
        for count in shelf.queue:
            yield count
            done.append(count)

    return any(count == 2 for count in work()), done


# --- exceptions that Python never meets, and those that it does ----------------------------------


@trap
def stops_before_a_division_by_zero(shelf):
    return any(4 // count == 2 for count in shelf.queue)


@trap
def guards_an_index(shelf):
    return len(shelf.queue) > 1 and shelf.queue[1], 0 < len(shelf.queue) <= shelf.queue[0]


@trap
def leaves_a_strict_zip_early(shelf):
    for count, name in zip((*shelf.queue, 7), "ab", strict=True):
        return count, name
    return None


@raising
def divides_by_zero(shelf):
    return 1 // (shelf.stock["a"] + shelf.stock["b"] - 3)


@raising
def reads_a_missing_key(shelf):
    return {0: "x", 1: "y"}[shelf.stock["c"]]


@raising
def unpacks_too_many(shelf):
    (last,) = shelf.queue[1:] or (0,)
    return last


@raising
def hashes_a_list(shelf):
    return ([] if len(shelf.queue) == 3 else "a") in shelf.full


@raising
def removes_a_key_in_a_loop(shelf):
    counts = dict.fromkeys("ab", 0) | {"c": shelf.stock["c"]}
    for name in counts:
        if counts[name] == 2:
            del counts[name]
    return counts


@raising
def adds_a_key_under_zip(shelf):
    counts = {"x": 0, "y": 0}
    for name, count in zip(counts, shelf.queue, strict=False):
        counts[name * 2] = count
    return counts


@raising
def calls_a_method_of_another_class(shelf):
    counts = {"x": 1} if len(shelf.queue) == 3 else {"x"}
    set.discard(counts, "x")
    return len(counts)


@raising
def reads_a_variable_that_one_branch_assigns(shelf):
    if len(shelf.full) < 3:
        spare = shelf.stock["a"]
    return spare


@raising
def reads_the_variable_of_an_empty_loop(shelf):
    for count in range(2 - shelf.stock["b"]):  # noqa: B007
        pass
    return count


# --- order --------------------------------------------------------------------------------------


@trap
def inserts_keys_in_an_order_that_varies(shelf):
    early = {name: 0 for name in "abc" if shelf.stock[name] == 1}
    return list(early | {name: 1 for name in "cba" if shelf.stock[name]})


@trap
def moves_a_key_to_the_end(shelf):
    recent = {0: "x", 1: "y", 2: "z"}
    for count in shelf.queue:
        recent[count] = recent.pop(count)
    return list(recent)


@trap
def chooses_between_two_orders(shelf):
    up = frozendict({"x": shelf.stock["a"], "y": 1})
    down = frozendict({"y": 1, "x": shelf.stock["a"]})
    return list(up if shelf.queue else down)


@trap
def breaks_ties_by_position(shelf):
    key = shelf.stock.get
    return min("abc", key=key), max("abc", key=key), sorted("abc", key=key, reverse=True)


# --- equality, truth and constructors -----------------------------------------------------------


def _one(shelf, name):
    return (1, True, 1.0)[shelf.stock[name]]


@trap
def tells_the_ones_apart(shelf):
    return repr((_one(shelf, "a"),)), repr(frozendict({"x": _one(shelf, "b")}))


@trap
def keeps_the_first_of_equal_keys(shelf):
    first, second = _one(shelf, "a"), _one(shelf, "b")
    return {first: "x", second: "y"}, {first} | {second}, {first} & {second}, max(first, second)


@trap
def intersects_with_a_list(shelf):
    return {_one(shelf, "a")}.intersection([_one(shelf, "b"), 2])


@trap
def compares_two_views_of_values(shelf):
    return shelf.stock.values() == shelf.stock.values()


@trap
def tells_the_zeros_apart(shelf):
    return math.copysign(1, 0.0 * (shelf.stock["a"] - 1))


@trap
def finds_a_nan_by_its_identity(shelf):
    items = shelf.stock["a"], math.nan
    return math.nan in items, items == (1, math.nan)  # noqa: PLW0177


@trap
def counts_a_nan_by_its_identity(shelf):
    return (shelf.stock["a"], math.nan).count(math.nan)


@dataclass(frozen=True)
class Parity:
    number: int

    def __eq__(self, other):
        return isinstance(other, Parity) and (self.number - other.number) % 2 == 0

    def __hash__(self):
        return self.number % 2


@trap
def compares_by_a_method(shelf):
    first, second = Parity(shelf.stock["a"]), Parity(shelf.stock["b"])
    return first == second, (first, 1) != (second, 1), len({first, second}), second.number


class Anything:
    def __eq__(self, other):
        return "matches"


ANYTHING = Anything()


@trap
def compares_with_a_wildcard(shelf):
    return shelf.queue == (ANYTHING, 0), shelf.queue == ANYTHING


@dataclass(frozen=True)
class Amount:
    number: int

    def __bool__(self):
        return self.number > 1


class Span(NamedTuple):
    low: int
    high: int

    def __contains__(self, number):
        return self.low <= number <= self.high

    def __add__(self, other):
        return Span(self.low + other.low, self.high + other.high)


@trap
def tests_by_a_method(shelf):
    span = Span(shelf.stock["a"], shelf.stock["b"])
    return "x" if Amount(shelf.stock["a"]) else "y", 1 in span, span + span


@dataclass(frozen=True)
class Link:
    ends: tuple[int, int]

    def __post_init__(self):
        object.__setattr__(self, "ends", tuple(sorted(self.ends)))


@trap
def normalizes_in_a_constructor(shelf):
    link = Link((shelf.stock["a"], shelf.stock["b"]))
    return link.ends, replace(link, ends=(2, shelf.stock["c"])).ends


@dataclass(frozen=True)
class Arrow:
    ends: tuple[int, int]

    def __post_init__(self):
        object.__setattr__(self, "is_flipped", self.ends[0] > self.ends[1])
        object.__setattr__(self, "ends", tuple(sorted(self.ends)))


@trap
def stores_beside_the_fields(shelf):
    return Arrow((shelf.stock["a"], shelf.stock["b"])).is_flipped


@dataclass(frozen=True)
class Small:
    number: int

    def __post_init__(self):
        if self.number > 3:
            raise ValueError(self.number)


@raising
def fails_a_validation(shelf):
    return replace(Small(shelf.stock["a"]), number=sum(shelf.queue)).number


@trap
def changes_its_class(shelf):
    found = (shelf.full, shelf.stock, shelf.queue)[shelf.stock["a"]]
    return len(found), "a" in found, isinstance(found, tuple), found == ()


# --- variables ----------------------------------------------------------------------------------


@trap
def reads_the_last_value_of_a_loop(shelf):
    readers = [lambda: shelf.stock[name] for name in "abc"]
    return [read() for read in readers]


@trap
def reads_a_variable_that_is_assigned_later(shelf):
    def read():
        return count

    count = 0
    before = read()
    for count in shelf.queue:  # noqa: B007
        pass
    return before, read()


@trap
def assigns_from_a_comprehension(shelf):
    count = total = 7
    sums = [total := total + count for count in shelf.queue]
    return count, total, sums


@trap
def assigns_from_left_to_right(shelf):
    counts = [0, 1, 2]
    position = shelf.stock["a"]
    position, counts[position] = shelf.stock["b"], 9
    return counts


# --- source that is not the code that runs ------------------------------------------------------


def negated(function):
    @wraps(function)
    def wrapper(*arguments):
        return -function(*arguments)

    return wrapper


@trap
@negated
def has_a_decorator(shelf):
    return sum(shelf.queue)


_FIRST, _SECOND = lambda shelf: shelf.stock["a"], lambda shelf: shelf.stock["b"]


@trap
def calls_two_lambdas_of_one_line(shelf):
    return _FIRST(shelf), _SECOND(shelf)


def _swapped(shelf):
    return shelf.stock["a"]


_swapped.__code__ = _swapped.__code__.replace(
    co_consts=tuple("b" if part == "a" else part for part in _swapped.__code__.co_consts)
)


@trap
def calls_patched_code(shelf):
    return _swapped(shelf)


class Private:
    __limit = 1

    def exceeds(self, shelf):
        return len(shelf.queue) > self.__limit


setattr(Private, "__limit", 2)
PRIVATE = Private()


@trap
def reads_a_mangled_name(shelf):
    return PRIVATE.exceeds(shelf)


@trap
def suppresses_an_exception(shelf):
    with suppress(IndexError):
        return shelf.queue[2]
    return None
