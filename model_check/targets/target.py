"""What the user has asked to check: a model function, with options and perhaps a mutant.

A built ``Model`` is not enough for most commands. A suite builds the model again for each row,
``verify`` builds it with more nodes, a failure prints the command that repeats it, and a trace
records how to rebuild its model. A :class:`Target` is the recipe that all of them work from.

For example, ``paxiom check paxos --mutant AdoptsLowestVote --nodes 2`` has a target that builds::

    paxos(protocol=AdoptsLowestVote, ballots=3, faults=Faults(), network=Network(), nodes=2)

The three arguments in the middle are the mutant's *bounds*, which its ``@mutant`` declares. They
override the defaults of the function, and the user's options override both.

A target from the command line has a *name*, such as "paxos" or "mine.py:model". A target from
Python has none, and its options are the keywords of a ``partial``. The *origin* of a trace is what
it records about its target: the name, the options, and the defaults of all other options.

lookup.py finds a target by its name. :meth:`Target.given` and :meth:`Target.model` then lead from
a command line to a model. The rest serves suites, printed commands and the replay of traces.
"""

import inspect
import shlex
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path
from typing import Any, get_args, get_origin

from paxiom.impl.byzantine.protocol import ByzantineProtocol
from paxiom.impl.hints import signature
from paxiom.impl.interruptions import reraise_interruption
from paxiom.impl.protocol import Protocol
from paxiom.model_check.base.command_line import flags
from paxiom.model_check.base.errors import ModelError, UserError, suggestion
from paxiom.model_check.model.caveats import Caveat, Finding
from paxiom.model_check.model.derivation import noted
from paxiom.model_check.model.environment import FAULTS, Faults, Network, Status
from paxiom.model_check.model.inheritance import PROTOCOL
from paxiom.model_check.model.model import Model
from paxiom.model_check.model.source import is_layer_class, overrides
from paxiom.model_check.parameters.check_options import OPTIONS
from paxiom.model_check.parameters.options import (
    REQUIRED,
    Option,
    UnknownOptionError,
    arguments,
    defaults,
    instantiate,
    omitted,
    option_args,
    option_values,
    options_of,
    parameter_hints,
    parse_options,
    without_defaults,
)
from paxiom.model_check.parameters.ranges import ModelFunction, Setting
from paxiom.model_check.parameters.rows import MUTANT, bound_keywords, bound_options, split_option
from paxiom.model_check.parameters.space import Space, options_off
from paxiom.model_check.protocols import MODELS
from paxiom.model_check.protocols.mutant import MUTANTS, Mutant, all_mutants, require_checkable
from paxiom.model_check.targets import load
from paxiom.model_check.targets.load import PREFIX
from paxiom.model_check.traces.format import Origin

# The options of "paxiom check" itself. A model's option with such a name must follow "--".
CHECK_OPTIONS = {
    *(option.flag for option in OPTIONS if option.flag),
    *(option.flag.replace("--no-", "--") for option in OPTIONS if option.flag),
    *("--baseline", "--update-baseline", "--junit", "--github", "--strict", "--help"),
    *("--verbose", "--detail", "--trace", "--html", "--json", "--quiet"),
}
SIMULATE_OPTIONS = frozenset({"--walks", "--depth", "--seed", "--fault-one-in", "--itf"})  # further


