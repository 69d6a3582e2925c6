"""The option ``--mutant``."""

import json
import re
import runpy
import shlex
import subprocess
import sys
from collections.abc import Callable
from dataclasses import dataclass, replace
from pathlib import Path

import pytest

from paxiom import Faults, NodeId, Step, check, mutant
from paxiom.impl.raft import Candidate, Raft, Server, Stable
from paxiom.model_check.protocols.paxos.mutants import ForgetsPromises
from paxiom.model_check.targets.lookup import find
from paxiom.protocols import paxos, raft
from support.helpers.command import Run, refused

MINE = """
from paxiom import mutant
from paxiom.impl.paxos import Paxos
from paxiom.protocols import paxos

open("imported", "w").close()

class Hasty(Paxos):
    def is_chosen(self, votes, vote):
        return True

@mutant(paxos, "agreement", nodes=2, acceptors=1)
class Declared(Hasty):
    pass

class Unrelated:
    pass

def model(protocol: type[Paxos] = Paxos):
    return paxos(protocol=protocol)

@mutant(model, None)
class Harmless(Paxos):
    pass

fixed = paxos()
"""
HASTY = ("paxos", "--mutant", "mine.py:Hasty", "--nodes=2", "--acceptors=1")


@pytest.fixture(autouse=True)
def mine(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(sys, "path", [*sys.path])  # the loader adds the directory of a file
    (tmp_path / "mine.py").write_text(MINE)


@pytest.mark.thorough
@pytest.mark.parametrize(
    "command", ["check", "simulate", pytest.param("verify", marks=pytest.mark.slow)]
)
def test_a_command_finds_a_mutant_at_its_own_bounds(paxiom: Run, command: str) -> None:
    ran = paxiom(command, "paxos", "--mutant", "CountsNonAcceptors")

    assert ran.code == 1
    assert "agreement" in ran.out


def test_an_option_changes_only_what_it_names() -> None:
    model = (
        find("paxos").given(["--disk-losses=1", "--mutant=ForgetsPromises", "--nodes=2"]).model()
    )

    assert type(model.protocol) is ForgetsPromises
    assert (len(model.nodes), model.faults) == (2, Faults(crashes=1, disk_losses=1))


def test_a_surviving_mutant_is_checked_like_any_other(paxiom: Run) -> None:
    assert (
        paxiom("check", "raft", "--mutant=RejectsWithoutHint", "--nodes=1", "--terms=1").code == 0
    )


def test_a_user_can_declare_mutants() -> None:
    assert len(find("paxos").given(["--mutant=mine.py:Declared"]).model().nodes) == 2
    assert len(find("paxos").given(["--mutant=mine.py:Hasty"]).model().nodes) == 3
    assert list(find("mine.py").mutants()) == ["Harmless"]
    with pytest.raises(TypeError, match="by keyword"):
        mutant(paxos, None, 3)


OWN = """
from paxiom.impl.paxos import Paxos
from paxiom.protocols import paxos

class Own(Paxos):
    pass

class Beside(Own):
    pass

def model(protocol=Own):
    return paxos(protocol=protocol)
"""


@pytest.mark.parametrize("name", ["own_paxos.py:Beside", "other.py:Apart"])
def test_a_mutant_may_derive_from_a_class_in_the_file_of_the_model(name: str) -> None:
    Path("own_paxos.py").write_text(OWN)
    Path("other.py").write_text("from own_paxos import Own\nclass Apart(Own): pass")
    model = find("own_paxos.py").given(["--mutant", name]).model()

    assert type(model.protocol).__name__ == name.partition(":")[2]


@pytest.mark.parametrize(
    ("args", "reason"),
    [
        ("paxos --mutant ForgetsPromise", "ForgetsPromises?); its mutants are IgnoresReported"),
        ("paxos --mutant ForgetsTerm", "it is a mutant of raft"),
        ("paxos --mutant", "--mutant needs a value"),
        ("paxos --mutant --nodes 2", "--mutant needs a value"),
        ("paxos --mutant mine.py", "write --mutant mine.py:CLASS; it has Hasty, Declared"),
        ("paxos --mutant mine.py:Unrelated", "no subclass of Paxos named 'Unrelated'"),
        ("raft --mutant mine.py:Hasty", "derived from Paxos: use the model paxos"),
        ("mine.py:fixed --mutant Hasty", "takes no --mutant"),
        ("spec:paxos --mutant Hasty", "takes no --mutant"),
    ],
)
def test_a_wrong_mutant_is_rejected(paxiom: Run, args: str, reason: str) -> None:
    assert reason in refused(paxiom("check", *args.split()))


def test_the_description_of_a_model_lists_its_mutants(paxiom: Run) -> None:
    shown = " ".join(paxiom("models", "paxos").out.split())

    assert "VotesDespitePromise: violates agreement An acceptor votes without checking" in shown


@pytest.mark.thorough
def test_mutants_are_imported_only_if_needed() -> None:
    code = (
        "import sys; from paxiom.model_check.cli.app import run;"
        "sys.exit(run(['check', 'paxos', '--nodes=1', '--reference'])"
        " or any('mutants' in name for name in sys.modules))"
    )

    subprocess.run([sys.executable, "-P", "-c", code], capture_output=True, check=True)  # noqa: S603 - ours


def test_a_sweep_varies_the_bounds_of_a_mutant_and_spells_them_out() -> None:
    """The mutant has one crash, the model has none by default, and the sweep starts with none."""
    target = find("raft-snapshots")
    mutant = target.given(["--mutant=RestartsWithoutSnapshot"])
    space = mutant.space()
    text = mutant.flags_for(space.function, space.setting(space.origin))
    swept, rebuilt = space.model(space.origin), mutant.model(*shlex.split(text))

    assert swept
    assert {"nodes", "crashes"} <= {axis.name for axis in space.axes}
    assert (rebuilt.protocol, rebuilt.faults) == (swept.protocol, Faults())


def test_a_sweep_keeps_a_misconfiguration() -> None:
    space = find("paxos").given(["--mutant=DisjointQuorums"]).space()

    assert "phase1" not in {axis.name for axis in space.axes}


@pytest.mark.slow
def test_the_command_that_a_sweep_prints_reproduces_the_violation(paxiom: Run) -> None:
    ran = paxiom("check", *HASTY, "--sweep", "--workers=1")
    (command,) = (line for line in ran.out.splitlines() if line.startswith("  paxiom "))

    assert ran.code == paxiom(*shlex.split(command)[1:]).code == 1


@pytest.mark.thorough
@pytest.mark.parametrize(
    "options", [{"mutant": "mine.py:Hasty"}, {"mutant=./mine.py/../a": "/../mine.py:Hasty"}]
)
def test_a_file_that_only_a_trace_names_is_never_run(paxiom: Run, options: dict[str, str]) -> None:
    paxiom("check", *HASTY, "--trace=found.json")
    document = json.loads(Path("found.json").read_text())
    document["origin"]["options"] |= options
    Path("found.json").write_text(json.dumps(document))
    Path("imported").unlink()

    for args in ((), ("paxos",)):
        assert "never runs a file" in refused(paxiom("replay", "found.json", *args))
    paxiom("replay", "found.json", "--mutant=CountsNonAcceptors")
    assert not Path("imported").exists()
    assert paxiom("replay", "found.json", "--mutant=mine.py:Hasty").code == 1


@pytest.mark.thorough
@pytest.mark.parametrize("args", [HASTY, ("paxos", "--mutant", "CountsNonAcceptors")])
def test_an_exported_test_runs_the_mutant(
    paxiom: Run, args: tuple[str, ...], monkeypatch: pytest.MonkeyPatch
) -> None:
    Path("saved").mkdir()
    paxiom("check", *args, "--trace=found.json")
    paxiom("show", "found.json", "-o", "saved/test_it.py")
    monkeypatch.chdir("saved")

    with pytest.raises(AssertionError, match="agreement"):
        runpy.run_path("test_it.py")["test_agreement"]()


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("args", "name", "rule", "file"),
    [
        ((*HASTY, "--crashes=0"), "Hasty", "is_chosen", "mine.py"),
        (
            ("paxos", "--mutant", "CountsNonAcceptors"),
            "CountsNonAcceptors",
            "is_chosen",
            "mutants.py",
        ),
    ],
)
def test_a_counterexample_says_where_it_leaves_the_base_class(
    paxiom: Run, args: tuple[str, ...], name: str, rule: str, file: str
) -> None:
    text = " ".join(paxiom("check", *args, "--reference").out.split())

    assert text.startswith(f"VIOLATED {name} (paxos): agreement, after ")
    assert re.search(rf"base class With Paxos\.{rule} in place of {file}:\d+, .*step \d", text)


