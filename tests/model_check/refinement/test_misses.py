"""A failed refinement names the action that was meant, and the guard or the update that differs.

The code of each design is a script of the spec's states, whose last step has a slip.
"""
# ruff: noqa: D101 - the specs are written as users write them

import pytest

from paxiom.logic import (
    Fact,
    Ordered,
    Refinement,
    Relation,
    Sort,
    Spec,
    Variable,
    action,
    exists,
    safety,
    when,
)


class Client(Sort):
    """A worker."""


class Token(Ordered):
    """A fencing token. The version of the record is the token of its writer."""


class Fencing(Spec):
    granted: Relation[Client, Token]
    reply: Relation[Client, Token, Token]  # to a read: the reader's token, and the version
    request: Relation[Client, Token]  # to write
    audited: Relation[Client, Token]  # the version that a client has seen without a token
    fence: Variable[Token]
    version: Variable[Token]

    @action
    def read(self, c: Client, t: Token):
        is_new = self.granted(c, t), self.fence() < t
        return when(*is_new).then(self.fence.set(to=t), self.reply.add(c, t, self.version()))

    @action
    def write(self, c: Client, t: Token):
        is_current = self.request(c, t), self.fence() <= t
        updates = self.fence.set(to=t), self.version.set(to=t), self.request.remove(c, t)
        return when(*is_current).then(*updates)

    @action
    def audit(self, c: Client):
        return when().then(self.audited.add(c, self.version()))

    @safety
    def is_fenced(self):
        return self.version() <= self.fence()


def facts(text: str) -> frozenset[Fact]:
    """Parse facts such as "granted a 1, fence 0"."""
    rows = (fact.split() for fact in text.split(",") if fact)
    return frozenset(
        Fact(name, tuple(int(word) if word.isdigit() else word for word in words))
        for name, *words in rows
    )


BEFORE = facts(
    "granted a 1, granted b 2, granted a 3, request a 1, request b 2, fence 2, version 0"
)


@pytest.mark.parametrize(
    ("removed", "added", "explanation"),
    [
        pytest.param(
            "",
            "reply a 3 0",
            "read(c=a, t=3): the spec sets fence to 3, but the code leaves fence at 2.",
            id="a forgotten update",
        ),
        pytest.param(
            "fence 2",
            "fence 3, reply a 3 2",
            "read(c=a, t=3): the spec adds reply(a, 3, 0), but the code does not; "
            "the code adds reply(a, 3, 2), but the spec does not.",
            id="a wrong column",
        ),
        pytest.param(
            "fence 2, version 0",
            "fence 3, version 3, reply a 3 0",
            "read(c=a, t=3): the spec leaves version at 0, but the code sets version to 3.",
            id="an extra update",
        ),
        pytest.param(
            "version 0",
            "version 2",
            "write(c=b, t=2): the spec removes request(b, 2), but the code does not.",
            id="a forgotten removal",
        ),
        pytest.param(
            "version 0, request b 2",
            "version 1",
            "write(c=b, t=2): the spec sets version to 2, but the code sets version to 1.",
            id="a wrong value",
        ),
        pytest.param(
            "",
            "audited b 3",
            "audit(c=b): the spec adds audited(b, 0), but the code does not; "
            "the code adds audited(b, 3), but the spec does not.",
            id="the only tuple is wrong",
        ),
        pytest.param(
            "fence 2, version 0, request a 1",
            "fence 1, version 1",
            "write(c=a, t=1): the guard fence ≤ 1 does not hold.",
            id="a forgotten guard",
        ),
        pytest.param(
            "version 0, request a 1",
            "version 1",
            "write(c=a, t=1): the guard fence ≤ 1 does not hold; "
            "the spec sets fence to 1, but the code leaves fence at 2.",
            id="a guard and an update",
        ),
        pytest.param(
            "granted a 1",
            "",
            "No action of Fencing changes exactly these tuples: granted(a, 1) is removed.",
            id="no action is near",
        ),
    ],
)
def test_the_slip_is_named(removed: str, added: str, explanation: str) -> None:
    elements = {Client: ("a", "b"), Token: (0, 1, 2, 3)}
    refinement = Refinement(Fencing().system, elements)
    after = BEFORE - facts(removed) | facts(added)

    assert refinement.explain_violation(BEFORE, after).endswith(explanation)


class Commit(Spec):
    prepared: Relation[Client]
    ordered: Relation[Client]
    confirmed: Relation[Client]

    @action
    def order(self, c: Client):
        return when(~exists(Client, lambda d: ~self.prepared(d))).then(self.ordered.add(c))

    @action
    def confirm(self, c: Client):
        return when(self.ordered(c), self.prepared(c)).then(self.confirmed.add(c))

    @safety
    def is_prepared(self, c: Client):
        return ~self.ordered(c) | self.prepared(c)


@pytest.mark.parametrize("added", ["ordered a, ordered b", "ordered a, ordered b, confirmed a"])
def test_a_lost_guard_does_not_blame_the_later_actions_that_it_blocks(added: str) -> None:
    refinement = Refinement(Commit().system, {Client: ("a", "b")}, steps=3)
    before = facts("prepared a")

    explanation = refinement.explain_violation(before, before | facts(added))

    assert "The nearest is order(" in explanation
    assert explanation.endswith("does not hold, because ¬prepared(b).")


class Log(Spec):
    stored: Relation[Token]
    acknowledged: Relation[Token]

    @action
    def store(self, last: Token):
        return when().then(self.stored.add_where(lambda index: index <= last))

    @action
    def acknowledge(self, index: Token):
        return when(self.stored(index)).then(self.acknowledged.add(index))

    @safety
    def is_stored(self, index: Token):
        return ~self.acknowledged(index) | self.stored(index)


