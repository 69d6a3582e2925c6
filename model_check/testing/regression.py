"""Counterexamples as regression tests."""

import shlex
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from itertools import product
from math import inf
from pathlib import Path
from typing import Any, Unpack
from warnings import warn

from paxiom.impl.names import NodeId
from paxiom.model_check import api
from paxiom.model_check.explore.rerun import is_within_bounds, rerun, start_of, steps_of
from paxiom.model_check.explore.result import INTERRUPTED
from paxiom.model_check.model.deadlock import checking
from paxiom.model_check.model.errors import ModelCheckWarning, UserError
from paxiom.model_check.model.model import RAISED, Model, kind_name
from paxiom.model_check.model.ranges import ModelFunction
from paxiom.model_check.model.selection import Selection
from paxiom.model_check.model.unbounded import LONG, unbounded
from paxiom.model_check.report.export.pytest_file import MIN_STATES
from paxiom.model_check.run import ANY, Choice, Filter, Run, Violated, fault_of, matches
from paxiom.model_check.semantics import declarations as events
from paxiom.model_check.semantics.cursor import Cursor
from paxiom.model_check.semantics.global_state import Transition
from paxiom.model_check.semantics.outcomes import all_boots
from paxiom.model_check.target import Target, find, split_mutant
from paxiom.spec.property import Kind


@contextmanager
def regression(
    model: Model | ModelFunction | str,
    violates: str,
    *,
    max_states: int = MIN_STATES,
    near: Path | str = ".",
    start: Mapping[str, int] | None = None,
    within_bounds: bool = True,
    diverges_at: int | None = None,
) -> Iterator[Run]:
    """Give a :class:`~paxiom.Run` for the steps of a counterexample, and then search the model.

    The steps are taken, without the model's bounds, up to the first that is not enabled. Any edit
    may disable one, so unless they still violate the property, a search for it decides. If that is
    incomplete, the test warns, or fails if a step was disabled. A search counts as incomplete if
    its bounds do not admit the steps. ``paxiom show TRACE -o test_bug.py`` writes such a test.

    Args:
        model: A model, its function, or its name and options as for ``paxiom check``.
        violates: The name of the only property to check.
        max_states: The limit of the search.
        near: The file of a model or mutant is looked up in this directory, then in its parents.
        start: As for :class:`~paxiom.Run`.
        within_bounds: False if the steps were recorded outside the model's bounds.
        diverges_at: The number of the step that the fix disables. The search still runs, but it
            may be incomplete.

    Raises:
        AssertionError: If the steps or the search violate the property, or if the search is
            incomplete and a step other than ``diverges_at`` is the first that is disabled.
    """
    __tracebackhide__ = True
    target = _named(model, Path(near)) if isinstance(model, str) else Target.of(model)
    name, variants = _variants(target.model(), violates)
    script = _Script(variants[0], name, start or {})
    yield script
    trace = script._cursor.trace
    for unrefined in variants[1:]:
        relaxed = unbounded(unrefined, LONG)
        again = rerun(relaxed, steps_of(trace), name, start=start_of(script.model, trace))
        if again.violation:
            raise Violated(relaxed, again.violation)
    doubt, remedy = "", "Raise the model's bounds"
    for variant in variants:
        report = api.check(
            Target.of(variant, target.path), properties=[name], max_states=max_states
        )
        if report.stopped == INTERRUPTED:
            raise KeyboardInterrupt
        if report.violated:
            raise AssertionError(f"the search found a counterexample:\n{report}")
        if report.stopped:
            doubt, remedy = f"the search is incomplete: {report.stopped}", "Raise max_states="
        elif not report:
            doubt = f"the search is incomplete: {report.summary}"
    if excess := script.excess(variants[0]):
        doubt, remedy = f"the search does not admit {excess}", "Raise the model's bounds"
    elif not within_bounds:
        doubt = "the steps were recorded outside the bounds of the search"
        remedy = "Raise the model's bounds until they admit the steps, and remove within_bounds="
    if doubt:
        _without_proof(script, name, doubt, remedy, diverges_at)


def _without_proof(
    script: "_Script", name: str, doubt: str, remedy: str, diverges_at: int | None
) -> None:
    """Warn or fail, since the search has not shown that the bug is gone."""
    __tracebackhide__ = True
    if any(x.name == name and x.kind is Kind.STAYS_REACHABLE for x in script.model.all_properties):
        raise AssertionError(f"only a search can check {name!r}, but {doubt}. {remedy}")
    if not script.refusals:
        message = f"only this schedule was checked, since {doubt}. {remedy}"
        warn(message, ModelCheckWarning, stacklevel=4)
        return
    number, problem = script.refusals[0]
    if number != diverges_at:
        raise AssertionError(
            f"the bug may still be there: the script diverges at step {number}, and {doubt}.\n"
            f"{remedy}; or, if the fix disables that step, add diverges_at={number}.\n{problem}"
        )


