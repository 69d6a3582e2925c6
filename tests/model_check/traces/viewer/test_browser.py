"""The page in Chromium, as a user operates it."""

import json
from dataclasses import replace
from typing import Any

import pytest

from paxiom import Model, Network, Run, after_gst, check
from paxiom.impl.protocol import Send, Step
from paxiom.model_check.explore.plan import Options
from paxiom.model_check.explore.reference.explorer import explore
from paxiom.model_check.traces.recording import trace_document
from paxiom.model_check.traces.replay import compare_replay
from paxiom.spec.property import Kind, Subject
from support.helpers.browser import Reader, now, press, rows
from support.helpers.recorded_counterexamples import SAMPLE, mutant_trace
from support.helpers.trace_json import as_json, read
from support.models import kinds_of_trace as kinds
from support.models.adapted_voters import ADAPTERS, election
from support.models.from_functions import N1, N2, N3, NODES, Scripted, invariant, model_of
from support.models.liveness_file import FOR_EVER
from support.models.mutants import mutant_named
from support.models.non_raft_log import counterexample, journal
from support.models.raising_handler import raises
from support.models.random.systems import random_system
from support.models.transition_tables import Automata, to

pytestmark = pytest.mark.thorough


def test_a_page_opens_at_the_violation_and_explains_it(reader: Reader) -> None:
    tab = reader.show(mutant_trace("paxos.VotesDespitePromise"))

    assert (
        tab.title()
        == "Shortest counterexample to agreement: 18 steps of VotesDespitePromise (paxos)"
    )
    assert "No two decisions have different values." in tab.inner_text("#why")
    assert now(tab) == "18"
    assert "violates agreement" in tab.inner_text("#panel")
    selected = tab.locator('#steps-1 [aria-selected="true"]')
    assert (
        "n1 receives Accepted(Vote(ballot=Ballot(1, n1), value=a)) from n3" in selected.inner_text()
    )
    assert "✗ agreement" in selected.inner_text()
    assert "a" in tab.locator(".states ins").all_inner_texts()


def test_the_offending_message_is_named_and_marked(reader: Reader) -> None:
    protocol = Scripted(lambda *_: Step("done", (Send(N2, "good"), Send(N2, "bad"))), nodes=NODES)
    model = model_of(protocol, invariant(lambda *read: "bad" not in read, Subject.MESSAGE))
    violation = explore(model, Options(reduce=False)).violation
    assert violation
    tab = reader.show(as_json(trace_document(model, violation)))

    assert "The offending message is bad from n1 to n2" in tab.inner_text("#why")
    assert (tab.locator("g.message").count(), tab.locator("g.offending").count()) == (2, 1)


def test_keys_move_between_steps(reader: Reader) -> None:
    tab = reader.show(mutant_trace("paxos.VotesDespitePromise"))

    press(tab, "Home", "ArrowRight", "j", "ArrowDown", "k")
    assert now(tab) == "2"
    assert tab.evaluate("location.hash") == "#step=2"
    assert tab.locator("#position").inner_text() == "2 of 18"
    assert tab.locator("#steps-1").get_attribute("aria-activedescendant") == "step-1-2"
    press(tab, "End", "ArrowRight")
    assert now(tab) == "18"
    press(tab, "?")
    assert tab.locator("#help").is_visible()
    press(tab, "Escape")
    tab.locator("#help").wait_for(state="hidden")
    press(tab, "Home")
    assert now(tab) == "0"


def test_steps_that_are_not_relevant_can_be_hidden(reader: Reader) -> None:
    tab = reader.show(mutant_trace("raft.CommitsOldTerms"), fragment="#step=20")

    press(tab, "m")
    assert tab.locator("#matters").is_checked()
    assert tab.locator("#steps-1 .fold").count()
    assert "14" not in rows(tab)  # a loss
    press(tab, "Home", *["ArrowRight"] * 14)
    assert now(tab) == "15"
    linked = reader.visit(tab.url)
    assert rows(linked) == rows(tab)
    linked.locator("#steps-1 .fold").first.click()
    assert linked.locator("#steps-1 .fold").count() == 0


