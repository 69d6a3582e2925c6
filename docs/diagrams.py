"""Draw the diagrams in docs/images, and take the screenshot of the trace viewer.

The layers are read from pyproject.toml, and the bit fields from the kernel.
"""

import re
import shutil
import subprocess
import sys
import tomllib
from html import escape
from pathlib import Path
from tempfile import TemporaryDirectory

from playwright.sync_api import sync_playwright

from paxiom.model_check.explore.engine.kernel.encoding import ACTION_BITS, FLAG_BITS, INDEX_BITS

DOCS = Path(__file__).resolve().parent
INK, BLUE, GREEN, AMBER, GREY = "#1f2430", "#dce9fb", "#ddf2e1", "#fcecc9", "#eef0f3"
Point = tuple[float, float]


def text(x: float, y: float, content: str, anchor: str = "middle") -> str:
    """Return lines of text, vertically centred on ``y``."""
    lines = content.split("\n")
    top = y + 5 - 9 * (len(lines) - 1)
    return "".join(
        f'<text x="{x:g}" y="{top + 18 * i:g}" text-anchor="{anchor}">{escape(line)}</text>'
        for i, line in enumerate(lines)
    )


def box(corner: Point, size: Point, label: str, fill: str = BLUE, radius: int = 4) -> str:
    """Return a labelled rectangle."""
    (x, y), (width, height) = corner, size
    return (
        f'<rect x="{x:g}" y="{y:g}" width="{width:g}" height="{height:g}" rx="{radius}" '
        f'fill="{fill}" stroke="{INK}"/>{text(x + width / 2, y + height / 2, label)}'
    )


def arrow(start: Point, end: Point) -> str:
    """Return a straight arrow."""
    path = f"M{start[0]} {start[1]}L{end[0]} {end[1]}"
    return f'<path d="{path}" stroke="{INK}" stroke-width="1.4" marker-end="url(#tip)"/>'


def save(name: str, height: int, shapes: list[str]) -> None:
    """Write an SVG file. Its background is white, so that it is legible in a dark theme."""
    head = (
        (
            f'<svg xmlns="http://www.w3.org/2000/svg" width="720" viewBox="0 0 720 {height}" '
            f'font-family="sans-serif" font-size="13" fill="{INK}">'
        ),
        (
            '<marker id="tip" refX="7" refY="3.5" markerWidth="7" markerHeight="7" orient="auto">'
            '<path d="M0 0L7 3.5L0 7z"/></marker>'
        ),
        '<rect width="100%" height="100%" rx="6" fill="white"/>',
    )
    (DOCS / "images" / f"{name}.svg").write_text("\n".join([*head, *shapes, "</svg>\n"]))


def chain() -> None:
    """Draw the links from a running cluster to a safety property."""
    things = ("running\ncluster", "Python\nhandlers", "first-order\nspec", "safety\nproperties")
    links = {
        "executes": "the same objects,\nin an asyncio driver",
        "refine": "model-checked,\nwithin bounds",
        "implies": "proved by Z3, for\nany number of nodes",
    }
    shapes = [box((15 + 195 * i, 20), (105, 56), thing) for i, thing in enumerate(things)]
    for i, (verb, evidence) in enumerate(links.items()):
        x = 120 + 195 * i
        shapes += [
            arrow((x, 52), (x + 89, 52)),
            text(x + 45, 38, verb),
            text(x + 45, 106, evidence),
        ]
    save("chain", 140, shapes)


def layers() -> None:
    """Draw the import contract."""
    project = tomllib.loads((DOCS.parent / "pyproject.toml").read_text())
    (contract,) = (c for c in project["tool"]["importlinter"]["contracts"] if c["id"] == "layers")
    height = 30 * len(contract["layers"]) + 26
    shapes = [arrow((75, 15), (75, height - 15)), text(40, height / 2, "imports")]
    for row, layer in enumerate(contract["layers"]):
        names = layer.split(" | ")
        width = 616 / len(names)
        for i, name in enumerate(names):
            fill = BLUE if name.startswith("model_check") else AMBER if name == "proofs" else GREEN
            shapes.append(box((95 + width * i, 15 + 30 * row), (width - 6, 25), name, fill))
    save("layers", height, shapes)


