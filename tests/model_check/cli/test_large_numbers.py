"""Numbers that are too large are rejected before anything is built from them."""

import re
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from paxiom.impl.names import MAX_LABELS, NodeId, Value, node_ids, values
from paxiom.model_check.parameters.options import Option
from paxiom.model_check.targets import load
from paxiom.model_check.targets.load import PREFIX
from paxiom.model_check.targets.lookup import find
from paxiom.spec.abstract import SPECS
from support.helpers.command import Run, refused

HUGE = "99999999999999999999"
SMALL = ("paxos", "--nodes", "2", "--ballots", "2", "--crashes", "0")
OF_QUORUMS = ("--phase1", "--phase2", "--read-quorum", "--write-quorum")
OF_GRIDS = ("--grid-rows",)


def models() -> Iterator[tuple[str, tuple[Option, ...]]]:
    """List the built-in models and specs with their options."""
    for name in (*load.built_in(), *(PREFIX + each for each in SPECS)):
        yield name, find(name).options()


COUNTS = [
    pytest.param(name, str(option), marks=[] if name == "raft" else pytest.mark.thorough)
    for name, options in models()
    for option in options
    if option.kind is int
]


@pytest.mark.parametrize(("name", "option"), COUNTS)
def test_a_huge_count_is_rejected(paxiom: Run, name: str, option: str) -> None:
    lossy = ("--lossy",) if option == "--drops" else ()
    message = refused(paxiom("check", name, *lossy, option, HUGE))

    assert HUGE in message
    if option in OF_QUORUMS and not name.startswith(PREFIX):
        assert "choose 1 to 3" in message
    elif option in OF_GRIDS:
        assert "cannot form a grid" in message
    else:
        named = option.removeprefix("--").removesuffix("s").replace("-", "[-_ ]")
        assert re.search(f"{named}s? must be [0-9] to [0-9]", message)


@pytest.mark.parametrize("option", ["--ballots", "--requests", "--crashes", "--capacity"])
def test_a_count_that_is_large_but_possible_is_searched(paxiom: Run, option: str) -> None:
    ran = paxiom("check", "paxos", option, "1000000", "--reference", "--max-states", "50")

    assert ran.code == 3
    assert ran.out.startswith("INCOMPLETE  paxos: ")


@pytest.mark.parametrize("names", [node_ids, values])
def test_the_number_of_names_is_limited(
    names: Callable[[int], tuple[NodeId | Value, ...]],
) -> None:
    assert len(set(names(MAX_LABELS))) == MAX_LABELS
    with pytest.raises(ValueError, match="1001 names: at most 1,000 of one type are supported"):
        names(MAX_LABELS + 1)


def test_a_huge_count_in_a_users_model_is_reported_with_its_line(paxiom: Run) -> None:
    Path("mine.py").write_text(
        "from paxiom.impl.names import node_ids\n\n\n"
        "def model(*, servers: int = 3):\n"
        "    nodes = node_ids(servers)\n"
    )

    assert f"line 5: ValueError: {HUGE} names" in refused(
        paxiom("check", "mine.py", "--servers", HUGE)
    )


@pytest.mark.parametrize(
    ("words", "reason"),
    [
        (("check", *SMALL, "--workers", HUGE), "--workers"),
        (("check", *SMALL, "--max-states", HUGE), "--max-states: expected"),
        (("check", *SMALL, "--max-states", "9" * 400), "--max-states: expected"),
        (("check", *SMALL, "--max-memory", f"{HUGE}GB"), "--max-memory: expected"),
        (("simulate", *SMALL, "--walks", HUGE), "--walks: expected a positive number"),
        (("simulate", *SMALL, "--depth", HUGE), "--depth"),
        (("simulate", *SMALL, "--fault-one-in", HUGE), "--fault-one-in"),
        (("simulate", *SMALL, "--seed", HUGE), "--seed"),
        (("verify", *SMALL, "--workers", HUGE), "--workers"),
        (("verify", "paxos", "--nodes", HUGE), "nodes must be 1 to 1,000"),
        (("graph", "paxos", "--nodes", HUGE, "--format", "dot"), "nodes must be 1 to 1,000"),
        (("graph", *SMALL, "--format", "dot", "--max-states", HUGE), "--max-states: expected"),
        (("explore", "paxos", "--nodes", HUGE), "nodes must be 1 to 1,000"),
        (("explore", *SMALL, "--port", HUGE), "--port"),
        (("prove", "paxos", "--repeats", HUGE), "--repeats"),
        (("prove", "paxos", "--workers", HUGE), "--workers"),
    ],
)
def test_every_command_rejects_huge_options(
    paxiom: Run, words: tuple[str, ...], reason: str
) -> None:
    assert reason in refused(paxiom(*words))


@pytest.mark.parametrize(
    ("words", "reason"),
    [
        (
            ("spec:paxos", "--node", "20"),
            "more than 5,000 sets of 11 of 20; reduce node, or set phase1 closer to 1 or to 20",
        ),
        (("paxos", "--nodes", "13", "--refinement"), "nodes must be 1 to 12, not 13"),
        (("raft", "--nodes", "99"), "101 labels are interchangeable, but the limit is 16"),
        pytest.param(
            ("paxos", "--nodes", "15"),
            "15 nodes, but the engine supports at most 14",
            marks=pytest.mark.slow,
        ),
    ],
)
def test_sets_and_permutations_are_counted_before_they_are_built(
    paxiom: Run, words: tuple[str, ...], reason: str
) -> None:
    assert reason in refused(paxiom("check", *words))