def test_a_lasso_wraps_around_after_its_last_step(reader: Reader) -> None:
    """The page also lists the fairness constraints and the steps that satisfy them."""
    models: dict[str, Any] = {}
    exec(FOR_EVER, models)  # noqa: S102 - our own file
    violation = explore(models["polite"], Options(reduce=False)).violation
    assert violation is not None
    tab = reader.show(as_json(trace_document(models["polite"], violation)))

    assert "steps 1 and 2 repeat forever (lasso)" in tab.inner_text("#why")
    assert "back to step 1" in tab.locator("#step-1-2").inner_text()
    assert "step 2" in tab.locator(".constraints tr", has_text="n1 receives").inner_text()
    press(tab, "ArrowRight")
    assert now(tab) == "1"
    press(tab, "ArrowRight", "ArrowRight", "ArrowLeft")
    assert now(tab) == "0"


def test_gst_is_a_line_between_two_steps_and_broken_links_say_when(reader: Reader) -> None:
    protocol = Automata((to("a"), to("b"), to("b")), {"a": to("a", n3="m"), "b": to("c")})
    before = model_of(protocol, network=Network(partitioned=((N1, N2), (N2, N3))))
    run = Run(after_gst(before, network=Network(partitioned=((N3, N2), (N1, N3)))))
    run.fire(N2, "timer")
    run.stabilize()
    run.fire(N1, "timer")
    tab = reader.show(as_json(run.trace))
    line, row = (tab.locator(each).bounding_box() for each in (".gst line", "#step-1-2"))

    assert line
    assert row
    assert line["y"] == pytest.approx(row["y"], abs=2)
    assert tab.locator(".gst text").text_content() == "GST"
    assert tab.locator(".broken").all_inner_texts() == [
        "link n1\N{EN DASH}n2 is broken until GST",
        "link n2\N{EN DASH}n3 is broken throughout",
        "link n1\N{EN DASH}n3 is broken after GST",
    ]
    assert tab.locator("#stage .arrow").get_attribute("class") == "arrow lost"


def test_a_link_opens_at_its_step_and_follows_the_address(reader: Reader) -> None:
    tab = reader.show(mutant_trace("paxos.VotesDespitePromise"), fragment="#step=7")

    assert now(tab) == "7"
    tab.evaluate("location.hash = '#step=3'")
    tab.locator("#step-1-3[aria-selected=true]").wait_for()


def test_two_traces_are_shown_side_by_side(reader: Reader) -> None:
    broken = mutant_trace("paxos.VotesDespitePromise")
    other = json.loads(json.dumps(broken))
    other["steps"][12]["effects"] = []
    other["steps"] = other["steps"][:13]
    tab = reader.show(broken, other | {"verdict": "EXAMPLE", "property": None, "evidence": []})

    assert "first differ at step 13, in: what the step does." in tab.inner_text("#why")
    tab.locator("#why").get_by_role("button", name="step 13").first.click()
    assert now(tab) == "13"
    assert tab.locator("#stage .diagram").count() == 2
    assert "in the same state" in tab.locator(".section.apart").inner_text()
    press(tab, "c")
    assert "active" in str(tab.locator("#steps-2").get_attribute("class"))
    assert "trace=2" in tab.url


def beside_its_rule(name: str) -> tuple[dict[str, Any], dict[str, Any]]:
    """Return the trace of a bug, and of the same schedule with the rule."""
    replayed = compare_replay(mutant_named(name).correct_model(), read(mutant_trace(name)))
    return mutant_trace(name), as_json(replayed.document)


def test_a_shorter_trace_has_an_empty_row_for_each_step_that_it_lacks(reader: Reader) -> None:
    whole = mutant_trace("paxos.VotesDespitePromise")
    start = whole | {"steps": whole["steps"][:7], "verdict": "EXAMPLE", "property": None}
    tab = reader.show(whole, start | {"evidence": []})

    assert "first differ at step 8, in: their length." in tab.inner_text("#why")
    tab.locator("#why").get_by_role("button", name="step 8").first.click()
    assert now(tab) == "8"
    absent = tab.locator("#steps-2 .absent[aria-selected=true]")
    assert "this trace has ended" in absent.inner_text()
    assert "≠ differs" in absent.inner_text()
    assert rows(tab, 1) == rows(tab, 2)
    press(tab, "ArrowRight", "c")
    assert now(tab) == "9"
    assert tab.locator('#steps-2 [aria-selected="true"] .number').inner_text() == "9"


