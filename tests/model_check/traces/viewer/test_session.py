"""``paxiom explore``: paths, searches from them, and the requests that the server rejects."""

import http.client
import json
import signal
import socket
import subprocess
import threading
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path
from typing import Any
from unittest.mock import Mock

import pytest

from paxiom import Bound, Protocol, Send, Step, check, node_ids
from paxiom.model_check.explore.plan import Options
from paxiom.model_check.explore.reference.explorer import explore
from paxiom.model_check.model.derivation import Unrefined, as_refined
from paxiom.model_check.model.environment import Delivery, Faults, Network
from paxiom.model_check.model.model import RAISED, Model
from paxiom.model_check.semantics.global_state import initial_states, successors
from paxiom.model_check.semantics.trace import Trace
from paxiom.model_check.traces.recording import behaviour_document
from paxiom.model_check.traces.viewer.find import GoalError, find
from paxiom.model_check.traces.viewer.server import Server
from paxiom.model_check.traces.viewer.session import PATH_MAX, PathError, Session
from support.helpers.command import COMMAND, Run, refused
from support.helpers.recorded_counterexamples import mutant_trace
from support.helpers.trace_json import as_json, read
from support.models.fault_free import raft
from support.models.from_functions import N2, NODES, Scripted, model_of
from support.models.liveness_file import FOR_EVER
from support.models.mutants import mutant_named
from support.models.raising_handler import raises


def small() -> Model:
    return raft(nodes=2, terms=1, network=Network(lossy=True), faults=Faults(crashes=1))


# --- paths ----------------------------------------------------------------------------------------


def test_choices_are_all_successors_and_name_the_bound_that_prunes_them() -> None:
    model = small()
    session = Session(model)
    state = next(initial_states(model))
    path: list[int] = []

    for _ in range(5):
        expected = list(successors(model, state))
        choices = session.choices(path)
        assert [each["index"] for each in choices] == list(range(len(expected)))
        assert [each["action"] for each in choices] == [each.outcome.action for each in expected]
        assert [each["pruned_by"] for each in choices] == [each.pruned_by for each in expected]
        place = next(place for place, each in enumerate(expected) if each.target)
        state, path = expected[place].target or state, [*path, place]
    (cut, *_) = [each for each in session.choices([0]) if each["pruned_by"]]
    assert (cut["pruned_by"], cut["violates"]) == ("terms <= 1", [])


def test_a_path_leads_to_its_trace() -> None:
    session = Session(small())

    told = session.trace_data([0, 1])

    (trace,) = told["traces"]
    read(trace["document"])
    assert trace["document"]["verdict"] == "EXAMPLE"
    taken = [session.choices(path)[place] for path, place in (((), 0), ((0,), 1))]
    assert [step["action"] for step in trace["document"]["steps"]] == [
        each["action"] for each in taken
    ]


def test_an_impossible_path_is_rejected_at_its_step() -> None:
    session = Session(small())
    (cut, *_) = [each["index"] for each in session.choices([0]) if each["pruned_by"]]

    for path, step in (([999], 1), ([-1], 1), ([0, cut], 2)):
        with pytest.raises(PathError, match=f"step {step} of this path is not enabled in raft"):
            session.end(path)
    with pytest.raises(PathError, match="at most 5,000 steps"):
        session.end([0] * (PATH_MAX + 1))


# --- searches -------------------------------------------------------------------------------------


@pytest.mark.thorough
def test_an_example_is_found_from_the_start_and_from_anywhere() -> None:
    session = Session(raft(nodes=3, terms=1))
    reference = explore(raft(nodes=3, terms=1), Options(reduce=False))
    assert reference.examples["some leader"]

    _, first = find(session, "some leader", ())
    assert first is not None
    _, then = find(session, "some commit", first)
    assert then is not None

    found = [
        step["examples"] for step in session.trace_data(then)["traces"][0]["document"]["steps"]
    ]
    assert then[: len(first)] == first
    assert found[len(first) - 1] == ["some leader"]
    assert found[-1] == ["some commit"]
    assert len(first) == 3  # a timer, a request for a vote, a vote


def test_a_violation_is_found_where_the_reference_finds_it() -> None:
    model = mutant_named("raft.WinsWithHalfTheVotes").mutant_model()
    expected = explore(model, Options(reduce=False)).violation
    assert expected is not None

    for start in ((), (0,)):
        session = Session(model)
        outcome, path = find(session, expected.name, start)
        assert outcome == "violation found"
        assert path is not None
        document = session.trace_data(path)["traces"][0]["document"]
        assert expected.name in document["steps"][-1]["violates"]
        if not start:
            assert len(path) == len(expected.trace)


