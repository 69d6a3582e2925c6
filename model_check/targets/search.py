"""The search options of the command line, and error messages that locate the user's code.

Each dataclass field becomes a flag, and the field's docstring becomes the flag's help text.
"""

import re
import sys
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, nullcontext, redirect_stdout
from dataclasses import dataclass, fields
from functools import partial
from typing import Annotated, Any

from cyclopts import Group, Parameter
from cyclopts.types import Directory, ExistingDirectory
from cyclopts.validators import Number

from paxiom.model_check.explore.check import check, reject_in_sweep
from paxiom.model_check.explore.progress import ProgressCallback
from paxiom.model_check.explore.result import INTERRUPTED, Result, Verdict
from paxiom.model_check.explore.sweep.result import SweepResult
from paxiom.model_check.model.errors import MAX_COUNT, ModelError, UserError
from paxiom.model_check.model.model import Model
from paxiom.model_check.targets import models as load
from paxiom.model_check.targets import specs as load_spec

NUMBER = re.compile(r"(\d[\d_,]*(?:\.\d+)?)\s*(?:([kmgt])(i?))?(b?)", re.IGNORECASE)
MAX_QUANTITY = 10**18
POWERS = {"": 0, "k": 1, "m": 2, "g": 3, "t": 4}

# The headings under which --help lists the options, in order.
SEARCH, LIMITS, REDUCTIONS, CHECKPOINTS, OUTPUT, CI = (
    Parameter(group=Group(name, sort_key=rank))
    for rank, name in enumerate(("Search", "Limits", "Reductions", "Checkpoints", "Output", "CI"))
)


def quantity(text: str) -> int:
    """Parse a number that may have a unit: 1000000, 1_000_000, 10M, 500MB, 1.5GiB."""
    if match := NUMBER.fullmatch(text.strip()):
        digits, unit, binary, _ = match.groups(default="")
        factor: int = (1024 if binary else 1000) ** POWERS[unit.lower()]
        number = float(re.sub("[_,]", "", digits)) * factor
        if number <= MAX_QUANTITY and round(number) > 0:
            return round(number)
    raise ValueError(f"expected a positive number such as 1000000, 10M or 4GB, not {text!r}")


def within(minimum: int, maximum: int) -> Parameter:
    """Return an annotation that restricts an option to the range ``minimum`` to ``maximum``."""
    return Parameter(validator=Number(gte=minimum, lte=maximum))


Quantity = Annotated[int, Parameter(converter=lambda _, tokens: quantity(tokens[0].value))]
Workers = Annotated[
    int,
    within(1, 1_000),
    Parameter(help="Number of threads, or processes of a sweep; default: one per core."),
]


@dataclass(frozen=True, slots=True, kw_only=True)
class Limits:
    """Options common to exhaustive searches and simulations."""

    workers: Annotated[Workers | None, SEARCH] = None
    max_seconds: Annotated[float | None, LIMITS] = None
    """Stop after this many seconds."""

    def __post_init__(self) -> None:
        if self.max_seconds is not None and not self.max_seconds > 0:
            raise UserError(f"--max-seconds must be above 0, not {self.max_seconds:g}")

    def _as_kwargs(self) -> dict[str, Any]:
        """Return the fields as keyword arguments for ``check`` or ``simulate``."""
        return {each.name: getattr(self, each.name) for each in fields(self)}


@Parameter(name="*")
@dataclass(frozen=True, slots=True, kw_only=True)
class SearchOptions(Limits):
    """Options of an exhaustive search."""

    max_states: Annotated[Quantity | None, LIMITS] = None
    """Stop after this many states, such as 10M."""
    max_memory: Annotated[Quantity | None, LIMITS] = None
    """Memory limit, such as 4GB. At the limit, spill to disk; stop if spilling is not enough."""
    symmetry: Annotated[bool, Parameter(negative="--no-symmetry"), REDUCTIONS] = True
    """Use symmetry reduction."""
    reduce: Annotated[
        bool, Parameter(name="--reduction", negative="--no-reduction"), REDUCTIONS
    ] = True
    """Use state-space reduction. To count every state, give --no-reduction --no-symmetry."""
    shortest: Annotated[bool, REDUCTIONS] = False
    """Guarantee a shortest counterexample, by not using the covering search on large models."""
    reference: Annotated[bool, SEARCH] = False
    """Use the slow, simple reference explorer instead of the engine."""

    def __post_init__(self) -> None:
        Limits.__post_init__(self)
        if self.reference and self.workers not in (None, 1):
            raise UserError("the reference explorer does not support --workers other than 1")

    def explore(self, model: Model, on_progress: ProgressCallback) -> Result:
        """Search ``model``."""
        return check(model, on_progress=on_progress, **self._as_kwargs())


