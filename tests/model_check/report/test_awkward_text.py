"""A user's names and text stay text in every format, as its real reader sees it."""

import ast
import json
import re
import shlex
from html.parser import HTMLParser
from itertools import product
from keyword import iskeyword
from pathlib import Path
from random import Random
from typing import Any
from xml.etree import ElementTree as ET

import itf_py
import networkx as nx
import pytest
from markdown_it import MarkdownIt

from paxiom.model_check.base.json_values import plain, plain_lines, short
from support.helpers.command import Run, write
from support.helpers.sample_sizes import seeds_by_tier
from support.helpers.tools import mermaid_kinds, tool

MARKUP = "::error::x", "##[error]x", "%0A", "a&lt;b", "</script><script>", "]]>", "```", "[red]"
QUOTES = "it's", '"""', "\\", "\\N", "{0}", "$(x)", "a;b", "a,b", "two  words", " x "
INVISIBLE = "\x1b[2J", "\0", "a\n::error::b", "\r", "\t", "\u202e", "\u2028", "\udce9", "\ud800"
NAMES = "class", "None", "end", "_seen", "$set", "#meta", "-x y", "--json", "1", "é😀", "tag"
OUR_NAMES = "history", "violates", "depth", "nodes", "action", "label", "node n1"
PIECES = *MARKUP, *QUOTES, *INVISIBLE, *NAMES, *OUR_NAMES
MIXTURES = ["".join(Random(seed).sample(PIECES, 3)) for seed in range(20)]  # noqa: S311 - no secret
TEXTS = "".join(PIECES).replace("\0", ""), "history", *PIECES, "long " * 4_000, *MIXTURES

MODELS = """
from dataclasses import dataclass, make_dataclass, replace
from enum import Enum
from frozendict import frozendict
from paxiom import Model, Protocol, Send, Step, Subject, TransitionSystem, action, always

Colour = Enum("Colour", {TEXT: 1, "other": 2})
State = make_dataclass("State", ["count", FIELD, "colour", "values"], frozen=True)

def state_at(count, value):
    return State(count, value, Colour(1), frozendict({TEXT: count, "other": 0}))

@dataclass(frozen=True)
class Nodes(Protocol):
    value: str
    nodes: tuple = (TEXT, "n1")

    def start(self, node):
        return Step(state_at(0, ""))

    def timers(self, state):
        return () if state.count else (TEXT,)

    def fire(self, state, timer):
        return Step(state_at(1, self.value), (Send(TEXT, self.value),))

    def receive(self, state, source, message):
        return Step(state_at(2, message))

@dataclass(frozen=True)
class Shared(TransitionSystem):
    value: str

    def initial(self):
        yield state_at(0, "")

    @action(process=lambda self: (TEXT, "other"))
    def move(self, state, process):
        if state.count < 2 and (process == TEXT) == (state.count == 0):
            yield state_at(state.count + 1, self.value)

def low(state):
    return state.count < 2

low.__doc__ = TEXT

def nodes(*, value: str = ""):
    prop = replace(always(Subject.NODE)(low), name=TEXT)
    return Model(name=TEXT, protocol=Nodes(value), properties=(prop,))

def shared(*, value: str = ""):
    prop = replace(always(low), name=TEXT)
    return Model(name=TEXT, protocol=Shared(value), properties=(prop,))
"""


def file_name(text: str) -> str:
    """As much of a text as the name of a file can hold."""
    return re.sub("[/\0\ud800]", "", text)[:60]


@seeds_by_tier(thorough=2, slow=len(TEXTS) - 2)
def test_awkward_text_stays_text_in_every_format(
    paxiom: Run, monkeypatch: pytest.MonkeyPatch, tmp_path: Path, seeds: range
) -> None:
    monkeypatch.setenv("GITHUB_STEP_SUMMARY", "summary.md")
    monkeypatch.setenv("GITHUB_ACTIONS", "true")
    monkeypatch.delenv("GITHUB_WORKSPACE", raising=False)
    diagrams = []
    for seed, kind in product(seeds, ("nodes", "shared")):
        (directory := tmp_path / f"{kind}{seed}").mkdir()
        monkeypatch.chdir(directory)
        read_every_format(paxiom, TEXTS[seed], kind)
        diagrams.append(output(paxiom, "show", "t.json", "--format=mermaid").encode())

    assert mermaid_kinds(*diagrams) == ["sequence"] * len(diagrams)  # Node is slow to start


def read_every_format(paxiom: Run, text: str, kind: str) -> None:
    field = text if text.isidentifier() and not iskeyword(text) else "slot"
    file = write(f"./{file_name(text)}_.py", f"TEXT = {text!a}\nFIELD = {field!a}\n{MODELS}")
    model = f"{file}:{kind}", f"--value={text}"
    outputs = "--trace=t.json", "--html=t.html", "--junit=t.xml", "--github"

    checked = paxiom("check", *model, *outputs, "--verbose")

    assert checked.code == 1, checked.err
    read_terminal(checked.out)
    read_annotations(checked.err, text)
    read_summary(text)
    read_junit(text)
    read_page(text)
    read_report(paxiom, model, text)
    read_baseline(paxiom, model, text)
    read_test(paxiom)
    assert paxiom("replay", "t.json", *model).code == 1
    read_graph(paxiom, model, text)
    # The state of a program in another language may have any text as the name of a field.
    write("t.json", Path("t.json").read_text().replace('"slot"', json.dumps(text)))
    read_terminal(output(paxiom, "show", "t.json", "--detail=all"))
    read_itf(paxiom, text)


