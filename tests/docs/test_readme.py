"""README.md and docs/: what they show is what comes, and what they name is there."""

import re
import shutil
from pathlib import Path

import pytest

from support.checkout import SOURCE
from support.command import Run
from support.shown import require_shown

PAGES = (SOURCE / "README.md", *sorted((SOURCE / "docs").rglob("*.md")))
LINES = r" {4}(?!\$).*\n"  # of what comes
SHOWN = re.compile(rf"^ {{4}}\$ \.venv/bin/paxiom (.*)\n((?:{LINES}|\n(?={LINES}))*)", re.MULTILINE)
PYTHON = re.compile(r"^```python\n(.*?)^```$", re.MULTILINE | re.DOTALL)
COUNTED = re.compile(r"^\| .* \| ([\d,]+) \| `(examples/.*)` \|$", re.MULTILINE)
CHECKED = re.compile(r"^\| .* \| `paxiom (check .*)` \|$", re.MULTILINE)
LINK = re.compile(r"\]\((?!https?:)([^)#]+)[^)]*\)")


EXAMPLES = [
    pytest.param(words, told, id=words)
    for page in PAGES
    for words, told in SHOWN.findall(page.read_text())
]


def python(page: str) -> list[str]:
    return PYTHON.findall((SOURCE / page).read_text())


@pytest.fixture
def beside_the_examples(tmp_path: Path) -> None:
    """Set the directory up as a reader who has come so far."""
    shutil.copytree(SOURCE / "examples", tmp_path / "examples")
    (tmp_path / "broken.py").write_text(python("README.md")[0])
    (tmp_path / "hasty.py").write_text(python("docs/how-to/byzantine.md")[1])
    shutil.copy(SOURCE / "examples" / "two_phase_commit.py", tmp_path / "my_protocol.py")


@pytest.mark.thorough(after=1)
@pytest.mark.usefixtures("beside_the_examples")
@pytest.mark.parametrize(("words", "told"), EXAMPLES)
def test_what_is_shown_is_what_comes(paxiom: Run, words: str, told: str) -> None:
    require_shown(told, paxiom(*words.split()).out)


@pytest.mark.thorough
@pytest.mark.usefixtures("beside_the_examples")
@pytest.mark.parametrize(
    ("states", "words"),
    [
        pytest.param(states, words, id=words)
        for states, words in COUNTED.findall((SOURCE / "README.md").read_text())
    ],
)
def test_the_states_of_tlc_are_counted(paxiom: Run, states: str, words: str) -> None:
    """Sources: the manifest.json of each specification, and the comments of TwoPhase.tla."""
    ran = paxiom("check", *words.split())

    assert ran.code == 0
    assert f" {states}, " in ran.out


@pytest.mark.slow
@pytest.mark.parametrize(
    "words", CHECKED.findall((SOURCE / "docs/how-to/byzantine.md").read_text())
)
def test_byzantine_protocols_hold(paxiom: Run, words: str) -> None:
    assert paxiom(*words.split()).code == 0


@pytest.mark.parametrize(
    ("page", "example"),
    [("how-to/byzantine", "reliable_broadcast"), ("tutorial/liveness", "corridor")],
)
def test_what_is_quoted_of_an_example_is_there(page: str, example: str) -> None:
    assert python(f"docs/{page}.md")[0] in (SOURCE / "examples" / f"{example}.py").read_text()


def test_there_are_examples() -> None:
    assert [len(SHOWN.findall(page.read_text())) for page in PAGES[:1]] == [6]
    assert sum(page.read_text().count("$ .venv") for page in PAGES) == len(EXAMPLES)


@pytest.mark.thorough(after=1)
@pytest.mark.usefixtures("beside_the_examples")
@pytest.mark.parametrize("block", python("docs/reference/protocols.md"))
def test_python_that_is_shown_runs(
    paxiom: Run, block: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    assert paxiom("--version").code == 0  # goes to the directory of the reader
    monkeypatch.syspath_prepend(Path.cwd())
    exec(compile(block, "a page", "exec"), {"__name__": "a_page"})  # noqa: S102 - our own pages


@pytest.mark.parametrize(
    "page", sorted([*SOURCE.glob("*.md"), *SOURCE.glob("docs/*/*.md")]), ids=lambda page: page.name
)
def test_what_is_linked_is_there(page: Path) -> None:
    links = LINK.findall(page.read_text())

    assert [link for link in links if not (page.parent / link).exists()] == []
