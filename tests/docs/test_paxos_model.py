"""examples/paxos_model.py is short, needs only public names, and each of its properties can fail."""

import ast

import paxos_model
import pytest

import paxiom
from paxiom import Verdict, check
from paxiom.impl.paxos import Paxos
from paxiom.model_check.protocols.paxos import mutants
from support.helpers.checkout import SOURCE

TEXT = (SOURCE / "examples" / "paxos_model.py").read_text()


def test_it_imports_only_public_names() -> None:
    imports = [node for node in ast.parse(TEXT).body if isinstance(node, ast.ImportFrom)]

    assert imports
    for statement in imports:
        if statement.module == "paxiom":
            assert {alias.name for alias in statement.names} <= set(dir(paxiom))
        else:
            assert statement.module in ("paxiom.impl.paxos", "paxiom.spec.properties.consensus")


@pytest.mark.thorough
def test_it_holds_without_a_warning() -> None:
    assert check(paxos_model.model()).strict().verdict is Verdict.HOLDS


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("mutant", "violated"),
    [
        (mutants.ForgetsPromises, "agreement"),
        (mutants.AdoptsEmptyVote, "validity"),
        (mutants.ForgetsDecision, "integrity"),
    ],
)
def test_each_property_can_fail(mutant: type[Paxos], violated: str) -> None:
    assert check(paxos_model.model(mutant)).violated == violated
