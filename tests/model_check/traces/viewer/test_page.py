"""The page as a file: it is self-contained, and trace contents are never executed."""

import base64
import hashlib
import json
from html.parser import HTMLParser
from pathlib import Path

import pytest

from paxiom.model_check.traces.files import dumps
from paxiom.model_check.traces.viewer.page import TitledTrace, page, page_data, page_of
from support.helpers.command import Run, refused
from support.helpers.recorded_counterexamples import mutant_trace
from support.helpers.trace_json import read


class Parts(HTMLParser):
    """The parsed elements of a page."""

    def __init__(self, text: str) -> None:
        super().__init__()
        self.found: list[tuple[str, dict[str, str | None]]] = []
        self.texts: dict[int, str] = {}
        self.feed(text)

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        self.found.append((tag, dict(attrs)))

    def handle_endtag(self, tag: str) -> None:
        self.found.append((f"/{tag}", {}))

    def handle_data(self, data: str) -> None:
        at = len(self.found) - 1
        self.texts[at] = self.texts.get(at, "") + data

    def text(self, tag: str, **wanted: str) -> str:
        """Return the content of the only element with this tag and these attributes."""
        (at,) = [
            at
            for at, (name, attributes) in enumerate(self.found)
            if name == tag and wanted.items() <= attributes.items()
        ]
        return self.texts[at]


def test_a_page_needs_no_other_file_and_is_small() -> None:
    text = page_of(read(mutant_trace("paxos.VotesDespitePromise")))
    parts = Parts(text)

    addresses = [
        value
        for _, attributes in parts.found
        for name, value in attributes.items()
        if name in {"src", "href", "action", "srcset", "data"}
    ]
    assert [each for each in addresses if not str(each).startswith("#")] == ["data:,"]
    assert "@import" not in text
    assert len(text) - len(parts.text("script", id="data")) < 200_000


def test_the_policy_of_a_page_allows_its_own_scripts_and_styles_alone() -> None:
    parts = Parts(page_of(read(mutant_trace("paxos.VotesDespitePromise"))))
    (policy,) = [each["content"] for tag, each in parts.found if "http-equiv" in each]

    def of(text: str) -> str:
        return f"'sha256-{base64.b64encode(hashlib.sha256(text.encode()).digest()).decode()}'"

    assert policy is not None
    assert policy.split("; ") == [
        "default-src 'none'",
        f"script-src {of(parts.text('script', type='module'))}",
        f"style-src {of(parts.text('style'))}",
        "img-src data:",
        "base-uri 'none'",
        "form-action 'none'",
    ]


def test_embedded_data_is_read_back_unchanged() -> None:
    document = mutant_trace("raft.CommitsOldTerms")
    document["origin"]["options"]["mutant"] = "</script><!--<script>\u2028\u2029 & {{js}} \\1 \x00"
    data = page_data([TitledTrace(title="{{css}}", document=read(document))])
    parts = Parts(page(data))

    found = json.loads(parts.text("script", id="data"))

    assert found == json.loads(json.dumps(data))
    assert [tag for tag, _ in parts.found].count("script") == 2


def test_a_trace_becomes_a_page(paxiom: Run, tmp_path: Path) -> None:
    (tmp_path / "run.json").write_text(dumps(mutant_trace("paxos.VotesDespitePromise")))

    ran = paxiom("show", "run.json", "-o", "run.html")

    assert (ran.code, ran.out, ran.err) == (0, "", "")
    (trace,) = json.loads(Parts((tmp_path / "run.html").read_text()).text("script", id="data"))[
        "traces"
    ]
    assert trace["document"] == mutant_trace("paxos.VotesDespitePromise")
    assert trace["title"] == "paxos"


def test_two_traces_are_shown_side_by_side(paxiom: Run, tmp_path: Path) -> None:
    (tmp_path / "other.json").write_text(dumps(mutant_trace("paxos.IgnoresReportedVotes")))

    words = ("show", "-", "--diff", "other.json", "--format", "html")
    ran = paxiom(*words, stdin=dumps(mutant_trace("paxos.VotesDespitePromise")).encode())

    assert (ran.code, ran.err) == (0, "")
    traces = json.loads(Parts(ran.out).text("script", id="data"))["traces"]
    assert [each["title"] for each in traces] == ["paxos", "other.json"]


def test_a_page_that_cannot_be_made_is_rejected(paxiom: Run, tmp_path: Path) -> None:
    (tmp_path / "run.json").write_text(dumps(mutant_trace("paxos.VotesDespitePromise")))

    strange = mutant_trace("paxos.VotesDespitePromise")
    strange["history"] = float("nan")
    (tmp_path / "nan.json").write_text(dumps(strange))

    assert "NaN is not a JSON number" in refused(paxiom("show", "nan.json", "--format=html"))
    assert "cannot read none.json" in refused(paxiom("show", "none.json"))
    assert "cannot write to no/where.html" in refused(
        paxiom("show", "run.json", "-o", "no/where.html")
    )


@pytest.mark.parametrize("command", ["check", "simulate"])
def test_a_search_writes_its_counterexample_as_a_page(
    paxiom: Run, tmp_path: Path, command: str
) -> None:
    ran = paxiom(command, "raft", "--mutant", "WinsWithHalfTheVotes", "-q", "--html", "it.html")

    assert ran.code == 1
    (trace,) = json.loads(Parts((tmp_path / "it.html").read_text()).text("script", id="data"))[
        "traces"
    ]
    assert trace["document"]["property"]["name"] == "election safety"
    assert trace["document"]["origin"]["options"] == {"mutant": "WinsWithHalfTheVotes"}


@pytest.mark.thorough
def test_no_page_is_written_if_all_properties_hold(paxiom: Run, tmp_path: Path) -> None:
    ran = paxiom(
        "check", "raft", "--nodes", "2", "--terms", "1", "--reference", "-q", "--html", "it.html"
    )

    assert ran.code == 0
    assert "no counterexample: it.html was not written" in ran.err
    assert not (tmp_path / "it.html").exists()
    assert "cannot write to no/it.html" in refused(paxiom("check", "raft", "--html", "no/it.html"))