def output(paxiom: Run, *words: str) -> str:
    ran = paxiom(*words)
    assert ran.code == 0, ran.err
    return ran.out


def read_terminal(printed: str) -> None:
    for line in printed.split("\n"):
        assert line.replace("\N{ZERO WIDTH SPACE}", "").isprintable()
        assert not line.lstrip().startswith("::")
        assert "##[" not in line


def read_annotations(printed: str, text: str) -> None:
    """Parse the commands as actions/runner does."""
    commands = [line for line in printed.splitlines() if line.startswith("::")]
    read_terminal("\n".join(line for line in printed.splitlines() if line not in commands))
    (error,) = (line for line in commands if not line.startswith("::warning "))
    _, head, _ = error.split("::", 2)
    properties = dict(pair.split("=", 1) for pair in head.removeprefix("error ").split(","))
    title = re.sub("%(0A|3A|2C|25)", lambda code: chr(int(code[1], 16)), properties["title"])
    assert properties.keys() <= {"file", "line", "title"}
    assert plain_lines(text) in title or plain(text) in title


def read_summary(text: str) -> None:
    tokens = MarkdownIt().parse(Path("summary.md").read_text(encoding="utf-8"))
    heading = ["heading_open", "inline", "heading_close"]
    whole = [*heading, "fence", "html_block", "fence", "html_block"]
    kinds = [token.type for token in tokens]
    assert kinds == whole or (kinds == heading and len(text) > 10_000)  # the size is limited
    assert [child.type for child in tokens[1].children or ()] == ["text"]
    assert not text.isalpha() or text in tokens[3].content


def read_junit(text: str) -> None:
    (case,) = ET.parse("t.xml").findall("*/testcase[failure]")  # noqa: S314 - our own file
    assert case.get("name") == plain_lines(text)


def read_page(text: str) -> None:
    parts: list[str] = []

    class Page(HTMLParser):
        def handle_data(self, data: str) -> None:
            parts.append(data)

    Page().feed(Path("t.html").read_text(encoding="utf-8"))
    (data,) = (json.loads(part) for part in parts if part.startswith('{"traces"'))
    assert data["traces"][0]["document"] == json.loads(Path("t.json").read_bytes())
    assert data["traces"][0]["title"] == text


def read_report(paxiom: Run, model: tuple[str, str], text: str) -> None:
    printed = paxiom("check", *model, "--json").out
    read_terminal(printed)
    assert json.loads(printed)["trace"]["property"]["name"] == text
    assert output(paxiom, "show", write("r.json", printed)) == output(paxiom, "show", "t.json")


def read_baseline(paxiom: Run, model: tuple[str, str], text: str) -> None:
    words = "check", *model, f"--without={text}", "--accept=no property", "--baseline=b.json"
    output(paxiom, *words, "--update-baseline")
    output(paxiom, *words)
    (name,) = json.loads(Path("b.json").read_bytes())["models"]
    assert shlex.split(name)[0].endswith(model[0].removeprefix("./"))


def read_test(paxiom: Run) -> None:
    """The exported test fails, because its steps still lead to the violation."""
    source = output(paxiom, "show", "t.json", "--format=test")
    _, _, function = ast.parse(source).body
    assert isinstance(function, ast.FunctionDef)
    names: dict[str, Any] = {"__file__": str(Path("test_it.py").absolute())}
    exec(source, names)  # noqa: S102 - the exported test
    with pytest.raises(AssertionError, match="VIOLATED"):
        names[function.name]()


def read_graph(paxiom: Run, model: tuple[str, str], text: str) -> None:
    graphml = output(paxiom, "graph", *model, "--format=graphml")
    graph = nx.parse_graphml(graphml, force_multigraph=True)
    ids = [key for _, _, key in graph.edges]
    assert len(set(ids)) == len(ids) > 1
    assert graph.name == plain(text)
    assert graph.nodes["0"]["depth"] == 0
    states = [value for value in graph.nodes["0"].values() if str(value).startswith("State(")]
    assert len(states) == (2 if model[0].endswith("nodes") else 1)
    assert plain(text) in [name for _, name in graph.nodes(data="violates")]
    dot = output(paxiom, "graph", *model, "--format=dot").encode()
    picture = ET.fromstring(tool("dot", "-Tsvg", stdin=dot))  # noqa: S314 - from Graphviz
    drawn = [line.text or "" for line in picture.iterfind(".//{*}text")]
    drawn = [line.replace("\N{NO-BREAK SPACE}", " ") for line in drawn]
    assert f"VIOLATES {plain(text)}" in "".join(drawn)  # a very long line is broken
    assert short(text) in "".join(drawn)


def read_itf(paxiom: Run, text: str) -> None:
    trace = itf_py.trace_from_json(json.loads(output(paxiom, "show", "t.json", "--format=itf")))
    last = trace.states[-1].values
    states = [local.state for local in last["nodes"].values()]
    assert any(plain(text) in state for state in states) or text.startswith("$")
