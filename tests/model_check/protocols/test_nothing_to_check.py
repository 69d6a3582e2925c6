"""The reports of paxos and raft name a property that their bounds leave nothing to check."""

import re
from dataclasses import replace
from itertools import product
from typing import Any

import pytest

from paxiom import Bound, Delivery, Faults, Model, Network, check, simulate, suite
from paxiom.impl.raft import Raft
from paxiom.model_check.model.derivation import setting_of
from paxiom.model_check.parameters.rows import suite_of
from paxiom.model_check.protocols import MODELS
from paxiom.model_check.protocols.paxos.mutants import (
    AdoptsEmptyVote,
    DecidesInEveryBallot,
    IgnoresReportedVotes,
)
from paxiom.model_check.protocols.raft.mutants.logs import ResumesWithoutTail
from paxiom.model_check.report import bounds
from paxiom.model_check.targets.lookup import find
from paxiom.protocols import paxos, raft
from paxiom.spec.properties.raft import Entry, RaftReplica, log_matching
from support.helpers.checkout import SOURCE
from support.helpers.command import Run

DUPLICATING = Network(delivery=Delivery.DUPLICATING)
SMALL = paxos(nodes=2, faults=Faults(), network=Network())


def vacuous_in(model: Model) -> dict[str, str]:
    """Return the options that help each property, without the cost of a search."""
    return {each.name: each.remedy.partition(" ")[2] for each in model.provenance.vacuous}


def notes_in(text: object) -> list[str]:
    return [
        " ".join(note.split()) for note in re.findall(r"vacuous +(.*(?:\n {16}.*)*)", str(text))
    ]


@pytest.mark.parametrize("name", MODELS)
def test_the_defaults_leave_out_no_property(name: str) -> None:
    assert not [*bounds._vacuous(find(name).model())]  # noqa: SLF001


@pytest.mark.parametrize(
    ("name", "invariant", "mutant"),
    [
        ("paxos", "agreement", IgnoresReportedVotes),
        ("paxos", "validity", AdoptsEmptyVote),
        ("paxos", "integrity", DecidesInEveryBallot),
        ("raft", "log matching", ResumesWithoutTail),
    ],
)
def test_the_defaults_can_fail_for_each_invariant(name: str, invariant: str, mutant: type) -> None:
    # The option --mutant would also bring the bounds that the mutant declares.
    model = find(name).function()(protocol=mutant)

    assert model.faults.crashes == 1
    assert check(model, properties=[invariant], workers=1).violated == invariant


def test_a_report_says_so_in_one_line_and_has_no_warning() -> None:
    report = check(SMALL, reference=True)

    assert notes_in(report) == [
        "integrity has nothing to check; rerun with paxos --network duplicating"
    ]
    assert report.strict()


@pytest.mark.thorough
def test_random_walks_say_so_too() -> None:
    assert notes_in(simulate(SMALL, walks=200))


@pytest.mark.thorough
def test_nothing_is_said_of_a_property_that_is_left_out_or_beside_a_violation() -> None:
    broken = paxos(protocol=IgnoresReportedVotes, nodes=2, faults=Faults(), network=Network())

    assert not notes_in(check(SMALL, without=["integrity"], reference=True))
    assert not notes_in(check(broken, reference=True))


@pytest.mark.parametrize(
    "changes",
    [
        {"network": DUPLICATING},
        {"bounds": (Bound("one round", lambda server: not server.used or server.used.round < 2),)},
        {"protocol": paxos(nodes=2, learners=2, network=Network()).protocol},
    ],
    ids=["network", "bounds", "protocol"],
)
def test_nothing_is_said_of_a_derived_model(changes: dict[str, Any]) -> None:
    model = paxos(nodes=2, ballots=1, faults=Faults(), network=Network())

    assert notes_in(check(model, reference=True))
    assert not notes_in(check(replace(model, **changes), reference=True))


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("values", "rows", "expected"),
    [
        (2, ("", "--values 1"), ["integrity"]),
        (1, ("--values 1", "--values 1 --learners 1"), ["agreement"]),
        (2, ("--values 1", "--values 1 --learners 1"), []),  # the defaults are a row too
        (2, ("", "--learners 2"), []),
        (2, ("", "--learners 2 --without integrity"), ["integrity"]),
    ],
)
def test_a_suite_says_so_if_it_is_true_of_each_row_with_the_property(
    values: int, rows: tuple[str, ...], expected: list[str]
) -> None:
    @suite(*rows)
    def model(value_count: int = values, learners: int = 0) -> Model:
        return paxos(
            nodes=2, value_count=value_count, learners=learners, faults=Faults(), network=Network()
        )

    report = check(model, suite=True, reference=True, workers=1)

    assert [note.split()[0] for note in notes_in(report)] == expected


