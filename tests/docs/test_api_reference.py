"""The API reference shows the fields of what a subclass of a built-in protocol receives."""

import re
import sys
from collections.abc import Iterator
from dataclasses import fields, is_dataclass
from pathlib import Path
from typing import Any, get_args, get_type_hints

import pytest

from paxiom import protocols
from paxiom.impl.raft import Server, Stable
from paxiom.model_check.protocols import MODELS
from support.helpers.checkout import SOURCE
from support.helpers.command import spawn

pytestmark = pytest.mark.thorough


def dataclasses_in(hint: Any) -> Iterator[type]:
    """Yield the dataclasses that a type mentions, and those that their fields mention."""
    if isinstance(hint, type) and is_dataclass(hint):
        yield hint
        hints = get_type_hints(hint)
        parts = tuple(hints[field.name] for field in fields(hint) if hints[field.name] != hint)
    else:
        parts = get_args(hint)
    for part in parts:
        if hint not in get_args(part):  # a block refers to its parent
            yield from dataclasses_in(part)


def received_by(protocol: type) -> Iterator[type]:
    """Yield the classes of a protocol's states and messages, as its declaration gives them."""
    for base in protocol.__mro__:
        for hint in (*vars(base).get("__orig_bases__", ()), vars(base).get("state")):
            yield from dataclasses_in(hint)


def test_every_field_of_a_state_or_message_is_shown(tmp_path: Path) -> None:
    pytest.importorskip("sphinx")
    pages = "".join(page.read_text() for page in sorted(SOURCE.glob("docs/api/*.md")))
    directives = re.findall(r"```{built-in-protocols}.*\n```\n", pages)
    (tmp_path / "index.md").write_text("".join(["# Protocols\n\n", *directives]))
    sphinx = sys.executable, "-m", "sphinx", "--quiet", "--fail-on-warning", "--builder=text"
    built = spawn(f"--conf-dir={SOURCE / 'docs'}", ".", "out", command=sphinx, cwd=tmp_path)
    assert built.code == 0, built.err
    page = (tmp_path / "out" / "index.txt").read_text()
    signatures = dict(
        re.findall(r"^class (paxiom[\w.]+)(\(.*?\))$", page, re.MULTILINE | re.DOTALL)
    )

    models = (getattr(protocols, name.replace("-", "_"))() for name in MODELS)
    received: set[Any] = {value for model in models for value in received_by(type(model.protocol))}

    assert {Server, Stable} <= received
    for value in received:
        name = f"{value.__module__}.{value.__name__}"
        if name.startswith("paxiom.impl."):
            for field in fields(value):
                assert re.search(rf"\b{field.name}[:=,)]", signatures[name]), name
