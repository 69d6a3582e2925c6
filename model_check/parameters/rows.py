"""The suite of a model function: the configurations that its author has found worth exhausting."""

import shlex
from collections.abc import Callable, Collection, Sequence
from dataclasses import dataclass, replace
from functools import partial
from typing import Any

from paxiom.impl.hints import signature
from paxiom.model_check.base.errors import UserError, not_a_tuple
from paxiom.model_check.base.quantity import quantity
from paxiom.model_check.parameters.options import CHECKS, Option, options_of, parse_options

ATTRIBUTE = "__suite__"
MUTANT = "mutant"  # the name of the option that replaces a model's protocol
WALKS = "walks"  # the name of the option that makes a row sampled
DRAWS = "draws"  # the name of the option that spreads its walks over drawn configurations
OF_ROWS = {MUTANT, WALKS, DRAWS, "without"}  # these options of a row are not those of its model
DEFAULTS = "(the defaults)"  # the name of a configuration without options
MUTANT_BOUNDS = "(the defaults of the mutant)"  # the same, with the bounds that @mutant declares
HOW_TO_DECLARE = """List the options of each configuration above the model function:

    @paxiom.suite("--nodes 2 --terms 3", "--nodes 5 --terms 1")
    def model(nodes: int = 3, terms: int = 2): ..."""