@dataclass(frozen=True, slots=True)
class Target:
    """A model or a function that builds one.

    Attributes:
        name: Its name on the command line, or empty if it was given in Python.
        source: The model function. A model that is already built takes no option and no mutant.
        path: The user's file with the model or its mutant, or None if both are built in.
        mutant: The mutant that replaces the protocol, which the user called ``mutant_name``.
        args: The model's options, as on the command line.
    """

    name: str
    source: Model | Callable[..., Model]
    path: Path | None = None
    mutant: Mutant | None = None
    mutant_name: str = ""
    args: tuple[str, ...] = ()

    def __post_init__(self) -> None:
        # If a model function ignored --mutant, HOLDS would be about the original class.
        # require_variant_in() detects that, but only for a protocol or a service.
        if self.mutant and not is_layer_class(self.mutant.protocol):
            raise UserError(
                f"--mutant takes a protocol or a service, not {self.mutant_name}: "
                "choose any other class with an option of the model"
            )

    @classmethod
    def of(cls, model: object, path: Path | None = None) -> Target:
        """Wrap what was given in Python; raise UserError unless it is a model or a function."""
        if isinstance(model, Target):
            return model
        if isinstance(model, Model) or (callable(model) and not isinstance(model, type | Protocol)):
            return cls("", model, path)
        given = load.describe_value(model)
        raise UserError(f"expected a Model or a function that returns one, not {given}")

    @property
    def label(self) -> str:
        """What error messages call it."""
        return self.name or getattr(self.source, "__name__", "the model")

    def function(self) -> ModelFunction:
        """Return the model function, whose defaults are those of the mutant if there is one."""
        assert not isinstance(self.source, Model)
        if self.mutant is None:
            return self.source
        return partial(self.source, protocol=self.mutant.protocol, **self.mutant.arguments)

    def options(self) -> tuple[Option, ...]:
        """Return the command-line options that the parameters of the model function define."""
        if isinstance(self.source, Model):
            return ()
        try:
            return options_of(self.function())
        except UserError as error:
            raise UserError(f"{self.label} cannot be called: {error}") from None

    def listed_options(self) -> tuple[Option, ...]:
        """Return the options that help and errors list: those that the protocol can support.

        The other options are still parsed, since a variant of the protocol may support them. A
        user's model lists all options, since any of them may choose another protocol.
        """
        options = self.options()
        if self.name not in MODELS or self.mutant:
            return options
        unsupported = _unsupported_fields(replace(self, args=()).model())
        return tuple(
            option for option in options if (type(option.record), option.field) not in unsupported
        )

    def protocol_class(self) -> type | None:
        """Return the class that a mutant must derive from, or None if the model takes no mutant."""
        if isinstance(self.source, Model):
            return None
        parameter = signature(self.source).parameters.get(PROTOCOL)
        hint = parameter_hints(self.source).get(PROTOCOL)
        base = get_args(hint)[0] if get_origin(hint) is type else None
        if isinstance(base, type) and base != Any:  # Any is a class too
            return base
        default = parameter.default if parameter else REQUIRED
        return default if isinstance(default, type) and default is not REQUIRED else None

    @property
    def given_protocol(self) -> object:
        """What the user has put in place of the model's protocol, or None."""
        return self.mutant.protocol if self.mutant else bound_keywords(self.source).get(PROTOCOL)

    @property
    def is_changed(self) -> bool:
        """Whether the user gave a mutant, an option or an argument."""
        return bool(self.mutant or self.args or bound_keywords(self.source))

    def mutants(self) -> dict[str, Mutant]:
        """Return the mutants declared for this model, by class name."""
        return {
            mutant.protocol.__name__: mutant
            for mutant in all_mutants()
            if mutant.model is self.source
        }

    def given(self, args: Sequence[str]) -> Target:
        """Return the target with these options, among which may be ``--mutant``."""
        name, others = split_mutant(args)
        # If the model function has a parameter called mutant, the option belongs to the function.
        if name is None or any(option.name == MUTANT for option in self.options()):
            return replace(self, args=tuple(args))
        if name == "none":  # to replay a mutant's trace on the correct protocol
            return replace(self, args=tuple(others))
        base = self.protocol_class()
        if base is None or isinstance(self.source, Model):
            raise UserError(
                f"{self.name} takes no --mutant: its model function needs a parameter such as "
                "'protocol: type[MyProtocol] = MyProtocol'"
            )
        path, class_name = load.split_target(name)
        if path:
            module = load.import_mutant(path, self.path)
            found = getattr(module, class_name or "", None)
            if self.name in MODELS and isinstance(found, type):
                require_checkable(self.name, found, base)
            cls = load.subclass_in(module, path, class_name, base)
        else:
            cls = _declared_mutant(self, name)
        mutant = MUTANTS.get(cls)
        if mutant is None or mutant.model is not self.source:  # it has no bounds for this model
            mutant = Mutant(cls, self.source, None, {})
        return Target(self.name, self.source, path or self.path, mutant, name, tuple(others))

    # The rows of a suite or of a sweep.

    def with_variant(self, name: str) -> Target:
        """Return the target with the class that a row names, as in ``@suite("--mutant Fast")``.

        A name or a file is looked up beside the model function, wherever the command runs.
        """
        assert not isinstance(self.source, Model)
        function = _unbound(self.source)
        if PROTOCOL not in signature(function).parameters:
            raise UserError(f"a row has --mutant, but {self.label} has no parameter {PROTOCOL}")
        kind = _find_variant(self.label, function, name)
        mutant = MUTANTS.get(kind)
        if mutant and mutant.model is function:
            return replace(self, mutant=mutant, mutant_name=kind.__name__)
        mutant = Mutant(kind, self.source, None, {})
        return replace(self, mutant=mutant, mutant_name=load.name_of_class(kind) or name)

    def omission(self, finding: Finding) -> Caveat:
        """Return the caveat about a row, or a value of a range, that the model has rejected.

        That is a finding, unless the user has narrowed a built-in model. With ``--nodes 2``, our
        rows with quorums of three are of no use, and nothing that the user wrote is ignored.
        """
        function = _unbound(self.function())
        is_narrowed = self.args or bound_keywords(self.source).keys() - {PROTOCOL}
        is_ours = getattr(function, "__module__", "").startswith("paxiom.")
        return finding.as_warning() if is_ours and is_narrowed else finding

    def without_mutant_bounds(self) -> Target:
        """Drop the bounds that ``@mutant`` declares, because a suite or a sweep chooses its own.

        A mutant that overrides no method keeps them, since its bug is in those arguments. For
        example, ``DisjointQuorums`` is plain Paxos with ``phase1=1``.
        """
        if self.mutant and any(overrides(self.mutant.protocol)):
            return replace(self, mutant=replace(self.mutant, arguments={}))
        return self

    # Commands to print.

    def flags_for(self, function: ModelFunction, setting: Setting) -> str:
        """Return the options with which a command builds ``function`` with ``setting``.

        A suite drops the mutant's bounds, but ``--mutant`` in the command brings them back, so the
        command has to undo them. For example, ``AdoptsLowestVote`` declares three ballots. A row
        with the usual two is therefore printed with ``--ballots 2``.
        """
        usual_options = options_of(function)
        mutant = self.mutant or MUTANTS.get(bound_keywords(self.source).get(PROTOCOL, object))
        is_declared = mutant is not None and mutant.model is _unbound(function)
        in_command = replace(self, mutant=mutant) if is_declared else self
        mutant_defaults = {
            option.name: option.default
            for option in in_command.options()
            if option not in usual_options
        }
        restored = {
            option: value
            for option, value in {**defaults(function, setting), **setting}.items()
            if option.name in mutant_defaults and value != mutant_defaults[option.name]
        }
        return flags(option_values(without_defaults(function, setting) | restored))

    def command(self, *own: str, options: Sequence[str] = (), verb: str = "check") -> str:
        """Return a command for the user to paste, such as ``paxiom check paxos --nodes 2 --suite``.

        ``options`` are those of the model, and ``own`` are those of the command itself. Return ""
        if the target comes from Python and no command can express it. That is so for a function
        or a class that is defined inside a test, and for an argument that has no option.
        """
        if self.name:
            return self._command_line(verb, self.name, self.mutant_name, own, options)
        assert not isinstance(self.source, Model)
        name = load.name_of_model(_unbound(self.source))
        keywords = bound_keywords(self.source)
        mutant: str | None = self.mutant_name
        if PROTOCOL in keywords and not mutant:
            mutant = load.name_of_class(keywords[PROTOCOL])
        bound = bound_options(self.source)
        without_option = keywords.keys() - {PROTOCOL, *(option.parameter for option in bound)}
        if without_option or name is None or mutant is None:
            return ""
        bound_args = shlex.split(flags(option_values(bound)))
        return self._command_line(verb, name, mutant, own, [*bound_args, *options])

    def _command_line(
        self, verb: str, name: str, mutant: str, own: Sequence[str], options: Sequence[str]
    ) -> str:
        args = [f"--{MUTANT}", mutant, *options] if mutant else list(options)
        taken = CHECK_OPTIONS | SIMULATE_OPTIONS if verb == "simulate" else CHECK_OPTIONS
        is_ambiguous = any(f"{option}" in taken for option in self.options())
        words = [*own, "--", *args] if is_ambiguous else [*args, *own]
        return shlex.join(["paxiom", verb, load.shortest_name(name), *words])

    # The replay of a trace.

    def named(self) -> Target:
        """Give a target from Python the name and options that it would have on the command line.

        ``partial(paxos, nodes=2)`` becomes "paxos" with ``--nodes=2``, which a trace can record.
        Return this very object if it has a name already, if it is a built model, if its function
        has no name in its module, or if a keyword is no option of the model, as ``protocol=`` is.
        """
        if self.name or isinstance(self.source, Model):
            return self
        function = self.source
        keywords: dict[str, Any] = {}
        if isinstance(function, partial) and not function.args:
            keywords = function.keywords
            function = function.func
        name = load.name_of_model(function)
        if name is None:
            return self
        args = _args_for(function, keywords)
        return self if args is None else replace(self, name=name, source=function, args=args)

    def is_recorded_in(self, origin: Origin | None) -> bool:
        """Whether a trace was recorded from this model. The directory of a file is ignored."""
        recorded = Path(origin.target).name if origin and origin.target else None
        return recorded == Path(load.recorded_name(self.name)).name

    def with_recorded(self, origin: Origin | None, given: Sequence[str]) -> Target:
        """Return the target with the options that a trace records, overridden by ``given``.

        A trace is untrusted input. It may not choose a file to import. Nor may it pass free text to
        the user's code, since an option may name a program to run. Both raise UserError.
        """
        recorded = option_args(origin.options) if origin and self.is_recorded_in(origin) else []
        mutant, _ = split_mutant(recorded)
        if mutant and _names_file(mutant) and not _has_mutant(given):
            raise UserError(
                f"the trace names the mutant {mutant!r}, but paxiom never runs a file just because "
                "a trace names it: to run it, pass it with --mutant"
            )
        target = self.given([*recorded, *given])  # only the last --mutant is loaded
        # The --interpretation of a spec is text too, but only paxiom reads it.
        if recorded and not self.name.startswith(PREFIX):
            target.require_no_text_beyond(given)
        return target

    def require_no_text_beyond(self, given: Sequence[str]) -> None:
        """Raise UserError if a trace, and not the user, has chosen the free text of an option.

        ``self.args`` has the options from both, and ``given`` has only those from the user.
        """
        options = self.options()
        if not any(option.name == MUTANT for option in options):
            _, given = split_mutant(given)
        parse = partial(parse_options, self.label, options, allow_missing=True)
        stated = parse(given)
        for option, value in parse(self.args).items():
            is_text = type(value) is str and not option.literals
            if is_text and value != stated.get(option, option.default):
                raise UserError(
                    f"the trace sets {option} to {value!r}, but paxiom never passes text from a "
                    "trace to your code: if you trust that value, give the option yourself"
                )

    def changed_defaults(self, origin: Origin | None) -> str:
        """Return a note if a default has changed since a trace was recorded, or else "".

        The replay then runs another model than was recorded, so its success shows nothing.
        """
        if origin is None or not self.is_recorded_in(origin) or not self.options():
            return ""
        # With --mutant none, the defaults are meant to differ: the recorded ones are the mutant's.
        if origin.options.get(MUTANT) and not self.mutant:
            return ""
        current = omitted(self.function(), parse_options(self.label, self.options(), self.args))
        old = {
            name: default
            for name, default in origin.defaults.items()
            if current.get(name, default) != default
        }
        if not old:
            return ""
        new = {name: current[name] for name in old}
        return (
            f"The trace was recorded with {flags(old)}, but the default is now {flags(new)}. "
            "Give the value that you mean."
        )

    def for_trace(self, origin: Origin | None) -> Target:
        """Apply the options of a trace to a function that was given in Python."""
        named = self.named()
        return self if named is self else named.with_recorded(origin, named.args)

    @property
    def states_options(self) -> bool:
        """Whether the user gave any option, or the model has none.

        This matters for a trace that records no options. Its bug may need other options than the
        defaults, so a replay that passes is INCOMPLETE unless the user has stated them.
        """
        is_given = bool(self.args or self.mutant) if self.name else isinstance(self.source, partial)
        return is_given or not self.options()

    def assumed_defaults(self, origin: Origin | None) -> str:
        """Say that defaults stand in for options that a trace does not record; "" if none do."""
        if self.is_recorded_in(origin):
            return ""
        if self.options():
            return self._unrecorded_options_note()
        records_model = bool(origin and origin.target)
        if self.name and not records_model:
            return f"The trace records no model, so this result applies only to {self.name}."
        return ""

    def _unrecorded_options_note(self) -> str:
        problem = f"The trace records no options for {self.label}, so"
        if not self.states_options:
            return (
                f"{problem} the defaults were used. Give the options that the test used. If the "
                "test used the defaults, confirm that by giving any one option with its default "
                "value."
            )
        assumed = omitted(self.function(), parse_options(self.label, self.options(), self.args))
        return f"{problem} these defaults were assumed: {flags(assumed)}." if assumed else ""

    # Building models.

    def space(self) -> Space:
        """Return the configurations to sweep, in which the given options are fixed."""
        swept = self.without_mutant_bounds()
        fixed = parse_options(self.label, swept.options(), self.args, allow_missing=True)
        space = Space(swept.function() if self.mutant else self.source, fixed)
        space.require_ranges()
        return space

    def model(self, *changes: str) -> Model:
        """Build the model; ``changes`` are further options, which take precedence."""
        try:
            values = parse_options(self.label, self.options(), (*self.args, *changes))
            model = self.source
            if not isinstance(model, Model):
                model = instantiate(self.function(), values)
        except UnknownOptionError as error:
            raise error.among(self.listed_options()) from None
        except UserError:
            raise
        except BaseException as error:
            reraise_interruption(error)
            if self.path is None and not isinstance(error, ValueError):
                raise  # a bug in paxiom, or in the caller's own code
            problem = load.explain(error, self.path)
            # A ValueError or an assert is how a model function rejects its options on purpose.
            kind = UserError if isinstance(error, ValueError | AssertionError) else CrashError
            raise kind(f"cannot instantiate {self.label}: {problem}") from None
        if not isinstance(model, Model):
            raise CrashError(f"{self.label} returned {load.describe_value(model)}, not a Model")
        if model is not self.source and (off := options_off(self.function(), values)):
            model = noted(model, off=off)  # a coverage warning suggests turning them on
        return self._with_origin(model, values)

    def as_configuration(self, model: Model, options: Sequence[str]) -> Model:
        """Give the model of a row its origin, so that a replay of its trace builds that row."""
        return self._with_origin(model, parse_options(self.label, self.options(), options))

    def _with_origin(self, model: Model, values: Setting) -> Model:
        if self.name:
            return noted(model, origin=_origin_of(self, values))
        named = self.named()
        if not named.name:
            return model
        bound = parse_options(named.name, named.options(), named.args, allow_missing=True)
        return noted(model, origin=_origin_of(named, {**bound, **values}))

    @contextmanager
    def locating_errors(self) -> Iterator[None]:
        """Prefix an error with the innermost line in its traceback that is in the user's file."""
        try:
            yield
        except ModelError as error:
            if line := load.line_in(error.__cause__ or error, self.path):
                raise ModelError(f"{self.path}, line {line}: {error}") from error
            raise
        except UserError:
            raise
        except BaseException as error:
            reraise_interruption(error)
            if load.line_in(error, self.path) is None:
                raise  # a bug in paxiom
            raise UserError(f"{self.path}, {load.explain(error, self.path)}") from error


