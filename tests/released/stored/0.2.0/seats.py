"""A service with a set and a frozendict in its state, whose apply loops over a constant dict."""

from dataclasses import dataclass
from typing import ClassVar

from frozendict import frozendict

ROWS = {"stalls": 2, "circle": 1, "gallery": 3}  # the best first, each with its number of seats


@dataclass(frozen=True)
class Hall:
    taken: frozenset[str] = frozenset()
    seat_of: frozendict[str, str] = frozendict()


@dataclass(frozen=True)
class Book:
    guest: str


@dataclass(frozen=True)
class Plan:
    read_only: ClassVar = True


class Seats:
    initial = Hall()

    def apply(self, hall: Hall, operation: Book | Plan) -> tuple[Hall, str]:
        if isinstance(operation, Plan):
            return hall, ", ".join(f"{who}: {seat}" for who, seat in sorted(hall.seat_of.items()))
        if operation.guest in hall.seat_of:
            return hall, hall.seat_of[operation.guest]
        for row, size in ROWS.items():
            for number in range(1, size + 1):
                if (seat := f"{row} {number}") not in hall.taken:
                    return Hall(hall.taken | {seat}, hall.seat_of | {operation.guest: seat}), seat
        return hall, "sold out"
