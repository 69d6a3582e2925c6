"""A hostile trace in Chromium: it is shown, and nothing in it runs."""

import json
from typing import Any

import pytest

from paxiom.model_check.base.json_values import Json
from support.helpers.browser import Reader, press
from support.helpers.recorded_counterexamples import mutant_trace

pytestmark = pytest.mark.thorough


ATTACK = '<img src=x onerror="window.hacked=1"></script><script>window.hacked=1</script>\u2028${x}'


def poisoned(value: Json) -> Json:
    """Put an attack into every string, and every field name that the format does not define."""
    match value:
        case str():
            return value + ATTACK
        case dict():
            return {
                key if key.startswith("$") else key + ATTACK: poisoned(each)
                for key, each in value.items()
            }
        case list():
            return [poisoned(each) for each in value]
        case _:
            return value


def hostile() -> dict[str, Any]:
    """A trace whose every name, value and sentence is an attack."""
    document = mutant_trace("paxos.VotesDespitePromise")
    names = {each: f"{each}{ATTACK}" for each in ("n1", "n2", "n3")}
    text = json.dumps(document)
    for name, bad in names.items():
        text = text.replace(f'"{name}"', json.dumps(bad))
    found: dict[str, Any] = json.loads(text.replace('"a"', json.dumps("a" + ATTACK)))
    for step in found["steps"]:
        for effect in step["effects"]:
            effect["__proto__"] = ATTACK
        if step["after"]:
            step["after"]["state"] = poisoned(step["after"]["state"])
        step["violates"] = [ATTACK]
        step["history"] = {"constructor": ATTACK}
    found["property"] |= {"name": ATTACK, "description": ATTACK, "explanation": ATTACK}
    found["properties"] = [found["property"]]
    found["origin"]["options"]["mutant"] = ATTACK
    found["model"]["name"] = ATTACK
    return found


def test_a_hostile_trace_is_shown_and_does_nothing(reader: Reader) -> None:
    tab = reader.show(hostile(), mutant_trace("paxos.IgnoresReportedVotes"))

    for key in ("Home", *(["ArrowRight"] * 18), "m", "c", "Home"):
        press(tab, key)

    assert tab.evaluate("window.hacked === undefined && ({}).polluted === undefined")
    assert tab.locator("img, iframe, object, embed").count() == 0
    assert tab.locator("script").count() == 2
    assert "<img src=x" in tab.title()
