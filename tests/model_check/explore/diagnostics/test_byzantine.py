"""A verdict covers the Byzantine messages that a protocol lists, and is VACUOUS without any."""

import re
from collections.abc import Hashable
from dataclasses import dataclass
from pathlib import Path
from typing import Annotated, Any

import pytest

from paxiom import (
    ByzantineProtocol,
    Delivery,
    Faults,
    Model,
    Network,
    NodeId,
    Report,
    Send,
    Step,
    Subject,
    Vary,
    always,
    check,
    node_ids,
    protocols,
    suite,
)
from paxiom.impl.byzantine.pbft import Checkpoint
from support.helpers.command import Run, write
from support.models.transition_tables import Automata, to
from support.oracles.fuzzer.targets import BelievesAnyone, broadcast

FINDING = "no Byzantine node ever sends a message of its own"


class Answers(Automata):
    """A Byzantine node sends only in response to a message."""

    def byzantine_receive(
        self, collected: Hashable, node: NodeId, source: NodeId, message: str
    ) -> Step[Hashable]:
        return Step(collected, (Send(source, "ping"),))


class Collects(Automata):
    """A Byzantine node remembers a message, but sends only its replay."""

    def byzantine_receive(
        self, collected: Hashable, node: NodeId, source: NodeId, message: str
    ) -> Step[Hashable]:
        return Step(message)


@always(Subject.NODE)
def is_intact(state: str) -> bool:
    """No node breaks."""
    return state != "broken"


def pinging(kind: type[Automata], listed: tuple[str, ...] = (), byzantine: int = 1) -> Model:
    return Model(
        name="ping",
        protocol=kind(
            (to("ready"), to("idle")),
            on_timer={"ready": to("idle", n2="ping")},
            on_message={("idle", "ping"): to("done")},
            forgeries=listed,
        ),
        properties=(is_intact,),
        accept=("unknown broken",),
        network=Network(delivery=Delivery.DUPLICATING),
        faults=Faults(byzantine=byzantine),
    )


def silent() -> Model:
    return pinging(Automata)


@pytest.mark.thorough
@pytest.mark.parametrize(
    "options", [{"reference": True}, {}, {"reduce": False}, {"sweep": True}], ids=str
)
@pytest.mark.parametrize(
    ("kind", "listed", "is_silent"),
    [
        (Automata, (), True),
        (Collects, (), True),
        (Automata, ("ping",), False),
        (Answers, (), False),
    ],
)
def test_only_an_adversary_without_messages_is_a_finding(
    kind: type[Automata], listed: tuple[str, ...], options: dict[str, Any], *, is_silent: bool
) -> None:
    def model(*, byzantine: Annotated[int, Vary(0, 1)] = 1) -> Model:
        return pinging(kind, listed, byzantine)

    report = check(model, workers=1, **options)

    assert bool(report) is not is_silent
    assert (FINDING in report.summary) is is_silent


@pytest.mark.usefixtures("plain_first")
def test_the_command_fails(paxiom: Run) -> None:
    ran = paxiom("check", write("pings.py", Path(__file__).read_text()) + ":silent")

    assert ran.code == 1
    assert FINDING in " ".join(ran.out.split())


@pytest.mark.usefixtures("plain_first")
def test_the_fixture_fails(model_check: Any) -> None:
    with pytest.raises(pytest.fail.Exception, match="silent adversary"):
        model_check(silent())


@pytest.mark.parametrize(
    ("listed", "warns"), [(("pnig",), True), (("pnig", "pong"), True), (("pnig", "ping"), False)]
)
def test_an_ignored_message_may_be_misspelt_if_a_real_one_is_missing(
    listed: tuple[str, ...], *, warns: bool
) -> None:
    report = check(pinging(Automata, listed), reference=True)

    assert any("pnig is sent but never handled" in each for each in report.warnings) is warns


def test_there_is_no_finding_without_byzantine_nodes() -> None:
    report = check(pinging(Automata, byzantine=0), reference=True)

    assert report
    assert not report.warnings


def test_the_verdict_says_which_messages_it_covers() -> None:
    text = " ".join(str(check(pinging(Answers), reference=True)).split())

    assert "1 Byzantine node" in text
    assert "a Byzantine node sends only replays, and what the protocol lists" in text


