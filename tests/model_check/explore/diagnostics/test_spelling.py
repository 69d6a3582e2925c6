"""A string that no state can hold fails the check if it is misspelt, and is a warning if not."""

import pytest

from paxiom import Report, Verdict, check
from paxiom.model_check.explore.transition_systems import batched
from paxiom.model_check.explore.transition_systems.actions import Actions
from support.models.forgetful_election import load

pytestmark = pytest.mark.usefixtures("paxiom", "plain_first")

MODEL = "model = Model(protocol=Election(), properties=(safe,))"


def unknown(report: Report) -> list[str]:
    names = [part.name for part in report.parts if part.verdict is Verdict.VACUOUS]
    assert report.verdict is (Verdict.VACUOUS if names else Verdict.HOLDS)
    return [name.removeprefix("unknown ") for name in names]


def doubted(report: Report) -> list[str]:
    assert report.verdict is Verdict.HOLDS
    names = (warning.name for warning in report.warnings)
    return [name.removeprefix("unknown ") for name in names if name.startswith("unknown ")]


def invariant(expression: str) -> str:
    return f"@always(Subject.NODES)\ndef safe(states):\n    return {expression}"


FORMS = [
    invariant('sum(state == "WORD" for state in states) <= 1'),
    invariant('sum("WORD" != state for state in states) >= 2'),
    invariant('states.count("WORD") <= 1'),
    invariant('sum(state in ("WORD", "WORD") for state in states) <= 1'),
    invariant('sum(state.startswith("WORD") for state in states) <= 1'),
    invariant('states != ("WORD", "WORD", "WORD")'),
    invariant('not all("WORD" in state for state in states)'),
    invariant('Counter(states)["WORD"] <= 1').replace("@", "from collections import Counter\n@"),
    'LEADING = ("WORD",)\n' + invariant("sum(state in LEADING for state in states) <= 1"),
    "def count(states, role):\n    return states.count(role)\n"
    + invariant('count(states, "WORD") <= 1'),
    'def leads(state):\n    return state == "WORD"\n' + invariant("sum(map(leads, states)) <= 1"),
    """
    @always(Subject.PAIR)
    def safe(a, b):
        match a, b:
            case "WORD", "WORD":
                return False
        return True
    """,
    """
    @step(Subject.NODE)
    def safe(before, after):
        return (before, after) != ("idle", "WORD")
    """,
]


@pytest.mark.parametrize("form", FORMS)
def test_only_a_misspelt_string_is_a_finding(form: str) -> None:
    assert unknown(check(load(form.replace("WORD", "leadr"), MODEL).model)) == ["leadr"]
    assert unknown(check(load(form.replace("WORD", "leader"), MODEL).model)) == []


def test_observe_is_checked_too() -> None:
    model = """
        model = Model(
            protocol=Election(), properties=(safe,), observe=lambda state: state == "leadr"
        )
    """

    assert unknown(check(load(invariant("sum(states) <= 1"), model).model)) == ["leadr"]


def test_a_string_that_only_a_bug_would_produce_is_fine() -> None:
    variant = """
        class Corrupting(Election):
            def start(self, node):
                return Step("corrupt")
    """

    assert unknown(check(load(invariant('"corrupt" not in states'), variant, MODEL).model)) == []


@pytest.mark.parametrize("word", ["corrupt", "unvoted", "crashed"])
def test_so_is_one_that_the_repair_has_removed(word: str) -> None:
    """The keyword ``crashes`` is no word that a state could hold."""
    model = MODEL.replace("(safe,)", "(safe,), faults=Faults(crashes=0)")

    assert doubted(check(load(invariant(f'"{word}" not in states'), model).model)) == [word]


SYSTEM = """
    class Color({base}):
        RED = "red"

    class Lights(TransitionSystem):
        def initial(self):
            yield 0, None

        @action
        def count(self, state):
            if state[0] < 3:
                yield state[0] + 1, {value}

    @always
    def safe(state):
        return state != (1, {compared!r})

    model = Model(protocol=Lights(), properties=(safe,))
"""


