"""A parameter, a property or an override that no code reads fails the check."""

import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest

from paxiom import Report, Verdict, check, simulate
from support.models.forgetful_election import ONE_LEADER, load, write

pytestmark = pytest.mark.usefixtures("paxiom", "plain_first")

MODEL = "model = Model(protocol=Election(), properties=(one_leader,))"
SPARE = """
@always(Subject.NODE)
def never_leads(state):
    return state != "leader"
"""


def findings(report: Report) -> list[str]:
    names = [part.name for part in report.parts if part.verdict is Verdict.VACUOUS]
    assert report.verdict is (Verdict.VACUOUS if names else Verdict.HOLDS)
    return names


# --- parameters --------------------------------------------------------------------------------

IGNORING = {
    "directly": """
        def model(*, crashes: int = 0):
            return Model(protocol=Election(), properties=(one_leader,))
    """,
    "in a helper": """
        def build(crashes):
            return Model(protocol=Election(), properties=(one_leader,))

        def model(*, crashes: int = 0):
            return build(crashes)
    """,
    "above a helper": """
        def build(crashes=0):
            faults = Faults(crashes=crashes)
            return Model(protocol=Election(), properties=(one_leader,), faults=faults)

        def model(*, crashes: int = 0):
            return build()
    """,
    "as a keyword": """
        base = Model(protocol=Election(), properties=(one_leader,))

        def model(*, crashes: int = 0):
            return replace(base, faults=Faults(crashes=base.faults.crashes))
    """,
    "around a built-in model": """
        from paxiom.protocols import paxos
        checked = [one_leader(1, 2)]

        def model(*, crashes: int = 0):
            return paxos(nodes=2, ballots=1)
    """,
}


@pytest.mark.parametrize("source", IGNORING.values(), ids=IGNORING)
@pytest.mark.parametrize("is_called", [False, True], ids=["function", "model"])
def test_a_parameter_that_is_never_read(source: str, *, is_called: bool) -> None:
    function = load(ONE_LEADER, source).model

    assert findings(check(function(crashes=1) if is_called else function)) == ["unused crashes"]


@pytest.mark.parametrize(
    ("statement", "name"),
    [
        ("faults = Faults(crashes=crashes)", "faults"),
        ("replace(built, faults=Faults(crashes=crashes))", "replace()"),
        ("built = with_options(built, crashs=crashes)", "options"),
    ],
)
def test_a_value_that_is_computed_and_then_lost(statement: str, name: str) -> None:
    source = f"""
        def with_options(model, **options):
            return model

        def model(crashes: int = 0):
            built = Model(protocol=Election(), properties=(one_leader,))
            {statement}
            return built
    """

    assert findings(check(load(ONE_LEADER, source).model)) == [f"unused {name}"]


def test_a_lambda_in_a_signature_has_its_own_parameters() -> None:
    source = """
        from typing import Annotated

        def model(size: Annotated[int, Vary(2, where=lambda built: True)] = 2, key=lambda s: s):
            return Model(protocol=Election(node_ids(size)), properties=(one_leader,), observe=key)
    """

    assert findings(check(load(ONE_LEADER, source).model)) == []


def test_the_functions_in_a_table_may_share_their_parameters() -> None:
    source = """
        def plain(margin):
            return Model(protocol=Election(), properties=(one_leader,))

        def model(variant: str = "plain", margin: int = 0):
            return {"plain": plain}[variant](margin)
    """

    assert findings(check(load(ONE_LEADER, source).model)) == []


def test_a_function_that_returns_a_finished_model() -> None:
    module = load(ONE_LEADER, MODEL, "def function(crashes: int = 0):\n    return model")

    assert findings(check(module.function)) == ["unused crashes"]


@pytest.mark.parametrize(
    "body",
    [
        "faults = Faults(crashes=crashes)",
        "faults = (lambda: Faults(crashes=crashes))()",
        "faults = Faults(**locals())",
        "del crashes; faults = Faults()",
    ],
)
def test_a_parameter_may_be_read_in_any_way(body: str) -> None:
    source = f"""
        def model(crashes: int = 0):
            {body}
            return Model(protocol=Election(), properties=(one_leader,), faults=faults)
    """

    assert findings(check(load(ONE_LEADER, source).model)) == []


