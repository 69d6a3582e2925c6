"""The zoo: the mutants of all built-in protocols."""

from collections.abc import Mapping
from difflib import get_close_matches
from importlib import import_module

from paxiom.model_check import protocols
from paxiom.model_check.protocols.bug import Bug, UnknownNameError

REGISTRIES = [import_module(f"{protocols.__name__}.{name}").bugs for name in protocols.BUGS]

BUGS: tuple[Bug, ...] = tuple(bug for each in REGISTRIES for bug in each.listed)
SURVIVORS: tuple[Bug, ...] = tuple(bug for each in REGISTRIES for bug in each.survivors)
OMITTED: Mapping[str, str] = {
    number: reason for each in REGISTRIES for number, reason in each.omitted.items()
}


def bug(number: str) -> Bug:
    """Return the mutant with this number, ignoring case.

    Raises:
        UnknownNameError: The number is unknown, or names a surviving mutant or an omitted bug.
    """
    wanted = number.upper()
    for each in BUGS:
        if each.number.upper() == wanted:
            return each
    for each in SURVIVORS:
        if each.number.upper() == wanted:
            raise UnknownNameError(f"{each.number} is a surviving mutant: {each.title}")
    if wanted in OMITTED:
        raise UnknownNameError(f"{wanted} is omitted: {OMITTED[wanted]}")
    matches = get_close_matches(wanted, [each.number for each in BUGS], n=3, cutoff=0.5)
    hint = f"did you mean {', '.join(matches)}?" if matches else "`paxiom bugs` lists them"
    raise UnknownNameError(f"there is no bug {number!r}; {hint}")
