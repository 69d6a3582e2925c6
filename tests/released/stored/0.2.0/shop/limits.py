"""Constants that the service reads from a module beside it."""

MAX_ORDER = 5
BONUS = 1
