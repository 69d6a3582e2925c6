"""Gives a suite or a sweep the rows of each weaker command: asking for more never checks less.

A command is *weaker* if it lacks ``--suite`` or ``--sweep``, or lacks one of the *checks*, which
are the options ``--liveness`` and ``--refinement``. A model function may do anything with those. It
may choose other faults or properties, for example, and nothing tells us whether the one model
covers the other. So a row runs both with and without each check that the user has given, unless
the row itself sets that option.

With ``--liveness``, ``@suite("--nodes 2", "--nodes 5 --no-liveness")`` thus has these rows::

    --nodes 2 --no-liveness   the *twin* of the next row, which --suite alone runs too
    --nodes 2
    --nodes 5 --no-liveness   it is marked, so it runs only without the check
    --no-liveness             the twin of the next row
    (the defaults)            the check without --suite

Read :func:`with_twins` and :func:`with_defaults`.
"""

from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import replace
from itertools import product

from paxiom.model_check.model.model import Model
from paxiom.model_check.parameters.options import (
    CHECKS,
    REQUIRED,
    Option,
    option_args,
    option_values,
    parse_options,
    without_defaults,
)
from paxiom.model_check.parameters.ranges import Setting
from paxiom.model_check.parameters.rows import (
    MUTANT_BOUNDS,
    SuiteRow,
    bound_keywords,
    bound_options,
    without_keywords,
)
from paxiom.model_check.targets.target import Target

DEFAULTS_ROW = SuiteRow(
    "", is_cheap=False, args=(), mutant="", without=(), is_defaults=True, is_declared=False
)


def fixed_options(target: Target) -> Setting:
    """Return the options that no row may change: those of the command line and of a partial."""
    return bound_options(target.function()) | _given_options(target)


def _given_options(target: Target) -> dict[Option, object]:
    return parse_options(target.label, target.options(), target.args, allow_missing=True)


def with_checks_as_args(target: Target) -> Target:
    """Turn ``partial(model, liveness=True)`` into ``--liveness``, which a row can then drop.

    The other functions of this module expect such a target.
    """
    if isinstance(target.source, Model):
        return target
    keywords = bound_keywords(target.source)
    options = (option.name for option in target.options() if option.field is None)
    names = [name for name in options if name in CHECKS and keywords.get(name) is True]
    if not names:
        return target
    args = *option_args(dict.fromkeys(names, True)), *target.args
    return replace(target, source=without_keywords(target.source, names), args=args)


def given_checks(target: Target) -> list[Option]:
    """Return the checks that the user has turned on."""
    given = _given_options(target)
    return [option for option in given if option.name in CHECKS and given[option] is True]


def without_checks(target: Target, names: Collection[str]) -> Target:
    """Return the target of the same command without some of its checks."""
    if not names:
        return target
    kept = {opt: value for opt, value in _given_options(target).items() if opt.name not in names}
    return replace(target, args=tuple(option_args(option_values(kept))))


def droppable(checks: Iterable[Option]) -> Iterator[tuple[str, ...]]:
    """Yield each set of these checks without which a command differs: all first, and none last."""
    names = [check.name for check in checks if check.default not in (True, REQUIRED)]
    for choices in product((True, False), repeat=len(names)):
        yield tuple(name for name, is_dropped in zip(names, choices, strict=True) if is_dropped)


def with_twins(rows: Iterable[SuiteRow], target: Target) -> Iterator[SuiteRow]:
    """Let each row drop the checks that it is marked against, and put its twins before it."""
    with_bounds = given_checks(target)
    without_bounds = given_checks(target.without_mutant_bounds())
    options = target.without_mutant_bounds().options()
    for row in rows:
        checks = with_bounds if row.has_mutant_bounds else without_bounds
        setting = row.setting(options)
        marked = [check.name for check in checks if setting.get(check, True) is not True]
        for names in droppable(check for check in checks if check not in setting):
            weaker = _dropping(row, (*marked, *names))
            yield replace(weaker, is_twin=True) if names else weaker


def _dropping(row: SuiteRow, names: tuple[str, ...]) -> SuiteRow:
    """Return a row that runs without these checks, and whose name says so."""
    marks = [mark for name in names if (mark := f"--no-{name}") not in row.args]
    return replace(row, text=" ".join(filter(None, [row.text, *marks])), dropped=names)


def with_defaults(rows: Sequence[SuiteRow], target: Target) -> list[SuiteRow]:
    """Return the rows of a suite with their twins, and with the check without ``--suite``.

    That check follows the cheap rows, unless a declared row is the same search. There is no such
    check if the model function has a required parameter that the user has not given.
    """
    declared = list(with_twins(rows, target))
    added = []
    for defaults in defaults_rows(target):
        same = [row for row in declared if _stands_for(row, defaults, target)]
        declared = [replace(row, is_defaults=True) if row in same else row for row in declared]
        if not same:
            added.append(defaults)
    cheap = [row for row in declared if row.is_cheap]
    return [*cheap, *added, *(row for row in declared if not row.is_cheap)]


def defaults_rows(target: Target) -> list[SuiteRow]:
    """Return the row for the same command without a suite or a sweep, after its twins."""
    given = _given_options(target)
    if any(option.default is REQUIRED and option not in given for option in target.options()):
        return []
    row = DEFAULTS_ROW
    if target.mutant != target.without_mutant_bounds().mutant:
        row = replace(row, text=MUTANT_BOUNDS, has_mutant_bounds=True)
    return list(with_twins([row], target))


def _stands_for(row: SuiteRow, defaults: SuiteRow, target: Target) -> bool:
    """Whether a declared row is the same search as a row of defaults, with all its properties."""
    if row.walks or row.mutant or row.without or defaults.has_mutant_bounds:
        return False
    if set(row.dropped) != set(defaults.dropped):
        return False
    target = without_checks(target, row.dropped)
    fixed = fixed_options(target)
    setting = row.setting(target.options())
    # Only a built model tells a default that the function computes, so compare the others first.
    known = [option for option in setting if option in fixed or not option.is_default_computed]
    if any(setting[option] != fixed.get(option, option.default) for option in known):
        return False
    if len(known) == len(setting):
        return True
    given = _given_options(target)
    function = target.function()
    return without_defaults(function, setting | given) == without_defaults(function, given)