@pytest.mark.thorough
def test_verify_says_so_only_if_it_leaves_out_the_suite(paxiom: Run) -> None:
    """The documentation shows the report of ``paxiom verify paxos``, which has the suite."""
    ran = paxiom(
        "verify", "paxos", "--nodes=2", "--crashes=0", "--network=once", "--no-cross-check"
    )

    assert "integrity has nothing to check" in " ".join(ran.out.split())


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("name", "mutant"), [("agreement", IgnoresReportedVotes), ("integrity", DecidesInEveryBallot)]
)
@pytest.mark.parametrize(
    "options",
    [
        "",
        "--values 1",
        "--ballots 1",
        "--ballots 1 --proposers 2 --learners 2",
        "--ballots 1 --network duplicating",
        "--ballots 1 --phase2 1",
        "--ballots 1 --grid-rows 1",
        "--ballots 1 --grid-rows 2",
        "--ballots 3 --acceptors 1",
        "--network fifo --resets 0",
        pytest.param("--network fifo --resets 1 --ballots 1 --learners 1", marks=pytest.mark.slow),
        pytest.param("--network fifo --resets 1 --ballots 1 --nodes 1", marks=pytest.mark.slow),
        "--proposers 1",
        "--proposers 1 --learners 2",
        "--learners 1",
        "--learners 2",
        "--nodes 1 --values 1 --ballots 1",
    ],
)
def test_a_mutant_of_paxos_survives_just_if_its_property_has_nothing_to_check(
    options: str, name: str, mutant: type
) -> None:
    words = ["--mutant", mutant.__name__, "--nodes=2", "--crashes=0", "--learners=0"]
    target = find("paxos").given([*words, *options.split()])
    model = target.model()
    remedy = vacuous_in(model).get(name)

    assert bool(check(model, properties=[name], reference=True)) == bool(remedy)
    if remedy:
        larger = target.model(*remedy.split())
        assert check(larger, properties=[name], reference=True).violated == name


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("name", "mutant", "options"),
    [
        ("integrity", DecidesInEveryBallot, "--capacity 2"),
        ("integrity", DecidesInEveryBallot, "--capacity 1 --network fifo --lossy --ballots 1"),
        ("agreement", IgnoresReportedVotes, "--capacity 1 --proposers 1 --network duplicating"),
    ],
)
def test_no_capacity_defeats_a_remedy_of_paxos(name: str, mutant: type, options: str) -> None:
    words = ["--mutant", mutant.__name__, "--nodes=2", "--crashes=0", "--learners=0"]
    target = find("paxos").given([*words, *options.split()])

    larger = target.model(*vacuous_in(target.model())[name].split())

    assert check(larger, properties=[name], reference=True).violated == name


@pytest.mark.thorough
def test_log_matching_has_nothing_to_check_just_if_all_pairs_of_logs_satisfy_it() -> None:
    for terms, max_log, value_count, requests, noop in product(
        (1, 2), (0, 1, 2), (1, 2), (0, 1), (False, True)
    ):
        model = raft(
            terms=terms, max_log=max_log, value_count=value_count, requests=requests, noop=noop
        )
        commands = (*model.commands, None) if noop else model.commands
        entries = [Entry(*each) for each in product(range(1, terms + 1), commands)]
        logs = [log for length in range(max_log + 1) for log in product(entries, repeat=length)]
        replicas = [RaftReplica(terms, log, 0, 0, None) for log in logs]

        always_holds = all(log_matching(*pair) for pair in product(replicas, repeat=2))

        assert always_holds == ("log matching" in vacuous_in(model))


