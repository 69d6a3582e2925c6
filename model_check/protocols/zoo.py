"""All mutants, each a protocol without one of its rules."""

from collections.abc import Mapping
from difflib import get_close_matches
from importlib import import_module

from paxiom.model_check import protocols
from paxiom.model_check.protocols.bug import Bug, UnknownNameError

LISTS = [import_module(f"{protocols.__name__}.{name}").bugs for name in protocols.BUGS]

BUGS: tuple[Bug, ...] = tuple(bug for each in LISTS for bug in each.listed)
SURVIVORS: tuple[Bug, ...] = tuple(bug for each in LISTS for bug in each.survivors)
OMITTED: Mapping[str, str] = {
    number: reason for each in LISTS for number, reason in each.omitted.items()
}


def bug(number: str) -> Bug:
    """Return the bug with this number, in upper or lower case; UnknownNameError suggests others."""
    wanted = number.upper()
    for each in BUGS:
        if each.number.upper() == wanted:
            return each
    for each in SURVIVORS:
        if each.number.upper() == wanted:
            raise UnknownNameError(f"{each.number} is harmless: {each.title}")
    if wanted in OMITTED:
        raise UnknownNameError(f"{wanted} is omitted: {OMITTED[wanted]}")
    near = get_close_matches(wanted, [each.number for each in BUGS], n=3, cutoff=0.5)
    hint = f"did you mean {', '.join(near)}?" if near else "paxiom bugs lists them"
    raise UnknownNameError(f"there is no bug {number!r}; {hint}")
