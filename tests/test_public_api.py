"""The public modules: every name is exported lazily and has an example that runs."""

import doctest
import re
import subprocess
import sys
from importlib import import_module
from pathlib import Path
from typing import Any

import pytest

import paxiom
import paxiom.protocols
from paxiom.impl import names
from paxiom.model_check.protocols import MODELS
from support.checkout import SOURCE
from support.running import free_addresses

PUBLIC = ("paxiom", "paxiom.testing", "paxiom.logic", "paxiom.protocols")
EXPORTS = [(module, name) for module in PUBLIC for name in import_module(module).__all__]
INTERNAL = re.compile(r"(?:from|import) paxiom\.(?:model_check|proofs|impl\.runtime|spec\.logic).*")


def test_dir_lists_the_exported_names() -> None:
    assert {"Model", "Protocol", "Send", "Step", "always", "check"} <= set(dir(paxiom))
    assert all(hasattr(paxiom, name) for name in dir(paxiom))


def test_every_built_in_model_is_exported() -> None:
    assert set(dir(paxiom.protocols)) == {name.replace("-", "_") for name in MODELS}


def test_equal_names_in_two_modules_stay_distinct() -> None:
    assert import_module("paxiom.logic").reachable is not paxiom.reachable


@pytest.mark.parametrize("limit", ["max_states", "max_seconds", "max_memory"])
def test_a_limit_must_be_a_number(limit: str) -> None:
    options: dict[str, Any] = {limit: "10M"}

    with pytest.raises(paxiom.UserError, match=f"{limit} must be a number"):
        paxiom.check(paxiom.protocols.paxos(), **options)


@pytest.mark.thorough
@pytest.mark.parametrize(("module", "name"), EXPORTS)
def test_the_example_of_an_exported_name_runs(
    module: str, name: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    exported = getattr(import_module(module), name)
    documented = names if name == "Round" else exported  # a type alias has no docstring
    scope = {"__name__": __name__, **vars(sys.modules[getattr(exported, "__module__", module)])}
    docstring = documented.__doc__ or ""
    for port, address in enumerate(free_addresses(2), start=7001):
        docstring = docstring.replace(f'"127.0.0.1:{port}"', f'"{address}"')
    test = doctest.DocTestParser().get_doctest(docstring, scope, name, None, None)
    assert test.examples, f"{module}.{name} has no example"
    monkeypatch.chdir(tmp_path)
    report: list[str] = []

    results = doctest.DocTestRunner(verbose=False).run(test, out=report.append)

    assert not results.failed, "".join(report)


def test_docs_and_examples_import_only_public_modules() -> None:
    files = [SOURCE / "README.md", *SOURCE.glob("docs/**/*.md"), *SOURCE.glob("examples/**/*.py")]

    found = {file.name: INTERNAL.findall(file.read_text(encoding="utf-8")) for file in files}

    assert not {name: imports for name, imports in found.items() if imports}


def test_importing_a_protocol_does_not_load_the_checker() -> None:
    code = """
import sys
import paxiom.impl.raft
from paxiom import NodeId
heavy = ("paxiom.model_check", "paxiom.spec", "paxiom.proofs", "numba", "numpy", "z3")
print([name for name in sys.modules if name.startswith(heavy)])
"""
    ran = subprocess.run(  # noqa: S603 - our own code
        [sys.executable, "-c", code], capture_output=True, text=True, check=True
    )

    assert ran.stdout == "[]\n"