class CrashError(UserError):
    """A model function has a bug: it raised a TypeError, for example, or returned no Model.

    ``verify`` skips a size that the function rejects on purpose, but not one at which it crashes.
    """


def split_mutant(args: Sequence[str]) -> tuple[str | None, list[str]]:
    """Return the value of the last ``--mutant`` in ``args``, if any, and the other arguments."""
    try:
        names, others = split_option(MUTANT, args)
    except UserError as error:
        raise UserError(f"{error}: --mutant CLASS, or --mutant FILE.py:CLASS") from None
    return names[-1] if names else None, others


def _has_mutant(args: Sequence[str]) -> bool:
    name, _ = split_mutant(args)
    return name is not None


def _names_file(name: str) -> bool:
    path, _ = load.split_target(name)
    return path is not None


def _declared_mutant(target: Target, name: str) -> type:
    known = target.mutants()
    if name in known:
        return known[name].protocol
    owners = [mutant.model_name for mutant in all_mutants() if mutant.protocol.__name__ == name]
    hint = f" (it is a mutant of {', '.join(owners)})" if owners else suggestion(name, known)
    listing = f"its mutants are {', '.join(known)}" if known else "it has none"
    raise UserError(
        f"{target.name} has no mutant {name!r}{hint}; {listing}. "
        "To check your own, give its file: --mutant my_mutant.py:CLASS"
    )


