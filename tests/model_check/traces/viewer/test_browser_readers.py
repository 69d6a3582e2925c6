"""The page in Chromium is accessible: keyboard, contrast, narrow screens."""

import pytest

from support.helpers.browser import Reader, Scheme, now, press
from support.helpers.recorded_counterexamples import mutant_trace

pytestmark = pytest.mark.thorough


def test_every_control_is_reached_by_tab_and_shows_its_focus(reader: Reader) -> None:
    tab = reader.show(mutant_trace("raft.CommitsOldTerms"))
    tab.evaluate("document.activeElement.blur()")

    reached = []
    for _ in range(80):
        press(tab, "Tab")
        found = tab.evaluate(
            """() => {
                const at = document.activeElement;
                const style = getComputedStyle(at);
                const named = at.getAttribute("aria-label") || at.textContent.trim()
                    || at.closest("label")?.textContent;
                return at === document.body ? null
                    : [at.id || at.className || at.tagName, style.outlineStyle, !!named];
            }"""
        )
        if found is None:
            break
        reached.append(found)

    names = [name for name, _, _ in reached]
    assert {"previous", "next", "matters", "ask-help", "steps-1"} <= set(names)
    assert [each for each in reached if each[1] != "solid"] == []
    assert [each for each in reached if not each[2]] == []


CONTRASTS = """() => {
    const ratio = (one, two) => {
        const light = (c) => c.slice(0, 3).map((v) => v / 255)
            .map((v) => (v <= 0.04045 ? v / 12.92 : ((v + 0.055) / 1.055) ** 2.4))
            .reduce((sum, v, at) => sum + v * [0.2126, 0.7152, 0.0722][at], 0);
        const [a, b] = [light(one), light(two)].sort((x, y) => y - x);
        return (a + 0.05) / (b + 0.05);
    };
    const canvas = document.createElement("canvas").getContext("2d", { willReadFrequently: true });
    const rgba = (text) => {
        canvas.clearRect(0, 0, 1, 1);
        canvas.fillStyle = text;
        canvas.fillRect(0, 0, 1, 1);
        return [...canvas.getImageData(0, 0, 1, 1).data];
    };
    const paper = (element) => {
        for (let at = element; at; at = at.parentElement) {
            const found = rgba(getComputedStyle(at).backgroundColor);
            if (found[3] === 255) return found;
        }
        return [255, 255, 255, 255];
    };
    const found = [];
    const walker = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT);
    while (walker.nextNode()) {
        const element = walker.currentNode.parentElement;
        if (!walker.currentNode.data.trim() || !element.checkVisibility()) continue;
        if (element.closest("script, svg, option")) continue;
        const style = getComputedStyle(element);
        const value = ratio(rgba(style.color), paper(element));
        found.push([Math.round(value * 100) / 100, element.className || element.tagName]);
    }
    for (const text of document.querySelectorAll("svg text")) {
        const value = ratio(rgba(getComputedStyle(text).fill), paper(text.closest(".sheet")));
        found.push([Math.round(value * 100) / 100, "label"]);
    }
    for (const drawn of document.querySelectorAll(
        ".picture .lane:not(.stopped), .picture .arrow, .picture use")) {
        const symbol = document.querySelector(drawn.getAttribute("href") ?? "none");
        const { fill, stroke, strokeOpacity } = getComputedStyle(symbol ?? drawn);
        const below = paper(drawn.closest(".sheet"));
        const over = rgba(stroke === "none" ? fill : stroke);
        const seen = over.map((v, at) => v * strokeOpacity + below[at] * (1 - strokeOpacity));
        const best = Math.max(ratio(seen, below), fill === "none" ? 0 : ratio(rgba(fill), below));
        found.push([Math.round(best * 100) / 100, "drawn " + drawn.getAttribute("class")]);
    }
    return found;
}"""


@pytest.mark.parametrize("scheme", ["light", "dark"])
@pytest.mark.parametrize("name", ["paxos.DisjointQuorums", "raft.CommitsOldTerms"])
def test_text_has_enough_contrast(reader: Reader, name: str, scheme: Scheme) -> None:
    """WCAG 2.2, 1.4.3: at least 4.5 to 1; of what is drawn, 1.4.11: at least 3 to 1."""
    tab = reader.show(mutant_trace(name), mutant_trace("paxos.VotesDespitePromise"), scheme=scheme)
    tab.evaluate("document.querySelectorAll('details').forEach((each) => (each.open = true))")

    found = tab.evaluate(CONTRASTS)
    assert len(found) > 150
    drawn = [each for each in found if each[1].startswith("drawn")]
    assert len(drawn) > 30
    assert [each for each in drawn if each[0] < 3] == []
    text = [each for each in found if each not in drawn]
    assert [each for each in text if each[0] < 4.5] == []


def test_showing_another_step_keeps_the_focus(reader: Reader) -> None:
    tab = reader.show(mutant_trace("paxos.VotesDespitePromise"))

    tab.locator("#panel .outcome .link").first.focus()
    press(tab, "Enter")

    assert now(tab) == "13"
    assert tab.evaluate("document.activeElement.id") == "panel"


def test_symbols_differ_without_their_colours(reader: Reader) -> None:
    tab = reader.show(mutant_trace("paxos.VotesDespitePromise"))
    press(tab, "?")

    shapes = tab.evaluate(
        """() => [...document.querySelectorAll(".legend svg > *")].map((each) => {
            const { strokeDasharray, strokeWidth, markerEnd } = getComputedStyle(each);
            const symbol = document.querySelector(each.getAttribute("href") ?? "none");
            const { fill } = getComputedStyle(symbol ?? each);
            return [symbol?.getAttribute("d"), symbol?.getAttribute("r"), symbol && fill,
                strokeDasharray, strokeWidth, markerEnd].join();
        })"""
    )

    assert len(shapes) == 21
    assert len(set(shapes)) == len(shapes)


def test_a_narrow_screen_scrolls_down_only(reader: Reader) -> None:
    tab = reader.show(mutant_trace("raft.CommitsOldTerms"), width=400)

    assert tab.evaluate("document.documentElement.scrollWidth") <= 400
    assert tab.locator("#steps-1").bounding_box()
    assert now(tab) in tab.locator("#steps-1 [aria-selected=true]").inner_text()


def test_nothing_is_animated(reader: Reader) -> None:
    tab = reader.show(mutant_trace("paxos.VotesDespitePromise"))
    press(tab, "Home", "ArrowRight", "?")

    assert tab.evaluate("document.getAnimations().length") == 0