@pytest.fixture
def with_a_spare_fixture(tmp_path: Path, paxiom: object) -> Any:  # noqa: ARG001
    module = load(ONE_LEADER, "checked = one_leader")
    return module.Model(protocol=module.Election(), properties=(module.one_leader,))


def test_a_fixture_need_not_read_its_parameters(with_a_spare_fixture: Any) -> None:
    assert findings(check(with_a_spare_fixture)) == []


@pytest.mark.parametrize("option", ["liveness", "refinement"])
def test_a_check_that_is_on_must_exist(option: str) -> None:
    source = f"""
        def model({option}: bool = True):
            return Model(name=str({option}), protocol=Election(), properties=(one_leader,))
    """

    assert findings(check(load(ONE_LEADER, source).model)) == [f"unused {option}"]


# --- properties --------------------------------------------------------------------------------

UNLISTED = {
    "decorated": (SPARE, "never_leads"),
    "through the module": (SPARE.replace("@always", "@paxiom.always"), "never_leads"),
    "assigned": ("no_leader = always(Subject.NODE)(lambda state: state != 1)", "no_leader"),
    "imported": ("from paxiom.spec.properties.consensus import validity", "validity"),
    "in a spare tuple": (f"{SPARE}\nMORE = (never_leads,)", "MORE"),
    "like an attribute": (SPARE.replace("never_leads", "nodes"), "nodes"),
    "in a branch": ("if True:" + SPARE.replace("\n", "\n    "), "never_leads"),
}


@pytest.mark.parametrize(("source", "name"), UNLISTED.values(), ids=UNLISTED)
def test_a_property_that_is_in_no_model(source: str, name: str) -> None:
    assert findings(check(load(ONE_LEADER, source, MODEL).model)) == [f"unlisted {name}"]


def test_a_property_that_another_of_its_name_overwrites() -> None:
    module = load(SPARE.replace("never_leads", "one_leader"), ONE_LEADER, MODEL)

    assert findings(check(module.model)) == ["unlisted one_leader"]


def test_a_property_inside_the_model_function() -> None:
    inner = SPARE.replace("\n", "\n    ")
    source = f"def model():{inner}\n    return Model(protocol=Election(), properties=(one_leader,))"

    assert findings(check(load(ONE_LEADER, source).model)) == ["unlisted never_leads"]


@pytest.mark.parametrize(
    "use",
    [
        "other = Model(protocol=Election(), properties=(never_leads,))",
        "def other(strict):\n    return (never_leads,) if strict else ()",
        "__all__ = ['never_leads']",
        "def collected(prop): return prop\nspare = never_leads\n__all__ = ['spare']\n@collected"
        + SPARE.replace("never_leads", "registered"),
    ],
)
def test_a_property_may_belong_to_another_model(use: str) -> None:
    assert findings(check(load(ONE_LEADER, SPARE, use, MODEL).model)) == []


def test_properties_may_be_collected_and_then_selected() -> None:
    collect = """
        found = [value for value in list(globals().values()) if isinstance(value, Property)]
        model = Model(protocol=Election(), properties=tuple(found))
    """

    assert findings(check(load(ONE_LEADER, SPARE, collect).model, without="never leads")) == []


def test_a_library_of_properties_may_have_spare_ones() -> None:
    write(ONE_LEADER, SPARE, name="library_of_properties.py")

    module = load("from library_of_properties import one_leader", MODEL)

    assert findings(check(module.model)) == []


# --- members -----------------------------------------------------------------------------------

VARIANT = "model = Model(protocol=Variant(), properties=(one_leader,))"
DISPATCHING = """
    class Dispatching(Election):
        def receive(self, state, source, message):
            return getattr(self, f"on_{message}")(state, source)

        def on_request(self, state, source):
            return super().receive(state, source, "request")
"""


@pytest.mark.parametrize(
    ("body", "name"),
    [
        ("def may_vot(self, state): return True", "may_vot"),
        ("def may_vot(self, state): return super().may_vot(state)", "may_vot"),
        ("def grants(self, state): return True", "grants"),
        ("nodez = node_ids(4)", "nodez"),
        ("def recovr(self, node, record): pass\n    nodes = node_ids(3)", "recovr"),
    ],
)
def test_a_member_that_overrides_nothing(body: str, name: str) -> None:
    module = load(ONE_LEADER, f"class Variant(Election):\n    {body}", VARIANT)

    assert findings(check(module.model)) == [f"unused Variant.{name}"]