@pytest.mark.parametrize("start", [(), (0,)])
def test_a_cancelled_search_claims_nothing(start: tuple[int, ...]) -> None:
    outcome, path = find(Session(raft(nodes=2, terms=1)), "election safety", start, lambda: True)

    assert outcome.endswith("but there may be one: the search was cancelled")
    assert path is None


@pytest.mark.thorough
def test_a_trace_names_a_goal_only_if_it_ends_there() -> None:
    session = Session(raft(nodes=2, terms=1))
    _, path = find(session, "some leader", ())
    assert path
    example = session.document(path, "some leader")
    reopened = Session(session.model, example)

    assert (example.goal, example.shortest) == ("some leader", False)
    assert reopened.starting_at([0, 0]).document(path).goal == "some leader"
    assert not session.document(path[:-1], "some leader").goal
    assert not session.document(path, "election safety").goal


def test_a_search_without_a_result_reports_why() -> None:
    session = Session(raft(nodes=2, terms=1))

    for start in ((), (0,)):
        found = find(session, "election safety", start)
        assert found == ("no violation within the bounds from here", None)
    with pytest.raises(GoalError, match="no property 'luck'"):
        find(session, "luck", ())


# --- saved traces ---------------------------------------------------------------------------------


def opened(model: Model, recorded: dict[str, Any]) -> tuple[Session, dict[str, Any]]:
    """Open a trace; check that its path takes its steps, and return what the page shows."""
    session = Session(model, read(recorded))
    assert session.opened
    path, session = session.opened["path"], session.starting_at(session.opened["start"])
    for number, step in enumerate(recorded["steps"]):
        taken = json.loads(json.dumps(session.choices(path[:number])[path[number]]))
        assert all(taken[key] == step[key] for key in ("node", "event", "after", "error"))
        assert taken["begins_gst"] == (recorded["gst"] == number)
    return session, session.trace_data(path)["traces"][0]["document"]


def found_in(model: Model) -> dict[str, Any]:
    trace = check(model, reference=True).trace
    assert trace
    return as_json(trace)


@pytest.mark.thorough
def test_a_trace_with_gst_is_opened() -> None:
    name = "raft.StaysCandidate"

    session, shown = opened(mutant_named(name).mutant_model(), mutant_trace(name))

    assert (shown["verdict"], shown["gst"]) == ("VIOLATED", mutant_trace(name)["gst"])
    assert session.opened
    assert find(session, RAISED, session.opened["path"]) == ("a search must begin before GST", None)


def test_a_lasso_is_opened() -> None:
    models: dict[str, Any] = {}
    exec(FOR_EVER, models)  # noqa: S102 - our own file

    _, shown = opened(models["polite"], found_in(models["polite"]))

    assert shown["cycle"]["first"] == 1


def test_a_trace_of_the_unrefined_model_is_opened_in_that_model() -> None:
    name = "raft.WinsWithHalfTheVotes"
    model = mutant_named(name).mutant_model()
    own = Unrefined(
        model.monitor, model.observe, tuple(model.properties), has_history_after_gst=False
    )
    refined = as_refined(
        model, replace(raft(refinement=True).refinement, original=own, properties=())
    )

    _, shown = opened(refined, mutant_trace(name))

    assert shown["property"]["name"] == mutant_trace(name)["property"]["name"]


def test_a_trace_with_a_discard_is_opened() -> None:
    protocol = Scripted(lambda *_: Step("done", (Send(N2, "ignored"),)), nodes=NODES)
    model = replace(model_of(protocol), network=Network(delivery=Delivery.ONCE, capacity=1))
    trace = Session(model).end([0]).trace
    discard = next(each for each in successors(model, trace.end) if each.outcome.is_discard)
    recorded = behaviour_document(model, Trace(trace.initial, (*trace.steps, discard)))

    _, shown = opened(model, as_json(recorded))

    assert shown["steps"][-1]["action"].startswith("discard")


class StartsAnywhere(Protocol[int, None]):
    """Counts from 0 or from 10, and fails at 12."""

    nodes = node_ids(1)

    def start(self, node: str) -> list[Step[int]]:
        return [Step(0), Step(10)]

    def timers(self, state: int) -> tuple[str]:
        return ("tick",)

    def fire(self, state: int, timer: object) -> Step[int]:
        assert state != 12
        return Step(state + 1)