@Parameter(name="*")
@dataclass(frozen=True, slots=True, kw_only=True)
class CheckOptions(SearchOptions):
    """Options of a search that can be saved and resumed."""

    sweep: Annotated[bool, SEARCH] = False
    """Spend --max-seconds (default: 60) of CPU time per worker on many configurations of MODEL,
    within its declared ranges. Options that you give stay fixed."""
    deadlock: Annotated[bool, SEARCH] = False
    """Show a shortest trace to a deadlock: a state with no enabled step."""
    checkpoint: Annotated[Directory | None, CHECKPOINTS] = None
    """Write periodic checkpoints to this directory."""
    checkpoint_seconds: Annotated[float, Parameter(validator=Number(gte=0)), CHECKPOINTS] = 60.0
    """Seconds between checkpoints."""
    resume: Annotated[ExistingDirectory | None, CHECKPOINTS] = None
    """Resume the search saved in this directory and keep checkpointing there."""
    ray: Annotated[str | None, Parameter(name="--ray"), SEARCH] = None
    """Distribute the search over the Ray cluster at this address, or locally if none is given."""

    def __post_init__(self) -> None:
        SearchOptions.__post_init__(self)
        if self.sweep:
            reject_in_sweep(deadlock=self.deadlock, checkpoint=self.checkpoint, resume=self.resume)
        if self.reference and (self.checkpoint or self.resume):
            raise UserError("the reference explorer does not support --checkpoint or --resume")
        if self.reference and self.ray is not None:
            raise UserError("the reference explorer does not support --ray")


@Parameter(name="*")
@dataclass(frozen=True, slots=True, kw_only=True)
class SimulationOptions(Limits):
    """Options of a simulation."""

    walks: Annotated[Quantity, SEARCH] = 10_000
    """Number of random walks, such as 10000 or 10M."""
    depth: Annotated[int, within(1, MAX_COUNT), SEARCH] = 100
    """Maximum number of steps of a walk."""
    seed: Annotated[int, within(0, 2**64 - 1), SEARCH] = 0
    """Seed of the random choices: the same seed gives the same walks."""
    fault_one_in: Annotated[int, within(1, 1_000), Parameter(name="--fault-one-in"), SEARCH] = 20
    """Make faults, message losses and stuttering this many times less likely than other steps."""

    def explore(self, model: Model, on_progress: ProgressCallback) -> Result:
        """Run random walks on ``model``."""
        from paxiom.model_check.explore.walks import simulate as simulator  # noqa: PLC0415 - slow to import

        return simulator.simulate(model, on_progress=on_progress, **self._as_kwargs())


def find(target: str) -> load.Target:
    """Find a model or spec; anything that the user's file prints goes to standard error."""
    with redirect_stdout(sys.stderr):
        return load_spec.target(target)


def make(target: load.Target, args: Sequence[str]) -> Model:
    """Build the model with the command-line options in ``args``."""
    with redirect_stdout(sys.stderr):
        return target.model(args)


@contextmanager
def load_model(name: str, args: Sequence[str]) -> Iterator[Model]:
    """Build a model, and add the line in the user's file to any error raised inside the block."""
    with redirect_stdout(sys.stderr):
        target, args = find(name).with_mutant(args)
        model = make(target, args)
        with _locating_errors(target):
            yield model


@contextmanager
def _locating_errors(target: load.Target) -> Iterator[None]:
    """Prefix an error with the innermost line in its traceback that is in the user's file."""
    try:
        yield
    except ModelError as error:
        line = load.line_in(error.__cause__ or error, target.path)
        location = f"{target.path}, line {line}: " if line else ""
        raise ModelError(f"{location}{error}") from error
    except (UserError, KeyboardInterrupt):
        raise
    except BaseException as error:
        if load.line_in(error, target.path) is None:
            raise  # a bug in paxiom
        raise UserError(f"{target.path}, {load.explain(error, target.path)}") from error


def search(
    model: Model,
    options: SearchOptions | SimulationOptions,
    on_progress: ProgressCallback = lambda _: None,
    target: load.Target | None = None,
) -> Result:
    """Search ``model``. If code in ``target``'s file raises, add its line number to the error."""
    with redirect_stdout(sys.stderr), _locating_errors(target) if target else nullcontext():
        try:
            return options.explore(model, on_progress)
        except KeyboardInterrupt:  # from the reference explorer, or a second Ctrl-C
            return empty_result(model, options, INTERRUPTED)
        except MemoryError:
            return empty_result(model, options, "out of memory")


def sweep(
    target: load.Target,
    args: Sequence[str],
    options: SearchOptions,
    watch: ProgressCallback = lambda _: None,
    repeat: Sequence[str] | None = None,
) -> SweepResult:
    """Sweep ``target`` with the options in ``args`` fixed.

    If ``repeat`` is given, exhaust exactly the configurations with these options instead.
    """
    from paxiom.model_check.explore.sweep.sweep import Sweep  # noqa: PLC0415 - imports Numba

    with redirect_stdout(sys.stderr), _locating_errors(target):
        space = target.space(args)
        points = None if repeat is None else [space.point(each) for each in repeat]
        per_search = ("symmetry", "reduce", "shortest", "reference", "max_states")
        return Sweep(
            space,
            partial(check, **{name: getattr(options, name) for name in per_search}),
            max_seconds=options.max_seconds,
            max_memory=options.max_memory,
            on_progress=watch,
            repeat=points,
        ).run(workers=options.workers, ray=getattr(options, "ray", None))


def empty_result(model: Model, options: Limits, stopped: str) -> Result:
    """Return an INCOMPLETE result with zero counts, for a search that was aborted."""
    return Result(
        model=model.name,
        explorer="reference" if getattr(options, "reference", False) else "engine",
        verdict=Verdict.INCOMPLETE,
        states=0,
        transitions=0,
        depth=0,
        stopped=stopped,
    )