@dataclass(frozen=True, slots=True)
class SuiteRow:
    """One configuration of a suite.

    Attributes:
        text: The row as it was written, without its marks.
        is_cheap: Whether ``verify`` searches it too. A sweep also takes the sampled rows.
        args: The options of the model, as on the command line.
        mutant: The value of ``--mutant``, or "".
        without: The values of ``--without``.
        walks: The value of ``--walks`` if the row is sampled, or 0 if it is exhausted.
        draws: The value of ``--draws``, or 0.
        drawn_from: If the row is one of the draws of another row, the name of that row.
        is_inherited: Whether a base class declared it.
        work: In a sweep, the row's share of work in the unit of ``Walk.work``; otherwise 0.
        marks: ``--no-liveness`` and ``--no-refinement``, where they only repeat the model's
            default. The row then runs without that check, even if the user gives it. Only in that
            case are they a part of its name, so that marking a row changes no other baseline.
        dropped: The checks that the user has given and that the row runs without, such as
            "liveness". suites/weaker.py sets this attribute and the following ones.
        is_declared: False for the defaults if the suite does not list them, and for their twins.
        is_twin: Whether it is a copy of another row, without some check.
        is_defaults: Whether it is the check that a command makes without a suite or a sweep.
        has_mutant_bounds: Whether it keeps the bounds of ``@mutant``, as that check does.
    """

    text: str
    is_cheap: bool
    args: tuple[str, ...]
    mutant: str
    without: tuple[str, ...]
    walks: int = 0
    draws: int = 0
    drawn_from: str = ""
    is_inherited: bool = False
    work: int = 0
    marks: tuple[str, ...] = ()
    dropped: tuple[str, ...] = ()
    is_declared: bool = True
    is_twin: bool = False
    is_defaults: bool = False
    has_mutant_bounds: bool = False

    @classmethod
    def parse(cls, text: object, *, is_cheap: bool) -> SuiteRow:
        """Split a row into its options; raise UserError if it is malformed."""
        if not isinstance(text, str):
            raise UserError(f"a row of a suite is a string, not {text!r}. {HOW_TO_DECLARE}")
        try:
            mutants, args = split_option(MUTANT, shlex.split(text))
            without, args = split_option("without", args)
            counts, args = split_option(WALKS, args)
            walks = quantity(counts[-1]) if counts else 0
            counts, args = split_option(DRAWS, args)
            draws = quantity(counts[-1]) if counts else 0
        except (UserError, ValueError) as error:
            raise UserError(f"in the suite's row {text!r}: {error}") from None
        if draws > walks:
            raise UserError(
                f"in the suite's row {text!r}: --{DRAWS} needs at least as many --{WALKS}"
            )
        mutant = mutants[-1] if mutants else ""
        return cls(text, is_cheap and not walks, tuple(args), mutant, tuple(without), walks, draws)

    def with_marks(self, possible: Collection[str]) -> SuiteRow:
        """Return the row with those of its options that are ``possible`` marks set apart."""
        marks = tuple(arg for arg in self.args if arg in possible)
        if not marks:
            return self
        text = shlex.join(word for word in shlex.split(self.text) if word not in marks)
        args = tuple(arg for arg in self.args if arg not in marks)
        return replace(self, text=text, args=args, marks=marks)

    def rewritten(self, **changes: Any) -> SuiteRow:
        """Return a row with other attributes, whose text is written from them."""
        row = replace(self, **changes)
        words = [f"--{WALKS}", str(row.walks)] if row.walks else []
        if row.mutant:
            words += f"--{MUTANT}", row.mutant
        words += row.args
        for name in row.without:
            words += "--without", name
        words += (mark for name in row.dropped if (mark := f"--no-{name}") not in row.args)
        return replace(row, text=shlex.join(words))

    @property
    def is_added(self) -> bool:
        """Whether paxiom has added it, so that the user cannot change or remove it."""
        return self.is_twin or not self.is_declared

    @property
    def is_in_sweep(self) -> bool:
        """Whether a sweep runs it. Only a sweep limits the work of its rows."""
        return self.work > 0

    @property
    def shares_goals(self) -> bool:
        """Whether another draw, or another row of the sweep, may reach a goal in its place."""
        return bool(self.drawn_from) or self.is_in_sweep

    def drawn(self, options: str, walks: int) -> SuiteRow:
        """Return one draw of this row, which has further ``options`` and a part of the walks."""
        _, words = split_option(DRAWS, shlex.split(self.text))
        _, words = split_option(WALKS, words)
        text = shlex.join([f"--{WALKS}", str(walks), *words, *shlex.split(options)])
        args = self.parse(text, is_cheap=False).args
        return replace(self, text=text, args=args, walks=walks, draws=0, drawn_from=self.name)

    @property
    def name(self) -> str:
        """What reports call it."""
        return self.text or DEFAULTS

    def setting(self, options: Sequence[Option]) -> dict[Option, object]:
        """Return the values that it gives to a model's options; raise UserError for any other."""
        for name, value in ((WALKS, self.walks), (DRAWS, self.draws)):
            if value and any(option.name == name for option in options):
                raise UserError(
                    f"in the suite's row {self.text!r}: --{name} would sample the row, but it is "
                    "also an option of the model: rename that parameter"
                )
        try:
            args = *self.args, *self.marks
            return parse_options("the model", options, args, allow_missing=True)
        except UserError as error:
            raise UserError(f"in the suite's row {self.text!r}: {error}") from None