def test_a_trace_keeps_its_initial_state_and_lifts_only_bounds_that_it_exceeds() -> None:
    wide, narrow = (Bound("wide", lambda n: n <= 12), Bound("narrow", lambda n: n <= 11))
    model = Model(protocol=StartsAnywhere(), properties=(), bounds=(wide,))
    recorded = found_in(model)

    within, shown = opened(model, recorded)
    beyond, _ = opened(replace(model, bounds=(narrow,)), recorded)

    assert within.opened == {"start": [1], "path": [0, 0, 0]}
    assert shown["property"]["name"] == RAISED
    assert (within.notes, within.model.bounds) == ([], (wide,))
    assert beyond.notes == ["The trace exceeds the bounds of the model, so they are lifted."]


# --- the server -----------------------------------------------------------------------------------


@pytest.fixture
def server() -> Iterator[Server]:
    with Server(Session(small()), 0) as found:
        thread = threading.Thread(target=found.serve_forever, args=(0.01,))
        thread.start()
        yield found
        found.shutdown()
        thread.join()


def request(
    server: Server,
    name: str,
    content: Any = None,
    *,
    method: str = "POST",
    body: bytes | None = None,
    headers: dict[str, str] | None = None,
) -> tuple[int, http.client.HTTPMessage, bytes]:
    """Send a request as a browser does; parameters override its parts."""
    connection = http.client.HTTPConnection("127.0.0.1", server.server_port)
    sent = json.dumps(content).encode() if body is None else body
    default = {"Host": f"127.0.0.1:{server.server_port}", "Content-Type": "application/json"}
    connection.request(method, name, sent, default | (headers or {}))
    answer = connection.getresponse()
    found = answer.status, answer.headers, answer.read()
    connection.close()
    return found


def test_the_server_listens_on_the_loopback_interface_only(server: Server) -> None:
    assert server.socket.getsockname()[0] == "127.0.0.1"
    assert len(server.token) >= 32
    with Server(server.session, 0) as other:
        assert other.token != server.token


def test_the_page_is_served_at_the_secret_address(server: Server) -> None:
    status, headers, page = request(server, f"/{server.token}/", method="GET", body=b"")

    assert status == 200
    assert b"<title>paxiom</title>" in page
    assert "frame-ancestors 'none'" in str(headers["Content-Security-Policy"])
    assert headers["Cache-Control"] == "no-store"
    assert not [name for name in headers if name.lower().startswith("access-control")]


@pytest.mark.parametrize(
    "name",
    ["/", "/trace", "//trace", "/{token}", "/{token}x/trace", "/{token}/../trace", "/{token}/none"],
)
@pytest.mark.parametrize("method", ["GET", "POST"])
def test_other_addresses_are_not_found(server: Server, name: str, method: str) -> None:
    status, _, content = request(
        server, name.format(token=server.token), {"path": []}, method=method
    )

    assert (status, content) == (404, b"Not Found")


@pytest.mark.parametrize(
    "headers",
    [
        {"Host": "evil.example:80"},
        {"Host": "127.0.0.1"},
        {"Origin": "http://evil.example"},
        {"Origin": "null"},
    ],
    ids=str,
)
def test_requests_from_other_pages_are_rejected(server: Server, headers: dict[str, str]) -> None:
    """DNS rebinding gives another Host, a request from another page another Origin."""
    for method in ("GET", "POST"):
        name = f"/{server.token}/" + ("trace" if method == "POST" else "")
        status, _, content = request(server, name, {"path": []}, method=method, headers=headers)
        assert (status, content) == (403, b"Forbidden")


@pytest.mark.parametrize("method", ["PUT", "DELETE", "OPTIONS", "HEAD", "PATCH", "TRACE"])
def test_other_methods_are_rejected(server: Server, method: str) -> None:
    assert request(server, f"/{server.token}/trace", {"path": []}, method=method)[0] == 501


@pytest.mark.parametrize(
    ("content", "reason"),
    [
        (None, "the request body must be a JSON object"),
        ({}, "the path must be a list of integers"),
        ({"path": [True]}, "the path must be a list of integers"),
        ({"path": [0, 999]}, "step 2 of this path is not enabled in raft"),
    ],
)
def test_a_malformed_request_is_rejected(server: Server, content: object, reason: str) -> None:
    status, _, answer = request(server, f"/{server.token}/trace", content)

    assert (status, json.loads(answer)) == (400, {"error": reason})


