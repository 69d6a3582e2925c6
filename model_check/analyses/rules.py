"""The rules of the built-in protocols: their text, their location, and their mutants.

A protocol's rules are the methods that precede the handlers in its class and base classes, plus any
other method or model argument that a mutant changes.
"""

import inspect
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, is_dataclass, replace
from difflib import get_close_matches
from itertools import takewhile
from pathlib import Path
from typing import Any

from paxiom.impl.byzantine.protocol import ByzantineProtocol
from paxiom.impl.log_protocol import LogProtocol
from paxiom.impl.protocol import Protocol
from paxiom.impl.service import Service
from paxiom.model_check.model.model import INTERFACES, Model
from paxiom.model_check.model.source import (
    location_of,
    overridden,
    overriding_layer,
    rule_description,
    with_rules,
)
from paxiom.model_check.protocols import zoo
from paxiom.model_check.protocols.bug import Bug, UnknownNameError
from paxiom.model_check.targets import models as load

AnyProtocol = type[Any]  # a protocol class or a service class
HANDLERS = {*dir(LogProtocol), *dir(ByzantineProtocol), *dir(Service)}


@dataclass(frozen=True)
class Rule:
    """A method of a protocol, or a field that a mutant misconfigures."""

    name: str
    protocol: AnyProtocol

    @property
    def method(self) -> Any:
        """The method, or None for a field."""
        attribute = getattr(self.protocol, self.name, None)
        return attribute if inspect.isfunction(attribute) else None

    @property
    def text(self) -> str:
        """The docstring of the rule, with its citation."""
        return rule_description(self.protocol, self.name)

    @property
    def location(self) -> str:
        """The rule's file and line; a path inside the current directory is made relative."""
        location = location_of(self.method or self.protocol, Path.cwd())
        return f"{location.file}:{location.line}" if location else "(source not available)"

    @property
    def bugs(self) -> tuple[Bug, ...]:
        """The mutants of this rule, sorted by counterexample length, with slow searches last."""
        return tuple(sorted(self._mutants_in(zoo.BUGS), key=_search_cost))

    @property
    def callees(self) -> tuple["Rule", ...]:
        """The rules that this one calls directly."""
        called = self.method.__code__.co_names if self.method else ()
        return tuple(
            Rule(name, self.protocol) for name in _methods(self.protocol) if name in called
        )

    @property
    def related_bugs(self) -> tuple[Bug, ...]:
        """The mutants of this rule or, if it has none, of the rules that it calls."""
        if self.bugs:
            return self.bugs
        by_number = {bug.number: bug for callee in self.callees for bug in callee.bugs}
        return tuple(sorted(by_number.values(), key=_search_cost))

    @property
    def survivors(self) -> tuple[Bug, ...]:
        """The surviving mutants of this rule."""
        return self._mutants_in(zoo.SURVIVORS)

    def _mutants_in(self, bugs: Iterable[Bug]) -> tuple[Bug, ...]:
        return tuple(b for b in bugs if b.original is self.protocol and b.rule == self.name)


def _search_cost(bug: Bug) -> tuple[bool, int]:
    return bug.slow, bug.length


def protocols() -> dict[str, AnyProtocol]:
    """Return the built-in protocols, each keyed by the name of the first model that uses it."""
    by_name: dict[str, AnyProtocol] = {}
    for name, factory in load.built_in().items():
        parameter = inspect.signature(factory).parameters.get("protocol")
        protocol = parameter and parameter.default
        if isinstance(protocol, type) and protocol not in by_name.values():
            by_name[name] = protocol
    return by_name


def name_of(bug: Bug) -> str:
    """Return the name of the protocol that ``bug`` mutates."""
    names = [name for name, protocol in protocols().items() if protocol is bug.original]
    return names[0] if names else bug.original.__name__.lower()


def rule_of(bug: Bug) -> Rule:
    """Return the rule that ``bug`` removes."""
    return Rule(bug.rule, bug.original)


def rules(protocol: AnyProtocol) -> tuple[Rule, ...]:
    """Return the rules of a protocol in source order, then the fields that mutants misconfigure."""
    changed = {bug.rule for bug in zoo.BUGS if bug.original is protocol}
    declared = list(_before_the_handlers(protocol))
    methods = [name for name in _methods(protocol) if name in declared or name in changed]
    fields = sorted(changed - set(methods))
    return tuple(Rule(name, protocol) for name in [*methods, *fields])


def _methods(protocol: AnyProtocol) -> list[str]:
    return list(dict.fromkeys(name for cls in _classes(protocol) for name in _own_methods(cls)))


def _before_the_handlers(protocol: AnyProtocol) -> Iterator[str]:
    for cls in _classes(protocol):
        yield from takewhile(lambda name: name not in HANDLERS, _own_methods(cls))


def _classes(protocol: AnyProtocol) -> list[type]:
    """Return the classes of a protocol, base classes first."""
    return [
        cls for cls in reversed(protocol.__mro__) if cls not in {*INTERFACES, *Protocol.__mro__}
    ]


def _own_methods(cls: type) -> Iterator[str]:
    # Fields are skipped below, because a field's default may be a function.
    fields = getattr(cls, "__dataclass_fields__", ())
    for name, value in vars(cls).items():
        if inspect.isfunction(value) and not name.startswith("_") and name not in fields:
            yield name


def find(name: str) -> tuple[str, Rule]:
    """Return the protocol's name and the rule for a name such as ``raft.may_commit``."""
    known = protocols()
    owner, dot, rule = name.partition(".")
    if dot and owner in known:
        protocol = known[owner]
        if rule in [*_methods(protocol), *(each.name for each in rules(protocol))]:
            return owner, Rule(rule, protocol)
    raise UnknownNameError(f"there is no rule {name!r}; {_hint(name, known)}")


def _hint(name: str, known: dict[str, AnyProtocol]) -> str:
    """Suggest rules with similar names."""
    owner, dot, rule = name.lower().rpartition(".")
    owner, rule = owner.replace("_", "-"), rule.replace("-", "_")
    normalized = f"{owner}{dot}{rule}"
    qualified = [
        f"{each}.{rule.name}" for each, protocol in known.items() for rule in rules(protocol)
    ]
    matches = [each for each in qualified if not owner and each.endswith(f".{rule}")]
    same_protocol = [each for each in qualified if each.startswith(f"{owner}.")]
    for candidates in (same_protocol, qualified):
        matches = matches or get_close_matches(normalized, candidates, n=3, cutoff=0.75)
    if not owner:
        matches += get_close_matches(normalized, known, n=1)
        unqualified = {each.partition(".")[2]: each for each in qualified}
        matches += [
            unqualified[each]
            for each in get_close_matches(normalized, unqualified, n=3, cutoff=0.75)
        ]
    if matches:
        return f"did you mean {', '.join(dict.fromkeys(matches))}?"
    if owner in known:
        return f"`paxiom why {owner}` lists the rules"
    return f"`paxiom why PROTOCOL` lists the rules of a protocol: {', '.join(known)}"


def without_overrides(model: Model) -> Model:
    """Return ``model`` with its protocol replaced by the base class, undoing the overrides."""
    cls = type(overriding_layer(model.protocol))
    original = cls.__mro__[1]
    if not overridden(cls) or inspect.isabstract(original) or not is_dataclass(original):
        raise UnknownNameError(
            f"{cls.__name__} overrides no rule of another protocol, so it is not a mutant"
        )
    return replace(model, protocol=with_rules(model.protocol, original))