@pytest.mark.parametrize(("compared", "expected"), [("v2", []), ("v7", ["v7"])])
@pytest.mark.usefixtures("both_evaluations")
def test_a_computed_string_is_cleared_by_a_state(compared: str, expected: list[str]) -> None:
    source = SYSTEM.format(base="Enum", value='"v" + str(state[0])', compared=compared)

    assert doubted(check(load(source).model)) == expected


WIDE_SYSTEM = """
    class Wide(TransitionSystem):
        def initial(self):
            yield from ((number, None) for number in range(30))

        @action
        def name(self, state):
            text = "v" + str(state[0])
            yield state[0], {value}

    @always
    def safe(state):
        return state != (-1, {compared!r})

    model = Model(protocol=Wide(), properties=(safe,))
"""


@pytest.mark.usefixtures("by_columns")
@pytest.mark.parametrize("value", ["text", "(0, (text,))", "frozenset([text])"])
@pytest.mark.parametrize(("compared", "expected"), [("v17", []), ("v77", ["v77"])])
def test_columns_find_the_only_state_with_a_string(
    value: str, compared: str, expected: list[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    """No audit may look at that state in their place."""
    monkeypatch.setattr(Actions, "audit", lambda *_: 1)
    monkeypatch.setattr(batched, "require_faithful_copies", lambda *_: None)
    source = WIDE_SYSTEM.format(value=value, compared=compared)

    assert doubted(check(load(source).model)) == expected


@pytest.mark.usefixtures("both_evaluations")
def test_a_member_of_a_plain_enum_equals_no_string() -> None:
    def verdict(base: str) -> Verdict:
        source = SYSTEM.format(base=base, value="Color.RED", compared="red")
        return check(load(source).model).verdict

    assert (verdict("StrEnum"), verdict("Enum")) == (Verdict.VIOLATED, Verdict.VACUOUS)


def test_the_name_of_a_node_and_the_value_of_an_option_are_known() -> None:
    source = """
        def model(mode: str = "slow"):
            @always(Subject.NODES)
            def safe(states):
                return "n3" not in states and mode != "fast"

            return Model(protocol=Election(), properties=(safe,))
    """

    assert unknown(check(load(source).model)) == []


def test_a_word_is_no_part_of_a_longer_one() -> None:
    source = invariant('not ("lead" in states and "idle" in states)')

    assert "lead" in doubted(check(load(source, MODEL).model))


def test_another_property_with_the_same_typo_is_no_excuse() -> None:
    source = invariant('states.count("leadr") <= 1')
    other = source.replace("def safe", "def other")
    model = load(source, other, MODEL.replace("(safe,)", "(safe, other)")).model

    assert unknown(check(model, properties=["safe"])) == ["leadr"]


def test_a_field_called_value_does_not_turn_an_enum_into_a_string() -> None:
    source = """
        class Role(Enum):
            LEADER = "primary"

        @dataclass(frozen=True)
        class Server:
            role: Role
            value: str

        @always(Subject.NODES)
        def safe(servers):
            return len({server.value for server in servers if server.role == "primary"}) <= 1

        model = Model(
            protocol=Election(), properties=(safe,), observe=lambda state: Server(Role.LEADER, state)
        )
    """

    assert unknown(check(load(source).model)) == ["primary"]


@pytest.mark.parametrize(
    "expression",
    [
        'all(state in ("idle", "candidate", "voted", "leader", "retired") for state in states)',
        'not any(state.startswith("_") for state in states)',
    ],
)
def test_a_harmless_string_is_not_examined(expression: str) -> None:
    assert unknown(check(load(invariant(expression), MODEL).model)) == []


@pytest.mark.parametrize(("message", "expected"), [("requst", ["requst"]), ("resign", [])])
def test_a_handler_may_test_for_another_message_but_not_for_a_misspelt_one(
    message: str, expected: list[str]
) -> None:
    source = f"""
        class Variant(Election):
            mode = "slow"

            def receive(self, state, source, message):
                if message == "{message}" or self.mode == "slower":
                    return Step("voted", [Send(source, "vote")])
                return super().receive(state, source, message)
    """
    model = load(
        source, invariant('states.count("leader") <= 1'), MODEL.replace("Election", "Variant")
    )

    assert unknown(check(model.model)) == expected
