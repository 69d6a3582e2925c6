"""List everything that docs/api/index.md calls public, so that a test notices what breaks.

Our other tests change together with the code: whoever renames a rule also renames it in the tests,
and only a user's subclass is left to fail. So each release commits a list of facts about its
*surface*, such as these:

    paxiom.impl.paxos.Paxos.value_to_propose: overridable(proposer)
    paxiom check --detail: = 'relevant'
    exit code of check for INCOMPLETE: = 3
    json report.counts.states

tests/released/test_public_surface.py requires that they all stay true. ``make public-list`` writes
the list for the version in pyproject.toml. Nothing ever rewrites a list.

Read surface/facts.py first, for the notation and for what counts as a break. The other modules in
surface/ collect the facts about Python names, the command line and its output, and read the list
of deliberate breaks.
"""

import sys
import tomllib
from collections.abc import Container
from dataclasses import fields
from importlib import import_module
from pathlib import Path
from pkgutil import walk_packages
from typing import Any, get_args, get_type_hints

import paxiom
from support.helpers.checkout import SOURCE
from support.helpers.surface.command import command_surface
from support.helpers.surface.facts import Surface, text_of
from support.helpers.surface.outputs import output_surface
from support.helpers.surface.python import Describer, names_of

RELEASED = Path(__file__).parents[2] / "released"

# These two restate the table in docs/api/index.md.
MODULES = ("paxiom", "paxiom.testing", "paxiom.logic", "paxiom.protocols")
PACKAGES = {"paxiom.impl": "runtime", "paxiom.spec": "logic"}  # each with its internal part

EXTENDED = (  # users override the methods of these classes, and of their subclasses
    "paxiom.Protocol",
    "paxiom.Monitor",
    "paxiom.Node",
    "paxiom.Parameters",
    "paxiom.logic.Spec",
    "paxiom.testing.ProtocolMachine",
    "paxiom.impl.service.Service",
    "paxiom.impl.service.Sessions",
)


def public_modules() -> list[str]:
    """Return the names of all public modules."""
    names = list(MODULES)
    for package, internal in PACKAGES.items():
        found = walk_packages(import_module(package).__path__, f"{package}.")
        names += [
            package,
            *(module.name for module in found if module.name.split(".")[2] != internal),
        ]
    return names


def python_surface(released: Container[str] = ()) -> Surface:
    """Return the facts about Python names. See :func:`names_of` for ``released``."""
    modules = public_modules()
    objects: dict[str, Any] = {}
    for module in modules:
        objects |= names_of(import_module(module), released)
    objects |= _returned_classes()
    extended = [objects[name] for name in EXTENDED if name in objects]
    surface = Describer("paxiom", objects, extended).surface()
    only = _partly_public_classes()
    for name in list(surface):
        owner, _, member = name.rpartition(".")
        if owner in only and member not in only[owner] and name not in released:
            del surface[name]
    return surface | dict.fromkeys(modules, "module")


def _returned_classes() -> dict[str, type]:
    """Return the classes that have no public name, but whose instances users get and call."""
    client = get_type_hints(paxiom.connect)["return"]
    return {
        "async with paxiom.connect": client,
        "with paxiom.connect": get_type_hints(client.__enter__)["return"],
        "async with paxiom.serve": get_args(get_type_hints(paxiom.serve)["return"])[0],
    }


def _partly_public_classes() -> dict[str, set[str]]:
    """Return the public members of the classes whose other members are for paxiom itself."""
    protocol = {"nodes", *dir(paxiom.Protocol)}
    return {
        "paxiom.Model": {"__init__", "nodes", *(field.name for field in fields(paxiom.Model))},
        "paxiom.Objects": protocol,
        "paxiom.Processes": protocol,
        "async with paxiom.connect": {"call", "close", "__enter__", "__aenter__"},
        "with paxiom.connect": {"call", "close"},
        "async with paxiom.serve": {"status", "wait"},
    }


def public_surface(released: Container[str] = ()) -> Surface:
    """Return all facts about the paxiom that is imported."""
    return python_surface(released) | command_surface() | output_surface()


def write_list() -> None:
    """Write the list for the version in pyproject.toml, unless that version has one."""
    project = tomllib.loads((SOURCE / "pyproject.toml").read_text(encoding="utf-8"))
    version = project["project"]["version"]
    path = RELEASED / f"public-{version}.txt"
    if path.exists():
        sys.exit(f"{path} exists, and a release never changes: set the version in pyproject.toml")
    header = (
        f"# What is public in paxiom {version}. Written by make public-list; never edit it.\n"
        "# tests/support/helpers/surface/facts.py explains the notation.\n"
    )
    path.write_text(header + text_of(public_surface()), encoding="utf-8")


if __name__ == "__main__":
    write_list()