def _variants(model: Model, violates: str) -> tuple[str, list[Model]]:
    """Return a property's name, and those of a model and its unrefined form that have it."""
    model = checking(model, violates)
    both = [model] if model.unrefined() is model else [model, model.unrefined()]  # as in `verify`
    (name,) = Selection.of(both, violates, ()).only
    if any(x.name == name and x.kind is Kind.REACHABLE for x in both[-1].all_properties):
        raise UserError(f"no behaviour violates {name!r}, which is @reachable: name an invariant")
    return name, [x for x in both if name in (RAISED, *(p.name for p in x.all_properties))]


class _Script(Run):
    """A run that stops at its first step that is not enabled, and only counts the later ones.

    Attributes:
        refusals: Empty, or the number of that step and the reason. A fork shares the list.
        spent: What the steps before GST need of the environment, by the names of ``_limits``.
    """

    def __init__(self, model: Model, name: str, start: Mapping[str, int]) -> None:
        __tracebackhide__ = True
        self.calls, self.refusals, self.spent = 0, list[tuple[int, str]](), Counter[str]()
        self.budgets, outdated = model.timer_budgets, {}
        for node in model.nodes:
            offered = len(all_boots(model, node))
            if start.get(node, 1 if offered == 1 else 0) not in range(1, offered + 1):
                outdated[str(node)] = 1
        super().__init__(model, start={**start, **outdated}, bounded=False, properties=[name])
        if outdated:
            self._refuse(f"start= selects no initial state of {', '.join(outdated)}")

    def stabilize(self) -> None:
        __tracebackhide__ = True
        self.spent["GST"] += 1
        super().stabilize()

    def deliver(self, source: str | None, to: str, /, *message: object, **choice: Any) -> None:
        __tracebackhide__ = True
        super().deliver(source, to, *message, **choice)
        if any({source, to} == {*pair} for pair in self.model.network.partitioned):
            self._spend(f"messages from {source} to {to}")

    def fire(self, node: str, timer: object = ANY, /, **choice: Unpack[Choice]) -> None:
        __tracebackhide__ = True
        super().fire(node, timer, **choice)
        name = timer.partition("(")[0] if isinstance(timer, str) else kind_name(timer)
        if name in self.budgets:
            self._spend(f"firings of {name} at {node}")

    def request(self, node: str, command: object = ANY, /, **choice: Unpack[Choice]) -> None:
        __tracebackhide__ = True
        super().request(node, command, **choice)
        self._spend(f"requests to {node}")
        if not any(matches(command, x) for each in self.model.workloads for x in each.commands):
            self._spend(f"command {command!r}")

    def excess(self, model: Model) -> str:
        """Say what the bounds of ``model`` do not admit of the script, if anything."""
        limits = _limits(model)
        for name, amount in self.spent.items():
            if amount > limits.get(name, 0):
                return f"the script's {name} ({amount}, with a limit of {limits.get(name, 0)})"
        return "" if is_within_bounds(model, self._cursor.trace) else "the script's steps"

    def _choose(self, node: str, kind: type, choice: Mapping[str, Any], *filters: Filter) -> None:
        __tracebackhide__ = True
        self.calls += 1
        super()._choose(node, kind, choice, *filters)
        if fault := fault_of(kind, choice):
            self._spend(fault.plural if node in self.model.fallible else f"faults of {node}")
        if cost := {events.Lose: "lost messages", events.Reset: "resets"}.get(kind):
            self._spend(cost)

    def _arrivals(self, node: NodeId) -> list[Transition]:
        return []  # a message that is now ignored is a step that the edit has disabled

    def _spend(self, name: str) -> None:
        if not self.spent["GST"]:
            self.spent[name] += 1

    def _refuse(self, problem: str, candidates: Sequence[Transition] = ()) -> None:
        if not self.refusals:
            self.refusals.append((max(self.calls, 1), self._explained(problem, candidates)))

    def _move(self, cursor: Cursor) -> None:
        __tracebackhide__ = True
        if not self.refusals:
            super()._move(cursor)


def _limits(model: Model) -> dict[str, float]:
    """Return how often a search lets each thing happen before GST; what is missing never does."""
    network = model.network
    limits: dict[str, float] = {fault.plural: n for fault, n in model.faults.limits.items()}
    if network.lossy:
        limits["lost messages"] = inf if network.drops is None else network.drops
    if network.resets:
        limits["resets"] = network.resets
    if model.after_gst:
        limits["GST"] = 1
    for node, (name, budget) in product(model.nodes, model.timer_budgets.items()):
        limits[f"firings of {name} at {node}"] = budget
    for node, workload in model.requests_at.items():
        limits[f"requests to {node}"] = inf if workload.per_node is None else workload.per_node
    return limits


def _named(words: str, near: Path) -> Target:
    def resolved(name: str) -> str:
        """Find ``FILE.py:NAME`` in the closest directory that has the file."""
        candidates = (each / name for each in (near.absolute(), *near.absolute().parents))
        found = (x for x in candidates if x.with_name(x.name.partition(":")[0]).is_file())
        return str(next(found, name))

    name, *options = shlex.split(words) or [""]
    mutant, args = split_mutant(options)
    return find(resolved(name)).given(
        [*args, *([f"--mutant={resolved(mutant)}"] if mutant else [])]
    )