def test_a_field_that_only_the_model_function_names() -> None:
    source = """
        @dataclass(frozen=True)
        class Limited(Election):
            limit: int = 1

            def may_vote(self, state):
                return state == "idle"

        def model(limit: int = 2):
            return Model(protocol=Limited(limit=limit), properties=(one_leader,))
    """

    assert findings(check(load(ONE_LEADER, source).model)) == ["unused Limited.limit"]


def test_an_action_without_its_decorator() -> None:
    source = """
        class Counter(TransitionSystem):
            def initial(self):
                yield 0

            @action
            def add(self, count):
                yield min(count + 1, 2)

            def jump(self, count):
                yield 9

        model = Model(protocol=Counter(), properties=(always(lambda count: count < 3),))
    """

    assert findings(check(load(source).model)) == ["unused Counter.jump"]


def test_an_override_of_a_rule_that_nothing_calls() -> None:
    source = """
        class Base(Election):
            def may_vote(self, state): return state == "idle"
            def has_quorum(self): return True

        class Variant(Base):
            def has_quorum(self): return False
    """

    assert findings(check(load(ONE_LEADER, source, VARIANT).model)) == ["unused Variant.has_quorum"]


@pytest.mark.parametrize(
    ("name", "expected"), [("on_request", []), ("on_reqest", ["unused Variant.on_reqest"])]
)
def test_a_handler_may_be_found_by_its_name(name: str, expected: list[str]) -> None:
    source = f"""
        class Variant(Dispatching):
            def on_vote(self, state, source):
                return Step("leader") if state == "candidate" else None

            def {name}(self, state, source):
                return None
    """

    assert findings(check(load(ONE_LEADER, DISPATCHING, source, VARIANT).model)) == expected


@pytest.mark.parametrize(
    "body",
    [
        "pass",
        "nodes = node_ids(3)\n    def started(self): return True",
        "def may_vote(self, state): return self.may(state)\n    def may(self, s): return False",
        "def may_vote(self, state): return state == 'idle'\n    def describe(self): return ''",
    ],
)
def test_a_variant_may_have_helpers(body: str) -> None:
    module = load(ONE_LEADER, f"class Variant(Election):\n    {body}", VARIANT)

    assert findings(check(module.model)) == []


@pytest.mark.parametrize(
    ("body", "expected"),
    [
        ("pass", ["empty Variant"]),
        ("def __post_init__(self): pass", []),
        ("def __str__(self): return 'variant'", []),
    ],
)
@pytest.mark.parametrize("decorator", ["", "@dataclass(frozen=True, slots=True, kw_only=True)"])
def test_an_empty_subclass_of_a_built_in_protocol(
    body: str, expected: list[str], decorator: str
) -> None:
    needs_decorator = "__post_init__" in body
    decorator = decorator or ("@dataclass(frozen=True, kw_only=True)" if needs_decorator else "")
    module = load(
        "from paxiom.impl.paxos import Paxos\nfrom paxiom.protocols import paxos",
        f"{decorator}\nclass Variant(Paxos):\n    {body}",
        "model = paxos(protocol=Variant, nodes=1, ballots=1)",
    )

    assert findings(check(module.model)) == expected


# --- without a complete search -----------------------------------------------------------------


def test_these_findings_need_no_complete_search() -> None:
    model = load(ONE_LEADER, SPARE, MODEL).model

    assert findings(check(model, max_states=2)) == ["unlisted never_leads"]


@pytest.mark.thorough
def test_they_fail_random_walks() -> None:
    model = load(ONE_LEADER, SPARE, MODEL).model

    assert findings(simulate(model, walks=50, workers=1)) == ["unlisted never_leads"]


@pytest.mark.thorough
def test_assertions_must_run() -> None:
    command = [sys.executable, "-O", "-m", "paxiom", "check", write(ONE_LEADER, MODEL)]

    ran = subprocess.run(command, capture_output=True, text=True, check=False)  # noqa: S603

    assert ran.returncode == 1
    assert "--accept assertions" in ran.stdout
