"""The public modules: every name is exported lazily and documented, and the examples run."""

import doctest
import pydoc
import re
import subprocess
import sys
from importlib import import_module
from pathlib import Path
from typing import Any

import pytest

import paxiom
import paxiom.protocols
from paxiom.model_check.protocols import MODELS
from support.cluster.in_process import free_addresses
from support.helpers.checkout import SOURCE

PUBLIC = ("paxiom", "paxiom.testing", "paxiom.logic", "paxiom.protocols")
EXPORTS = [(module, name) for module in PUBLIC for name in import_module(module).__all__]
WITHOUT_DOCSTRING = {"Round"}  # a type alias, which docs/paxiom_sphinx.py describes
INTERNAL = re.compile(r"(?:from|import) paxiom\.(?:model_check|proofs|impl\.runtime|spec\.logic).*")


def test_dir_lists_the_exported_names() -> None:
    assert {"Model", "Protocol", "Send", "Step", "always", "check"} <= set(dir(paxiom))
    assert all(hasattr(paxiom, name) for name in dir(paxiom))


def test_every_built_in_model_is_exported() -> None:
    functions = {name.replace("-", "_") for name in MODELS}
    classes = {f"{name.title().replace('-', '')}Model" for name in MODELS}

    assert set(dir(paxiom.protocols)) == functions | classes


def test_equal_names_in_two_modules_stay_distinct() -> None:
    assert import_module("paxiom.logic").reachable is not paxiom.reachable


@pytest.mark.parametrize("limit", ["max_states", "max_seconds", "max_memory"])
def test_a_limit_must_be_a_number(limit: str) -> None:
    options: dict[str, Any] = {limit: "10M"}

    with pytest.raises(paxiom.UserError, match=limit.replace("_", "-") + " must be a number"):
        paxiom.check(paxiom.protocols.paxos(), **options)


def docstring_of(module: str, name: str) -> str:
    """Return the docstring of an export, unless it is the signature that ``dataclass`` writes."""
    docstring = getattr(import_module(module), name).__doc__ or ""
    return "" if docstring.startswith(f"{name}(") else docstring


@pytest.mark.thorough
def test_every_exported_name_has_a_docstring() -> None:
    assert {name for module, name in EXPORTS if not docstring_of(module, name)} <= WITHOUT_DOCSTRING


def test_each_property_decorator_has_its_own_help() -> None:
    always, leads_to = map(pydoc.render_doc, (paxiom.always, paxiom.leads_to))

    assert "Declare an invariant" in always
    assert "Declare an invariant" not in leads_to
    assert "leads_to(subject, role, after, explain)" in leads_to


def test_a_property_decorator_takes_only_its_own_options() -> None:
    with pytest.raises(TypeError, match=r"reachable\(\).*unexpected.*'explain'"):
        paxiom.reachable(paxiom.Subject.NODE, explain=None)
    with pytest.raises(TypeError, match=r"leads_to\(\).*missing.*'after'"):
        paxiom.leads_to(paxiom.Subject.NODE)


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("module", "name"), [each for each in EXPORTS if ">>>" in docstring_of(*each)]
)
def test_the_example_of_an_exported_name_runs(
    module: str, name: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    exported = getattr(import_module(module), name)
    scope = {"__name__": __name__, **vars(sys.modules[getattr(exported, "__module__", module)])}
    docstring = docstring_of(module, name)
    for port, address in enumerate(free_addresses(2), start=7001):
        docstring = docstring.replace(f'"127.0.0.1:{port}"', f'"{address}"')
    test = doctest.DocTestParser().get_doctest(docstring, scope, name, None, None)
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