@dataclass(frozen=True)
class MarkedServer(Server):
    """A state with a new field."""

    mark: int = 0


@dataclass(frozen=True)
class MarkedStable(Stable):
    """A persistent state with a new field."""

    mark: int = 0


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("state", "has_row"),
    [
        (MarkedServer, False),
        (lambda node: Server(node, MarkedStable()), False),
        (lambda node: Server(node, Stable(vote=node)), False),
        (Server, True),
    ],
)
def test_a_subclass_is_compared_with_its_base_only_from_the_same_initial_state(
    state: Callable[[NodeId], Server], *, has_row: bool
) -> None:
    class AlwaysWins(Raft):
        def start(self, node: NodeId) -> Step[Server]:
            return replace(super().start(node), state=state(node))

        def wins(self, server: Server, candidate: Candidate) -> bool:
            return True

    report = check(raft(protocol=AlwaysWins, nodes=2, terms=1, faults=Faults()), reference=True)

    assert report.violated == "election safety"
    assert ("base class" in dict(report.overview)) == has_row


@pytest.mark.thorough
def test_a_subclass_is_compared_with_its_base_only_if_it_fails() -> None:
    hasty = runpy.run_path("mine.py")["Hasty"]
    broken = check(paxos(protocol=hasty, nodes=2, acceptors=1, faults=Faults()), reference=True)
    harmless = check(paxos(protocol=hasty, nodes=1), reference=True)
    misconfigured = check(paxos(nodes=2, phase1=1, phase2=1, faults=Faults()), reference=True)

    assert (broken.name, broken.overview[0][0]) == ("Hasty (paxos)", "base class")
    assert harmless.headline.startswith("HOLDS  Hasty (paxos): ")
    assert misconfigured.headline.startswith("VIOLATED  paxos: ")
    assert "base class" not in dict(harmless.overview + misconfigured.overview)
