"""Describe what a user can type as facts: commands, options, built-in names and pytest's options.

The notation is that of facts.py. An option is described by its default, as in ``= 3``, and a flag
as in ``flag = False``. Each alias, negative form and choice has a fact of its own.
"""

import os
import re
from collections.abc import Iterable, Iterator
from contextlib import suppress
from enum import Enum
from importlib.metadata import entry_points
from inspect import Parameter
from pathlib import Path
from unittest.mock import Mock

from cyclopts import App, Argument

import paxiom
from paxiom import Model, UserError
from paxiom.model_check.api import QUORUM
from paxiom.model_check.cli.app import app
from paxiom.model_check.cli.services import SERVICES
from paxiom.model_check.protocols import MODELS
from paxiom.model_check.targets.lookup import find
from paxiom.model_check.targets.target import Target
from paxiom.model_check.traces.export import formats, state_graph
from paxiom.spec.abstract import SPECS
from support.helpers.checkout import SOURCE
from support.helpers.surface.facts import Surface

Facts = Iterator[tuple[str, str]]


def command_surface() -> Surface:
    """Return the facts about the commands, the built-in models and the environment."""
    surface = dict(command_facts("paxiom", app, app))
    surface |= {
        f"paxiom show --format {name}": f"suffix {form.suffix}"
        for name, form in formats.FORMATS.items()
    }
    surface |= _choices("paxiom graph --format", state_graph.FORMATS)
    surface |= _choices("paxiom prove", [*SPECS, QUORUM])
    surface |= {f"service {name}": "" for name in SERVICES}
    for name in (*MODELS, *(f"spec:{spec}" for spec in SPECS)):
        surface |= _model_facts(name)
    return surface | dict(_pytest_facts()) | dict(_variable_facts())


def command_facts(name: str, command: App, root: App) -> Facts:
    """Describe a command of the application ``root``, and its subcommands."""
    yield name, ""
    for word in command:
        if word.startswith("-"):  # --help and --version
            yield f"{name} {word}", ""
        else:
            yield from command_facts(f"{name} {word}", command[word], root)
    if not command.default_command:
        return
    required = []
    for argument in command.assemble_argument_collection(default_parameter=root.default_parameter):
        if argument.children or not argument.parse:  # its children are the options
            continue
        spellings = _spellings(argument)
        if argument.required:
            required.append(spellings[0])
        for spelling in spellings:
            yield f"{name} {spelling}", _described(argument)
        yield from _choices(f"{name} {spellings[0]}", argument.get_choices() or ())
    yield f"{name} needs", f"only({', '.join(required)})"


def _spellings(argument: Argument) -> list[str]:
    """Return the names of an option, or the position of an argument, whose name is only help."""
    names = [name for name in argument.names if name.startswith("-")]
    if argument.index is None:
        return names
    noun = "arguments from" if argument.is_var_positional() else "argument"
    return [f"{noun} {argument.index + 1}", *names]


def _described(argument: Argument) -> str:
    default = argument.field_info.default
    return "" if default is Parameter.empty else _default(default, is_flag=argument.is_flag())


def _default(value: object, *, is_flag: bool) -> str:
    if isinstance(value, Enum):
        value = value.value
    if isinstance(value, Path):
        value = value.as_posix()
    return f"flag = {value!r}" if is_flag else f"= {value!r}"


def _choices(option: str, choices: Iterable[str]) -> Facts:
    return ((f"{option} {choice}", "") for choice in choices)


def _model_facts(name: str) -> Facts:
    target = find(name)
    yield f"model {name}", ""
    for option in target.listed_options():
        spelled = f"model {name} {option}"
        yield spelled, _default(option.default, is_flag=option.kind is bool)
        if option.kind is bool and option.is_spelled(f"no-{option.name}"):
            yield f"model {name} --no-{option.name}", ""
        yield from _choices(spelled, option.choices or option.literals)
    for mutant in target.mutants():
        yield f"model {name} --mutant {mutant}", ""
    if name in MODELS:  # the invariants of a spec are listed as the methods of its class
        for model in _with_each_flag(target):
            yield from ((f"model {name} --property {prop}", "") for prop in _properties(model))
        for prop in _properties(target.model()):
            yield f"model {name} --property {prop}", "by default"


def _with_each_flag(target: Target) -> Iterator[Model]:
    """Build the model with each flag that is off by default, such as ``--liveness``."""
    for option in target.listed_options():
        if option.kind is bool and not option.default:
            with suppress(UserError):  # the flag needs other options too
                yield target.model(str(option))


def _properties(model: Model) -> list[str]:
    after_gst = model.after_gst.properties if model.after_gst else ()
    return [prop.name for prop in (*model.properties, *after_gst)]


def _pytest_facts() -> Facts:
    plugin = entry_points(group="pytest11")["paxiom"].load()
    parser, config = Mock(), Mock()
    plugin.pytest_addoption(parser)
    plugin.pytest_configure(config)
    for call in parser.getgroup().addoption.call_args_list:
        is_flag = call.kwargs.get("action") == "store_true"
        default = call.kwargs.get("default", False if is_flag else None)
        yield from ((f"pytest {name}", _default(default, is_flag=is_flag)) for name in call.args)
    for call in config.addinivalue_line.call_args_list:
        yield f"pytest marker {re.split('[(:]', call.args[1])[0]}", ""
    for name, value in vars(plugin).items():
        # pytest 8.4 renamed the attribute.
        if hasattr(value, "_fixture_function_marker") or hasattr(value, "_pytestfixturefunction"):
            yield f"pytest fixture {name}", ""


def _variable_facts() -> Facts:
    """List the environment variables that the reference documents and the code spells out."""
    page = (SOURCE / "docs/checking/command.md").read_text(encoding="utf-8")
    code = "".join(
        Path(directory, file).read_text(encoding="utf-8")
        for directory, _, files in os.walk(Path(paxiom.__file__).parent, followlinks=True)
        for file in files
        if file.endswith(".py")
    )
    for name in re.findall(r"PAXIOM_\w+", page):
        if f'"{name}"' in code:
            yield f"variable {name}", ""