@pytest.mark.parametrize("width", [1280, 1600])
@pytest.mark.parametrize("name", ["paxos.VotesDespitePromise", "raft.CommitsOldTerms"])
def test_headlines_stay_readable_beside_a_second_trace(
    name: str, width: int, reader: Reader
) -> None:
    tab = reader.show(*beside_its_rule(name), width=width)

    cut = tab.evaluate(
        """() => [...document.querySelectorAll(".row")].filter((row) => {
            const headline = row.querySelector(".headline");
            const value = headline.querySelector(".value") ?? headline;
            const text = document.createTreeWalker(value, NodeFilter.SHOW_TEXT).nextNode();
            const kind = document.createRange();
            kind.setStart(text, 0);
            kind.setEnd(text, text.data.search(/[(]|$/));
            const right = (each) => each.getBoundingClientRect().right;
            return right(kind) > right(headline)
                || [...row.querySelectorAll(".chip")].some((chip) => right(chip) > right(row));
        }).map((row) => row.textContent)"""
    )

    assert tab.locator(".row .value").count() > 20
    assert cut == []


@pytest.mark.parametrize("traces", [1, 2])
def test_no_fault_is_cut_off_and_no_badge_cuts_a_headline(traces: int, reader: Reader) -> None:
    document, fault = mutant_trace("raft.CommitsOldTerms"), "crashes and loses its disk"
    for step in document["steps"]:
        step["violates"] = ["leader completeness"] * (step["number"] % 2)
        step["fault"] = fault if step["number"] % 4 < 2 or step["fault"] else None
    tab = reader.show(*[document] * traces, width=1280)

    def cut(selector: str, pattern: str) -> list[bool]:
        """For each match, whether an enclosing element hides a part of it."""
        found: list[bool] = tab.locator(selector).evaluate_all(
            """(elements, pattern) => elements.map((element) => {
                const text = element.firstChild, range = document.createRange();
                range.setStart(text, 0);
                range.setEnd(text, text.data.match(pattern)[0].length);
                const inner = range.getBoundingClientRect();
                for (let each = element; each.id !== "stage"; each = each.parentElement) {
                    if (getComputedStyle(each).overflow === "visible") continue;
                    const outer = each.getBoundingClientRect();
                    if (inner.right > outer.right || inner.bottom > outer.bottom + 2) return true;
                }
                return false;
            })""",
            pattern,
        )
        return found

    faults = sum(step["fault"] is not None for step in document["steps"])
    assert cut(f".row .bad:has-text('{fault}')", ".*") == [False] * faults * traces
    assert {*cut(".row.Deliver .value", "[^(]*")} == {False}


def test_a_violation_at_the_start_and_a_handler_that_raises_are_shown(reader: Reader) -> None:
    empty: dict[str, Any] = mutant_trace("paxos.VotesDespitePromise") | {
        "steps": [],
        "evidence": [],
    }
    empty["initial"]["violates"] = ["agreement"]
    tab = reader.show(empty)
    assert now(tab) == "0"
    assert "violates agreement" in tab.inner_text("#panel .step")

    trace = check(raises(), reference=True).trace
    assert trace
    tab = reader.show(as_json(trace))
    assert "ValueError: <b>bang</b>" in tab.inner_text("#panel .step")
    assert tab.locator(".picture use[href='#mark-error']").count() == 1
    assert tab.locator(".picture use[href='#mark-violation']").count() == 1
    assert tab.inner_text(".states td") == "0"


def test_logs_quorums_and_leaders_are_shown(reader: Reader) -> None:
    tab = reader.show(mutant_trace("raft.CommitsOldTerms"))

    labels = [each.get_attribute("aria-label") for each in tab.locator(".logs .entry").all()]
    assert "entry 1: term 1, no-op, committed, applied" in labels
    assert tab.locator(".logs th", has_text="♛").count() == 1
    assert "leads" in tab.locator(".states .acting").inner_text()
    flexible = reader.show(mutant_trace("paxos.DisjointQuorums"))
    assert "shares no node" in flexible.locator("#why").inner_text()


def test_a_users_own_log_is_shown_as_changes_and_not_as_an_empty_table(reader: Reader) -> None:
    model = journal(lambda state: state, lambda one, other: not (one.log and other.log))
    tab = reader.show(as_json(counterexample(model)))

    assert tab.locator(".row .changes").all_inner_texts() == ["log: + 7", "log: + 7"]
    for key in ("Home", "ArrowRight", "End"):
        press(tab, key)
        assert tab.locator(".section.nodes").count() == 1
        assert tab.locator(".section.log").count() == 0


