"""Whatever a release made public is still there, and can be used in the same way.

support/helpers/public_surface.py explains the lists. These tests have no mark although they take a
few seconds, because the gate must refuse every break.
"""

import re

import pytest

from support.helpers.checkout import SOURCE
from support.helpers.public_surface import MODULES, PACKAGES, RELEASED, public_surface
from support.helpers.stored import RELEASES
from support.helpers.surface.deliberate import problems_with
from support.helpers.surface.facts import Surface, breaks, parsed, text_of

ADVICE = """\
These facts were true of a release, and users may rely on them. Make them true again, for example by
keeping an old name beside the new one. If a break is deliberate, give the upgrade step in
CHANGELOG.md, and list the fact in tests/released/breaks.toml. Never edit a public-*.txt.
"""


@pytest.fixture(scope="module")
def releases() -> dict[str, Surface]:
    paths = sorted(RELEASED.glob("public-*.txt"))
    return {path.name: parsed(path.read_text(encoding="utf-8")) for path in paths}


@pytest.fixture(scope="module")
def current(releases: dict[str, Surface]) -> Surface:
    return public_surface({name for released in releases.values() for name in released})


def test_nothing_public_has_disappeared_or_changed(
    releases: dict[str, Surface], current: Surface
) -> None:
    assert releases.keys() == {f"public-{release}.txt" for release in RELEASES}
    found: dict[str, str] = {}
    for released in releases.values():
        found |= breaks(released, current)
    deliberate = (RELEASED / "breaks.toml").read_text(encoding="utf-8")
    changelog = (SOURCE / "CHANGELOG.md").read_text(encoding="utf-8")

    if problems := list(problems_with(found, deliberate, changelog)):
        pytest.fail("\n".join([ADVICE, *problems]), pytrace=False)


def test_a_list_written_now_would_have_every_fact_and_no_other(current: Surface) -> None:
    read_back = parsed(text_of(current))

    assert read_back.keys() == current.keys()
    assert not breaks(read_back, current)


def test_no_fact_names_an_internal_module_or_an_address(current: Surface) -> None:
    internal = r"paxiom\.(?:model_check|proofs|impl\.runtime|spec\.logic)\b.*| at 0x.*"

    assert not re.findall(internal, text_of(current))


def test_the_listed_modules_are_those_that_the_reference_calls_public() -> None:
    page = (SOURCE / "docs/api/index.md").read_text(encoding="utf-8")

    rows = re.findall(
        r"^\| \[`(paxiom[\w.*]*)`\]\(.*?\)(?:, except `(\w+)`)? \|", page, re.MULTILINE
    )

    assert rows == [
        *((module, "") for module in MODULES),
        *((f"{package}.*", internal) for package, internal in PACKAGES.items()),
    ]