def suite[Declaration: Callable[..., object]](
    *cheap: str, costly: Sequence[str] = ()
) -> Callable[[Declaration], Declaration]:
    """Declare the configurations that ``paxiom check MODEL --suite`` exhausts.

    Decorate a model function, or a subclass of :class:`Parameters`. A subclass inherits the suite
    of its base, unless it declares another suite or fixes a parameter. It does not inherit the
    rows with ``--mutant``, whose classes would replace its protocol.

    Each *row* is a string of the model's options, and "" stands for the defaults. A row may also
    have ``--without PROPERTY``, and ``--mutant CLASS`` for a safe variant of the protocol. The
    rows are searched in order, so list the cheapest first. An option that you give with
    ``--suite`` is added to every row that does not contradict it. The defaults are always a row,
    whether you list them or not. With ``--liveness`` or ``--refinement``, each row runs both with
    and without that check, or only without it if the row has ``--no-liveness`` or
    ``--no-refinement``.

    A row with ``--walks N`` is *sampled*: it gets that many walks of :func:`simulate`, so it may be
    far too large for a search. Such a row never runs before a cheap search. With ``--draws K``
    too, the walks are spread over K configurations. Each has the options of the row, and draws the
    other options from their ranges (:class:`Vary`).

    Args:
        *cheap: Rows that take a second or two. :func:`verify` and sweeps search these rows too,
            and a sweep also takes the sampled rows.
        costly: The other rows, whether they are searched or sampled.

    Example:
        >>> from paxiom import check, suite
        >>> from paxiom.protocols import paxos
        >>> @suite("--nodes 1 --ballots 2", "")
        ... def small_paxos(nodes: int = 2, ballots: int = 1):
        ...     return paxos(nodes=nodes, ballots=ballots)
        >>> report = check(small_paxos, suite=True, workers=1)
        >>> report.verdict.name, list(report)
        ('HOLDS', ['--nodes 1 --ballots 2', '(the defaults)'])
    """
    if isinstance(costly, str):
        raise UserError(f"costly= {not_a_tuple(costly)}")
    rows = [SuiteRow.parse(text, is_cheap=True) for text in cheap]
    rows += [SuiteRow.parse(text, is_cheap=False) for text in costly]
    rows.sort(key=lambda row: not row.is_cheap)

    def declare(model: Declaration) -> Declaration:
        if not callable(model):
            raise UserError(f"only a model function can have a suite. {HOW_TO_DECLARE}")
        if any(not row.is_inherited for row in vars(model).get(ATTRIBUTE, ())):
            raise UserError(
                "this model already has a suite: list all rows in one @suite, or declare the new "
                "suite on functools.partial(MODEL)"
            )
        parameters = signature(model).parameters
        checks = (name for name in CHECKS if name in parameters)
        marks = [f"--no-{name}" for name in checks if parameters[name].default is False]
        setattr(model, ATTRIBUTE, tuple(row.with_marks(marks) for row in rows))
        return model

    return declare


def suite_of(model: object) -> tuple[SuiteRow, ...]:
    """Return the rows that a model function declares, if any."""
    while isinstance(model, partial) and not hasattr(model, ATTRIBUTE):
        model = model.func
    return getattr(model, ATTRIBUTE, ())


def bound_keywords(function: object) -> dict[str, Any]:
    """Return the keyword arguments that :func:`functools.partial` has bound.

    Those that were bound before the suite was declared are only its defaults, and are omitted.
    """
    if not isinstance(function, partial) or hasattr(function, ATTRIBUTE):
        return {}
    return bound_keywords(function.func) | function.keywords


def without_keywords[Built](
    function: Callable[..., Built], names: Collection[str]
) -> Callable[..., Built]:
    """Return a function in which :func:`functools.partial` has not bound these keywords."""
    if not isinstance(function, partial) or hasattr(function, ATTRIBUTE):
        return function
    inner = without_keywords(function.func, names)
    keywords = {name: value for name, value in function.keywords.items() if name not in names}
    return partial(inner, *function.args, **keywords) if function.args or keywords else inner


def bound_options(function: Callable[..., object]) -> dict[Option, object]:
    """Return the values of the options whose parameters :func:`functools.partial` has bound."""
    bound = bound_keywords(function)
    options = (option for option in options_of(function) if not option.is_default_computed)
    return {option: option.default for option in options if option.parameter in bound}


def split_option(name: str, args: Sequence[str]) -> tuple[list[str], list[str]]:
    """Return every value of ``--name`` in ``args``, and the other arguments.

    Raises:
        UserError: If the option has no value.
    """
    values = []
    others = []
    remaining = iter(args)
    for arg in remaining:
        flag, equals, value = arg.partition("=")
        if flag != f"--{name}":
            others.append(arg)
            continue
        if not equals:
            value = next(remaining, "")
        if not value or value.startswith("--"):
            raise UserError(f"{flag} needs a value")
        values.append(value)
    return values, others