def test_a_request_that_is_too_long_or_not_json_is_rejected(server: Server) -> None:
    name = f"/{server.token}/trace"

    assert b"at most 200,000 bytes" in request(server, name, body=b" " * 200_001)[2]
    assert b"JSON object" in request(server, name, body=b"[" * 100_000)[2]
    form = {"Content-Type": "application/x-www-form-urlencoded"}
    assert b"application/json" in request(server, name, {"path": []}, headers=form)[2]


@pytest.mark.parametrize("length", ["9" * 5000, "0" * 5000 + "2"], ids=["large", "padded"])
def test_a_length_of_thousands_of_digits_is_rejected(server: Server, length: str) -> None:
    headers = {"Content-Length": length}
    status, _, answer = request(server, f"/{server.token}/trace", body=b"", headers=headers)

    assert status == 400
    assert b"at most 200,000 bytes" in answer


def test_the_server_looks_up_no_name(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(socket, "gethostbyaddr", Mock(side_effect=AssertionError("a lookup")))

    with Server(Session(small()), 0) as server:
        assert server.address.startswith(f"http://127.0.0.1:{server.socket.getsockname()[1]}/")


def test_traces_choices_and_searches_are_served(server: Server) -> None:
    def answer(name: str, asked: dict[str, Any]) -> Any:
        status, _, content = request(server, f"/{server.token}/{name}", asked)
        assert status == 200
        return json.loads(content)

    assert answer("trace", {"path": [0]}) == json.loads(json.dumps(server.session.trace_data([0])))
    assert answer("choices", {"path": [0]}) == server.session.choices([0])
    found = answer("find", {"goal": "some leader", "path": []})
    assert found["outcome"] == "example found"
    assert len(found["path"]) == 3
    unknown = request(server, f"/{server.token}/find", {"goal": "luck", "path": []})
    assert (unknown[0], b"no property" in unknown[2]) == (400, True)


def test_a_handler_that_raises_is_shown_and_ends_the_trace() -> None:
    session = Session(raises())
    (tick,) = [each["index"] for each in session.choices([]) if not each["error"]]

    (bang,) = [each for each in session.choices([tick]) if each["error"]]

    assert bang["error"] == "ValueError: <b>bang</b>"
    assert bang["violates"] == [RAISED]
    assert session.choices([tick, bang["index"]]) == []
    with pytest.raises(PathError, match="step 3"):
        session.end([tick, bang["index"], 0])
    for start in ((), (tick,)):
        assert find(session, RAISED, start) == ("violation found", [*start, bang["index"]])


# --- the command ----------------------------------------------------------------------------------


@pytest.mark.thorough
def test_the_command_prints_an_address_and_ends_by_ctrl_c(tmp_path: Path) -> None:
    with subprocess.Popen(  # noqa: S603 - our own command
        [*COMMAND, "explore", "paxos", "--nodes", "2"],
        cwd=tmp_path,
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
        text=True,
    ) as command:
        assert command.stdout is not None
        assert command.stderr is not None
        address = command.stdout.readline()
        command.send_signal(signal.SIGINT)
        assert command.wait() == 130
        assert command.stderr.read() == "press Ctrl-C to stop\ninterrupted\n"
    assert address.startswith("http://127.0.0.1:")


def test_the_command_rejects_a_faulty_model_or_port(paxiom: Run, server: Server) -> None:
    assert "no model given" in refused(paxiom("explore"))
    assert "no built-in model 'luck'" in refused(paxiom("explore", "luck"))
    port = str(server.server_port)
    told = refused(paxiom("explore", "paxos", "--port", port))
    assert f"cannot listen on 127.0.0.1, port {port}" in told


@pytest.mark.thorough
def test_the_command_rejects_a_trace_that_does_not_fit_or_names_a_file(paxiom: Run) -> None:
    document = mutant_trace("paxos.VotesDespitePromise")
    for target, args, reason in (
        ("paxos", (), "On the current model"),
        ("evil.py", (), "never runs a file"),
        ("evil.py", ("paxos",), "is not enabled in paxos"),
    ):
        document["origin"] = {"target": target, "options": {}}
        Path("bug.json").write_text(json.dumps(document))
        assert reason in refused(paxiom("explore", "--trace", "bug.json", *args))
