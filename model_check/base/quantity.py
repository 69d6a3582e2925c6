"""Numbers with units, as users write limits."""

import re

NUMBER = re.compile(r"(\d[\d_,]*(?:\.\d+)?)\s*(?:([kmgt])(i?))?(b?)", re.IGNORECASE)
MAX_QUANTITY = 10**18
POWERS = {"": 0, "k": 1, "m": 2, "g": 3, "t": 4}


def quantity(text: str) -> int:
    """Parse a number that may have a unit: 1000000, 1_000_000, 10M, 500MB, 1.5GiB."""
    if match := NUMBER.fullmatch(text.strip()):
        digits, unit, binary, _ = match.groups(default="")
        factor: int = (1024 if binary else 1000) ** POWERS[unit.lower()]
        number = float(re.sub("[_,]", "", digits)) * factor
        if number <= MAX_QUANTITY and round(number) > 0:
            return round(number)
    raise ValueError(f"expected a positive number such as 1000000, 10M or 4GB, not {text!r}")