def test_an_early_acknowledgement_is_blamed_and_not_a_store_that_could_precede_it() -> None:
    refinement = Refinement(Log().system, {Token: (0, 1)}, steps=2)

    explanation = refinement.explain_violation(frozenset(), facts("stored 0, acknowledged 1"))

    assert explanation == "acknowledge(index=1): the guard stored(1) does not hold."


class Reads(Spec):
    applied: Relation[Token]
    approved: Relation[Client]
    indexed: Relation[Client]
    waiting: Relation[Client]
    timed: Relation[Client]
    served: Relation[Client]

    @action
    def apply(self, index: Token):
        return when().then(self.applied.add(index))

    @action
    def serve(self, c: Client):
        updates = self.served.add(c), self.waiting.remove(c), self.timed.remove(c)
        return when(self.approved(c), self.indexed(c)).then(*updates)

    @safety
    def is_approved(self, c: Client):
        return ~self.served(c) | self.approved(c)


@pytest.mark.parametrize(
    ("before", "slip"),
    [
        pytest.param(
            "",
            "the guard approved(a) does not hold and indexed(a) does not hold.",
            id="two guards",
        ),
        pytest.param(
            "indexed a, waiting a",
            "the guard approved(a) does not hold; the spec removes waiting(a), but the code does "
            "not.",
            id="a guard and an update",
        ),
        pytest.param(
            "approved a, indexed a, waiting a, timed a",
            "the spec removes waiting(a) and timed(a), but the code does not.",
            id="two updates",
        ),
    ],
)
def test_a_correct_action_is_not_blamed_for_two_slips_in_the_next(before: str, slip: str) -> None:
    refinement = Refinement(Reads().system, {Client: ("a", "b"), Token: (0, 1)}, steps=2)
    after = facts(before) | facts("applied 1, served a")

    assert refinement.explain_violation(facts(before), after).endswith(f"serve(c=a): {slip}")


class Answers(Spec):
    approved: Relation[Client]
    indexed: Relation[Client, Token]
    served: Relation[Client, Token]

    @action
    def serve(self, c: Client, index: Token):
        return when(self.approved(c), self.indexed(c, index)).then(self.served.add(c, index))

    @safety
    def is_approved(self, c: Client, index: Token):
        return ~self.served(c, index) | self.approved(c)


@pytest.mark.parametrize(
    ("known", "added"),
    [
        pytest.param("", "served b 0", id="alone"),
        pytest.param("served a 2", "served b 0", id="after another answer"),
        pytest.param("indexed a 2", "served a 2, served b 0", id="beside a correct answer"),
    ],
)
def test_an_enabled_action_with_an_unrelated_result_is_not_blamed(known: str, added: str) -> None:
    """The spec could serve client a with index 1, but that says nothing of the answer to b."""
    refinement = Refinement(Answers().system, {Client: ("a", "b"), Token: (0, 1, 2)}, steps=2)
    before = facts("approved a, indexed a 1") | facts(known)

    assert refinement.explain_violation(before, before | facts(added)) == (
        "serve(c=b, index=0): the guard approved(b) does not hold and indexed(b, 0) does not hold."
    )


class Replication(Spec):
    acked: Relation[Client]
    decided: Relation[Token]
    applied: Relation[Client, Token]

    @action
    def acknowledge(self, c: Client):
        return when().then(self.acked.add(c))

    @action
    def decide(self, t: Token):
        return when(~exists(Client, lambda c: ~self.acked(c))).then(self.decided.add(t))

    @action
    def apply(self, c: Client, t: Token):
        return when(self.decided(t)).then(self.applied.add(c, t))

    @safety
    def is_decided(self, c: Client, t: Token):
        return ~self.applied(c, t) | self.decided(t)


@pytest.mark.parametrize(
    ("added", "missing"),
    [
        ("acked a, acked c, decided 1, applied a 1", "b"),
        ("acked a, acked b, decided 1, applied a 1", "c"),
        ("acked a, acked c, decided 1, applied a 1, applied c 1", "b"),
    ],
)
def test_a_guard_is_not_said_to_lack_what_the_same_step_provides(added: str, missing: str) -> None:
    elements = {Client: ("a", "b", "c"), Token: (0, 1)}
    refinement = Refinement(Replication().system, elements, steps=5)

    explanation = refinement.explain_violation(frozenset(), facts(added))

    assert explanation.startswith("decide(t=1): ")
    assert explanation.endswith(f"because ¬acked({missing}).")


class Voting(Spec):
    voted: Relation[Client, Client]

    @action
    def vote(self, c: Client, d: Client):
        is_first = ~exists(Client, lambda e: self.voted(c, e) & (e != d))
        return when(is_first).then(self.voted.add(c, d))

    @safety
    def one_vote(self, c: Client, d: Client, e: Client):
        return ~(self.voted(c, d) & self.voted(c, e)) | (d == e)


@pytest.mark.parametrize(("first", "second"), ["ab", "ba"])
def test_an_action_that_changes_nothing_is_not_the_nearest(first: str, second: str) -> None:
    refinement = Refinement(Voting().system, {Client: ("a", "b")})
    after = facts(f"voted a {second}, voted b {second}")

    explanation = refinement.explain_violation(facts(f"voted a {first}, voted b {second}"), after)

    assert f"vote(c=a, d={second}): the guard" in explanation
