"""Words for the commands that paxiom suggests, so that a user can paste them."""

import shlex
from collections.abc import Mapping


def flags(options: Mapping[str, object]) -> str:
    """Return options with their values, as a user would type them in a shell."""
    words = []
    for name, value in options.items():
        if isinstance(value, bool):
            words.append(f"--{name}" if value else f"--no-{name}")
        else:
            text = "none" if value is None else str(value)
            words += option_words(name, text)
    return shlex.join(words)


def option_words(name: str, value: str) -> list[str]:
    """Return the arguments that give an option its value, which may itself look like an option."""
    return [f"--{name}={value}"] if value.startswith("-") else [f"--{name}", value]


def as_argument(path: str) -> str:
    """Return a path in a form that a command does not take for an option."""
    return f"./{path}" if path.startswith("-") else path