def _find_variant(label: str, function: ModelFunction, name: str) -> type:
    """Find a class in a file beside a model function, in its module, or among its mutants."""
    module = inspect.getmodule(function)
    relative_path, class_name = load.split_target(name)
    if relative_path:
        file = Path(getattr(module, "__file__", None) or "")
        path = file.parent / relative_path
        return load.subclass_in(load.import_mutant(path, file), path, class_name, object)
    kind = getattr(module, name, None)
    return kind if isinstance(kind, type) else _declared_mutant(Target(label, function), name)


def _origin_of(target: Target, values: Setting) -> dict[str, Any]:
    """Return what a trace records about a target that has a name, and these options."""
    mutant = {MUTANT: load.recorded_name(target.mutant_name)} if target.mutant else {}
    options = mutant | option_values(values)
    origin = {"target": load.recorded_name(target.name), "options": options}
    if not isinstance(target.source, Model):
        origin["defaults"] = omitted(target.function(), values)
    return origin


def _args_for(function: ModelFunction, keywords: dict[str, Any]) -> tuple[str, ...] | None:
    """Return the options that give a function exactly these arguments, or None if none do."""
    try:
        args = option_args(option_values(bound_options(partial(function, **keywords))))
        parsed = parse_options("the model", options_of(function), args, allow_missing=True)
    except UserError:  # a parameter or its value cannot be written as an option
        return None
    return tuple(args) if arguments(parsed) == keywords else None


def _unbound(function: ModelFunction) -> ModelFunction:
    """Return a function without the keywords that the user has bound."""
    while isinstance(function, partial) and bound_keywords(function) and not function.args:
        function = function.func
    return function


def _unsupported_fields(model: Model) -> set[tuple[type, str]]:
    """Return the fields of Faults and Network that the model's protocol gives no way to change."""
    unsupported: set[tuple[type, str]] = set()
    if not model.can_recover:
        unsupported |= {(Faults, fault.plural) for fault in FAULTS if fault.status is Status.DOWN}
    if not any(isinstance(protocol, ByzantineProtocol) for protocol in model.protocols):
        unsupported.add((Faults, "byzantine"))
    if model.network.senders:  # a protocol that is written with senders replies to them
        unsupported.add((Network, "senders"))
    return unsupported