@pytest.mark.parametrize(
    "options", ["", "--nodes 1 --max-log 2", "--crashes 0", "--nodes 2 --no-noop", "--capacity 3"]
)
def test_the_remedy_of_raft_gives_the_bounds_that_need_the_consistency_check(options: str) -> None:
    """test_mutants.py replays the counterexample of IgnoresPreviousTerm at its declared bounds."""
    target = find("raft").given(["--values=1", *options.split()])
    remedy = vacuous_in(target.model())["log matching"]
    larger = target.model(*remedy.split())
    declared = find("raft").given(["--mutant", "IgnoresPreviousTerm"]).model()

    assert not vacuous_in(larger)
    assert (larger.nodes, larger.bound_names) == (declared.nodes, declared.bound_names)
    assert (larger.faults, larger.requests) == (declared.faults, declared.requests)
    assert larger.network == DUPLICATING
    assert isinstance(larger.protocol, Raft)
    assert larger.protocol.noop


@pytest.mark.parametrize(
    ("name", "small", "raised"),
    [
        ("raft", "", "--terms 5"),
        ("raft", "", "--nodes 5"),
        ("raft", "", "--requests 2"),
        ("raft", "", "--crashes 2"),
        ("raft", "", "--crashes unlimited"),
        ("raft", "", "--disk-losses 1"),
        ("raft", "--liveness", "--crashes 1"),
        ("raft", "--nodes 1", "--max-log 3"),
        ("paxos", "--ballots 1", "--proposers 3"),
        ("paxos", "--proposers 1", "--ballots 4"),
        ("paxos", "--network fifo", "--resets 2"),
        ("paxos", "--network fifo --resets 1 --ballots 1", "--learners 3"),
    ],
)
def test_a_remedy_lowers_no_bound_that_was_raised(name: str, small: str, raised: str) -> None:
    lowered = "--values=1" if name == "raft" else "--network=once"
    target = find(name).given([lowered, *small.split(), *raised.split()])
    option, value = raised.split()
    remedies = vacuous_in(target.model())

    assert remedies
    for prop, remedy in remedies.items():
        assert re.findall(rf"{option} (\S+)", remedy) in ([], [value])
        assert prop not in vacuous_in(target.model(*remedy.split()))


@pytest.mark.parametrize("options", ["--learners 1", "--nodes 1", "--values 1"])
def test_both_remedies_of_paxos_can_be_followed_at_once(options: str) -> None:
    target = find("paxos").given(["--ballots=1", "--network=fifo", "--resets=1", *options.split()])
    first, second = vacuous_in(target.model()).values()

    assert not vacuous_in(target.model(*first.split(), *second.split()))


@pytest.mark.parametrize("kind", ["crash_stops", "disk_losses"])
def test_the_remedy_of_raft_drops_the_default_crash_beside_another_fault(kind: str) -> None:
    target = find("raft").given(["--values=1", f"--{kind.replace('_', '-')}=1"])
    faults = target.model(*vacuous_in(target.model())["log matching"].split()).faults

    assert (faults.crashes, getattr(faults, kind)) == (0, 1)


def test_the_remedy_of_raft_keeps_the_requests_that_carry_more_values() -> None:
    target = find("raft").given(["--max-log=0", "--values=3"])
    remedy = vacuous_in(target.model())["log matching"]

    assert len(target.model(*remedy.split()).commands) == 3


def test_the_remedy_for_one_value_is_a_search_that_ci_finishes() -> None:
    assert vacuous_in(raft(value_count=1))["log matching"] in [row.text for row in suite_of(raft)]


@pytest.mark.parametrize("network", ["once", "fifo"])
def test_the_remedy_of_raft_keeps_the_capacity_of_the_other_networks(network: str) -> None:
    target = find("raft").given(["--values=1", "--network", network, "--lossy", "--capacity=1"])

    assert "--capacity" not in vacuous_in(target.model())["log matching"]


def test_the_documented_arguments_match_their_options() -> None:
    page = (SOURCE / "docs/checking/verdicts.md").read_text()
    examples = re.findall(r"^\| `(--.*)` \| `((paxos|raft)\(.*)` \|$", page, re.MULTILINE)

    assert len(examples) == 2
    for options, call, name in examples:
        called = eval(call)  # noqa: S307 - our own documentation
        parsed = find(name).model(*options.split())
        assert (setting_of(called), called.faults) == (setting_of(parsed), parsed.faults)
