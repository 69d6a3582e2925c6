"""A service in a package, whose apply reads constants of its own module and of another."""

from dataclasses import dataclass, replace
from enum import Enum
from typing import ClassVar

from paxiom import Map
from shop import limits

from .limits import MAX_ORDER

CAPACITY = 20
PRODUCTS = ("apple", "pear")


class Grade(Enum):
    PLAIN = "plain"
    FINE = "fine"


@dataclass(frozen=True)
class Shelf:
    grade: Grade
    count: int


@dataclass(frozen=True)
class Deliver:
    product: str
    grade: Grade
    count: int


@dataclass(frozen=True)
class Order:
    product: str
    count: int


@dataclass(frozen=True)
class Look:
    product: str
    read_only: ClassVar = True


class Stock:
    initial = Map()

    def apply(
        self, shelves: Map[str, Shelf], operation: Deliver | Order | Look
    ) -> tuple[Map[str, Shelf], Shelf | None]:
        if operation.product not in PRODUCTS:
            return shelves, None
        shelf = shelves.get(operation.product, Shelf(Grade.PLAIN, 0))
        match operation:
            case Look():
                return shelves, shelf
            case Deliver(_, grade, count):
                shelf = Shelf(grade, min(shelf.count + count + limits.BONUS, CAPACITY))
            case Order(_, count):
                shelf = replace(shelf, count=shelf.count - min(count, MAX_ORDER, shelf.count))
        return shelves.insert(operation.product, shelf), shelf