def word(y: int, name: str, fields: list[tuple[str, int]]) -> list[str]:
    """Return a word's bit fields, most significant first."""
    shapes, x, bit_width = [text(100, y + 20, name, "end")], 110.0, 595 / sum(n for _, n in fields)
    for i, (label, bits) in enumerate(fields):
        fill = GREY if label == "unused" else (BLUE, GREEN, AMBER)[i % 3]
        shapes.append(box((x, y), (bits * bit_width, 42), f"{label}\n{bits} bits", fill, 0))
        x += bits * bit_width
    return shapes


def encoding() -> None:
    """Draw a packed state, and the words of a transition."""
    slots = [("budgets", 7), ("history", 8), ("node 3", 13), ("node 2", 13), ("node 1", 13)]
    count = 32 - FLAG_BITS - ACTION_BITS
    shapes = [
        text(15, 20, "A state: one component number per slot (the widths are an example)", "start"),
        *word(36, "64-bit word", [("unused", 10), *slots]),
        text(15, 110, "A transition: 2 + n words of 32 bits", "start"),
        *word(126, "target", [("the node's next component", 32)]),
        *word(176, "info", [("n", count), ("flags", FLAG_BITS), ("action", ACTION_BITS)]),
        *word(226, "n operations", [("slot", 32 - INDEX_BITS), ("operation", INDEX_BITS)]),
    ]
    save("encoding", 284, shapes)


def write_path() -> None:
    """Draw a write to a Raft cluster as a sequence diagram."""
    client, leader, follower = 80, 340, 620
    shapes = []
    for x, name in ((client, "client"), (leader, "leader"), (follower, "follower")):
        shapes += [f'<path d="M{x} 40V305" stroke="#999"/>', box((x - 50, 12), (100, 28), name)]
    for y, source, to, label in (
        (72, client, leader, "Put('x', '1')"),
        (100, leader, follower, "AppendEntries"),
        (188, follower, leader, "AppendEntriesResponse"),
        (280, leader, client, "response"),
    ):
        shapes += [arrow((source, y), (to, y)), text((source + to) / 2, y - 12, label)]
    persist = "Persist: append to the\nwrite-ahead log, fsync"
    shapes += [
        box((leader - 85, 112), (170, 44), persist, AMBER),
        box((follower - 85, 112), (170, 44), persist, AMBER),
        box(
            (leader - 115, 204),
            (230, 44),
            "a majority has the entry:\ncommit it, and Apply it",
            GREEN,
        ),
    ]
    save("write-path", 315, shapes)


def lasso() -> None:
    """Draw a prefix and a cycle."""
    states = [(100, 100), (220, 100), (340, 100), (460, 35), (580, 100), (460, 165)]
    shapes = [text(100, 62, "initial state"), text(220, 145, "prefix")]
    shapes.append(text(460, 100, "cycle:\nrepeats forever"))
    for i, (x, y) in enumerate(states):
        to_x, to_y = states[i + 1 if i + 1 < len(states) else 2]
        scale = 20 / abs(complex(to_x - x, to_y - y))
        dx, dy = round((to_x - x) * scale), round((to_y - y) * scale)
        shapes.append(arrow((x + dx, y + dy), (to_x - dx, to_y - dy)))
        shapes.append(box((x - 19, y - 19), (38, 38), f"s{i}", (BLUE, BLUE, *[AMBER] * 4)[i], 19))
    save("lasso", 200, shapes)


def viewer() -> None:
    """Take a screenshot of the tutorial's counterexample."""
    page = (DOCS / "tutorial" / "first-model.md").read_text()
    with TemporaryDirectory() as directory, sync_playwright() as playwright:
        blocks = re.findall(r"```python\n(.*?)```", page, re.DOTALL)
        Path(directory, "election.py").write_text("".join(blocks))
        command = [Path(sys.executable).with_name("paxiom"), "check", "election.py"]
        options = ["--crashes", "1", "--html", "bug.html"]
        subprocess.run([*command, *options], cwd=directory, check=False, capture_output=True)  # noqa: S603 - our own command
        browser = playwright.chromium.launch(executable_path=shutil.which("chromium"))
        tab = browser.new_page(viewport={"width": 1440, "height": 720}, device_scale_factor=1.5)
        tab.goto(Path(directory, "bug.html").as_uri())
        tab.keyboard.press("End")
        tab.keyboard.press("ArrowLeft")  # the second vote
        tab.screenshot(path=DOCS / "images" / "viewer.png")


if __name__ == "__main__":
    for draw in (chain, layers, encoding, write_path, lasso, viewer):
        draw()
