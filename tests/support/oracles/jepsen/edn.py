"""The subset of EDN, Clojure's data format, that recorded histories use.

Values are represented so that two are equal in Python if and only if they are equal in EDN.
"""

import json
import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import Any

from frozendict import frozendict

TOKEN = re.compile(r'[\s,]+|;.*|("(?:[^"\\]|\\.)*"|#[{_]|[^\s,;"()\[\]{}]+|.)')
CLOSED_BY = {"{": "}", "#{": "}", "[": "]", "(": ")"}


@dataclass(frozen=True, slots=True)
class Atom:
    """A keyword, symbol, boolean or float, kept as text since in Python ``True == 1 == 1.0``."""

    text: str


@dataclass(frozen=True, slots=True)
class Tagged:
    """A tagged value or a record, such as ``#uuid "..."``."""

    tag: str
    value: Any


def read_edn(text: str, line: int = 1, *, unwrap: bool = False) -> Iterator[tuple[int, Any]]:
    """Yield each top-level element with its line number. Vectors and lists become tuples.

    :param line: The number of the first line of ``text``.
    :param unwrap: Yield the elements of a top-level vector or list one by one.
    :raises ValueError: If ``text`` is malformed or truncated; the message gives the line number.
    """
    tokens = _tokens(text, line)
    for token_line, token in tokens:
        if unwrap and token in {"[", "("}:
            yield from _elements(token_line, token, tokens)
        else:
            yield token_line, _value(token_line, token, tokens)


Tokens = Iterator[tuple[int, str]]


def _tokens(text: str, line: int) -> Tokens:
    for match in TOKEN.finditer(text):
        if match[1]:
            yield line, match[1]
        line += match[0].count("\n")


def _elements(line: int, bracket: str, tokens: Tokens) -> Iterator[tuple[int, Any]]:
    for token_line, token in tokens:
        if token == CLOSED_BY[bracket]:
            return
        yield token_line, _value(token_line, token, tokens)
    raise ValueError(f"line {line}: {bracket} is not closed")


def _value(line: int, token: str, tokens: Tokens) -> Any:
    if token in CLOSED_BY:
        items = tuple(each for _, each in _elements(line, token, tokens))
        if token != "{":  # noqa: S105 - not a password
            return frozenset(items) if token.startswith("#") else items
        if 2 * len(set(items[::2])) != len(items) or len(items) % 2:
            raise ValueError(f"line {line}: a map needs exactly one value for each key")
        return frozendict(zip(items[::2], items[1::2], strict=True))
    if re.match("#[A-Za-z]", token) and (following := next(tokens, None)):
        return Tagged(token, _value(*following, tokens))
    try:
        return _scalar(token)
    except ValueError:
        raise ValueError(f"line {line}: unexpected {token}") from None


def _scalar(text: str) -> Any:
    if text[0] in ")]}#":
        raise ValueError(text)
    if text[0] == '"':
        return json.loads(text, strict=False)
    if re.fullmatch(r"[+-]?(\d+N?|0x\w+)", text):
        return int(text.removesuffix("N"), 0)
    if re.fullmatch(r"[+-]?\d[\d.eE+-]*", text):
        return Atom(repr(float(text)))
    return None if text == "nil" else Atom(text)


def write_edn(value: Any) -> str:
    """Format a value as EDN; the inverse of :func:`read_edn`."""
    match value:
        case Atom(text):
            return text
        case Tagged(tag, inner):
            return f"{tag} {write_edn(inner)}"
        case tuple():
            return "[" + " ".join(map(write_edn, value)) + "]"
        case frozenset():
            return "#{" + " ".join(sorted(map(write_edn, value))) + "}"
        case Mapping():
            return "{" + ", ".join(f"{write_edn(k)} {write_edn(v)}" for k, v in value.items()) + "}"
        case _:
            return "nil" if value is None else json.dumps(value)