@pytest.mark.thorough
def test_the_example_of_the_guide_exposes_a_receiver_that_believes_anyone() -> None:
    assert check(broadcast(), workers=1)
    assert "VIOLATED  broadcast: validity" in str(check(broadcast(BelievesAnyone), workers=1))


@dataclass(frozen=True)
class Vote:
    """A message of which a list may have only some."""

    view: int


@dataclass(frozen=True)
class Voters(ByzantineProtocol[int, Hashable]):
    """Each node votes in view 1, and answers a vote with "ack"."""

    lists: tuple[tuple[Hashable, ...], ...]  # one for each node
    built: tuple[Hashable, ...] = ()
    nodes = node_ids(2)

    def start(self, node: NodeId) -> Step[int]:
        return Step(0, [Send(to, Vote(1)) for to in self.others(node)])

    def receive(self, state: int, source: NodeId, message: Hashable) -> Step[int]:
        return Step(1, [Send(source, "ack")] if message == Vote(1) else [])

    def byzantine_messages(self, node: NodeId) -> tuple[Hashable, ...]:
        return self.lists[self.nodes.index(node)]

    def byzantine_receive(
        self, collected: None, node: NodeId, source: NodeId, message: Hashable
    ) -> Step[None]:
        return Step(None, [Send(source, certificate) for certificate in self.built])


WHOLE = (Vote(1), "ack")


def voting(protocol: Voters, **faults: Any) -> Model:
    return Model(
        protocol=protocol,
        properties=(is_intact,),
        accept=("unknown broken",),
        network=Network(delivery=Delivery.DUPLICATING),
        faults=Faults(byzantine=1, **faults),
    )


def unlisted_kinds(report: Report) -> list[str]:
    caveats = (*(part.summary for part in report.parts), *report.warnings)
    return re.findall(r"cannot send every (\w+)", " ".join(caveats))


@pytest.mark.parametrize("reference", [False, True], ids=["engine", "reference"])
@pytest.mark.parametrize(
    ("model", "kinds"),
    [
        (voting(Voters(((Vote(0), "ack"),) * 2)), ["Vote"]),
        (voting(Voters(((Vote(1),),) * 2)), ["ack"]),
        (voting(Voters((WHOLE, (Vote(2),)))), ["Vote", "ack"]),
        (voting(Voters((WHOLE, (Vote(2),))), nodes=("n1",)), []),
        (voting(Voters(((Vote(1),),) * 2, built=("ack",))), []),
        (voting(Voters((WHOLE, WHOLE))), []),
    ],
    ids=["a field", "a kind", "one node", "a node that is correct", "a certificate", "nothing"],
)
def test_a_list_must_have_what_a_correct_node_sends(
    model: Model, kinds: list[str], *, reference: bool
) -> None:
    assert sorted(unlisted_kinds(check(model, reference=reference))) == kinds


def test_the_whole_list_of_one_row_excuses_no_other() -> None:
    @suite("--first 1", "--first 0")
    def model(first: int = 1) -> Model:
        return voting(Voters(((Vote(first), "ack"),) * 2))

    assert unlisted_kinds(check(model, suite=True, workers=1, reference=True)) == ["Vote"]


@pytest.mark.thorough
@pytest.mark.parametrize(
    "options", [{"byzantine_node": 1}, {"byzantine_node": 2}, {"byzantine_node": 4}], ids=str
)
def test_the_replicas_that_pbft_keeps_correct_need_no_list(options: dict[str, Any]) -> None:
    report = check(protocols.pbft(views=1, requests=1, **options))

    assert not report.violated
    assert unlisted_kinds(report) == []


def test_pbft_lists_the_checkpoints_after_null_requests() -> None:
    protocol: Any = protocols.pbft(views=2, slots=2, interval=1).protocol
    listed = protocol.byzantine_messages(protocol.nodes[1])

    shapes = {
        (message.slot, len(message.state)) for message in listed if isinstance(message, Checkpoint)
    }

    assert shapes == {(1, 0), (1, 1), (2, 0), (2, 1), (2, 2)}