@pytest.mark.slow
def test_a_mutant_of_each_model_is_shown(reader: Reader) -> None:
    for mutant in map(mutant_named, SAMPLE):
        document = mutant_trace(mutant.name)
        tab = reader.show(document)
        steps = len(document["steps"])
        assert now(tab) == str(steps)
        if not Kind(document["property"]["kind"]).is_temporal:  # else no step violates it
            name = f'"{mutant.violates}"' if " " in mutant.violates else mutant.violates
            assert f"violates {name}" in tab.locator("#panel .step").inner_text()
        press(tab, "Home", "m", "ArrowRight", "End")
        assert now(tab) == str(steps)
        reader.contexts[-1].close()


def test_a_violated_temporal_property_is_marked(reader: Reader) -> None:
    trace = check(random_system(1, Kind.EVENTUALLY_ALWAYS)).trace
    assert trace
    tab = reader.show(as_json(trace))

    assert "violated by this behaviour" in str(tab.locator(".section.props").text_content())


def test_a_transition_system_is_shown_without_nodes_or_messages(reader: Reader) -> None:
    model = random_system(1, Kind.EVENTUALLY_ALWAYS)
    trace = check(model).trace
    assert trace
    tab = reader.show(as_json(trace))
    press(tab, "?")
    tab.evaluate("document.querySelectorAll('details').forEach((each) => (each.open = true))")

    text = tab.inner_text("body").lower()
    assert "variables" in text
    assert not [word for word in ("node", "timer", "network", "message", "flight") if word in text]


@pytest.mark.parametrize("adapter", ADAPTERS)
def test_a_trace_of_existing_code_states_its_evidence(reader: Reader, adapter: str) -> None:
    model = election(adapter=adapter)
    trace = check(model, workers=1).trace
    assert trace
    tab = reader.show(as_json(trace))
    tab.get_by_text("The model", exact=True).click()

    assert "Confirmed on fresh live nodes." in tab.inner_text("#why")
    assert "nodes with equal" in tab.inner_text("#why")
    assert now(tab) == "3"
    assert "voted" in tab.inner_text("#panel")


def test_the_panel_shows_the_source_with_the_executed_lines(reader: Reader) -> None:
    document = mutant_trace("raft-snapshots.ReadsCompactedEntry")
    hostile = "</script><img src=x onerror=alert(1)>"
    for source in document["sources"]:
        source["text"] = source["text"].replace("def ", f"def {hostile}\u202e")
    vote = next(x["number"] for x in document["steps"] if x["action"] == "receive RequestVote")
    tab = reader.show(document, fragment=f"#step={vote}")
    listing = tab.locator(".source > .listing")

    assert "granted=True" in listing.locator(".decided").inner_text()
    assert "self.may_grant_vote(" in listing.locator("mark").first.inner_text()
    assert "granted=False" in listing.inner_text()
    assert "granted=False" not in "".join(listing.locator("mark").all_inner_texts())
    assert f"{hostile}\\u202eon_request_vote" in listing.inner_text()
    assert tab.locator("#panel img").count() == 0
    assert listing.evaluate("(x) => x.scrollWidth <= x.clientWidth")  # long lines wrap
    assert tab.locator("#panel").evaluate("(x) => x.scrollWidth === x.clientWidth")
    tab.locator(".source .others > summary").click()
    assert "Raft.is_up_to_date" in tab.inner_text(".source .others")
    press(tab, "Home")
    assert tab.locator(".source").count() == 0


def checked(model: Model) -> dict[str, Any]:
    trace = check(model, reference=True).trace
    assert trace
    return as_json(trace)


def test_a_comparison_gives_the_verdict_of_the_second_trace(reader: Reader) -> None:
    tab = reader.show(checked(kinds.stuttering), checked(kinds.incomplete))

    assert tab.title().startswith("Counterexample to settled")
    assert "Undecided trace for settled" in tab.inner_text("#why")


def test_an_invariant_that_fails_at_gst_is_not_said_to_hold(reader: Reader) -> None:
    never = replace(kinds.covered, predicate=lambda _: False)

    tab = reader.show(checked(after_gst(replace(kinds.invariant, properties=()), never)))

    assert "violated at step 0" in tab.inner_text("table.properties")


def test_an_invariant_that_ends_at_gst_is_not_said_to_hold(reader: Reader) -> None:
    unpaid = replace(kinds.invariant, timer_budgets={"pay": 0})

    tab = reader.show(checked(after_gst(unpaid, kinds.settled, observe=len)))

    assert "not checked after GST" in tab.inner_text("table.properties")
    press(tab, "Home")
    assert "holds so far" in tab.inner_text("table.properties")
