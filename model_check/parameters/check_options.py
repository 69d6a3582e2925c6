"""The options of :func:`paxiom.check` itself, as opposed to those of a model."""

from collections.abc import Callable
from dataclasses import dataclass, fields
from typing import Any


@dataclass(frozen=True, slots=True)
class CheckOption:
    """What printed commands, baselines and runs must know about one option."""

    name: str  # of the parameter of check(), and of the field in each dataclass that holds it
    flag: str  # the flag that changes the default, or "" if only Python has the option
    changes_findings: bool = False  # the command that repeats a violated row needs the option
    changes_claim: bool = False  # a baseline must tell a check with it from one without
    fits_run: bool = True  # the search from the state of a Run can honour it


# Flags are printed in this order. Users' baselines store them, so do not reorder the rows.
OPTIONS = (
    CheckOption("properties", "--property", changes_findings=True, changes_claim=True),
    CheckOption("without", "--without", changes_findings=True, changes_claim=True),
    CheckOption("deadlock", "--deadlock", changes_findings=True, changes_claim=True),
    CheckOption("accept", "--accept"),
    CheckOption("suite", "--suite", changes_claim=True, fits_run=False),
    CheckOption("sweep", "--sweep", changes_claim=True, fits_run=False),
    CheckOption("symmetry", "--no-symmetry", changes_findings=True),
    CheckOption("reduce", "--no-reduction", changes_findings=True),
    CheckOption("shortest", "--shortest", changes_findings=True),
    CheckOption("reference", "--reference", changes_findings=True),
    CheckOption("side_walks", ""),
    CheckOption("max_states", "--max-states"),
    CheckOption("max_seconds", "--max-seconds"),
    CheckOption("max_memory", "--max-memory"),
    CheckOption("checkpoint", "--checkpoint", fits_run=False),
    CheckOption("checkpoint_seconds", "--checkpoint-seconds"),
    CheckOption("resume", "--resume", fits_run=False),
    CheckOption("ray", "--ray", fits_run=False),
    CheckOption("workers", "--workers", fits_run=False),
    CheckOption("on_progress", ""),
)


def changed_flags(given: Any, is_wanted: Callable[[CheckOption], bool]) -> list[str]:
    """Return the words that set each wanted field of a dataclass, unless it has its default."""
    defaults = {field.name: field.default for field in fields(given)}
    words: list[str] = []
    for option in OPTIONS:
        if option.name in defaults and is_wanted(option):
            value, default = getattr(given, option.name), defaults[option.name]
            if isinstance(default, bool):
                words += [option.flag] if bool(value) != default else []
            elif value != default:
                words += option.flag, str(value)
    return words
