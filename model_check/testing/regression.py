"""Counterexamples as regression tests."""

import shlex
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import AbstractContextManager, contextmanager
from dataclasses import replace
from itertools import islice
from pathlib import Path
from typing import Any
from warnings import warn

from paxiom.impl.names import NodeId
from paxiom.model_check import api
from paxiom.model_check.explore.coverage import declared
from paxiom.model_check.explore.liveness.lasso import judge_lasso
from paxiom.model_check.explore.rerun import rerun, start_of, steps_of
from paxiom.model_check.model.errors import ModelCheckWarning, UserError
from paxiom.model_check.model.model import RAISED, Model
from paxiom.model_check.model.ranges import ModelFunction
from paxiom.model_check.model.selection import Selection
from paxiom.model_check.model.unbounded import unbounded
from paxiom.model_check.report.layout import count
from paxiom.model_check.run import (
    Filter,
    Run,
    StepError,
    Violated,
    endings,
    is_kind,
    matchers,
    violation_at,
)
from paxiom.model_check.semantics.cursor import LONG, Cursor
from paxiom.model_check.semantics.environment import all_boots
from paxiom.model_check.semantics.global_state import Transition, boot_combinations, successors
from paxiom.model_check.semantics.in_flight import envelopes_of
from paxiom.model_check.target import Target, find, split_mutant
from paxiom.spec.property import Kind

VARIANTS = 64  # behaviours that follow a script at once
NEARBY_STATES = 2000  # states to search for a message that the run itself does not send


@contextmanager
def regression(
    model: Model | ModelFunction | str,
    violates: str,
    *,
    near: Path | str = ".",
    start: Mapping[str, int] | None = None,
    diverges_at: int | None = None,
) -> Iterator[Run]:
    """Give a :class:`~paxiom.Run` for the steps of a counterexample, without the model's bounds.

    A fix usually disables a step. Such steps are skipped with a warning, and the rest are taken.
    An edit may also renumber alternatives, or move a crash point. So if the steps as written
    violate nothing, they are tried with the other initial states, alternatives and crash points.
    ``paxiom show TRACE -o test_bug.py`` writes such a test.

    Args:
        model: A model, its function, or its name and options as for ``paxiom check``.
        violates: The name of the only property to check.
        near: The file of a model or mutant is looked up in this directory, then in its parents.
        start: As for :class:`~paxiom.Run`.
        diverges_at: The first step that is known to be skipped, to silence the warning.

    Raises:
        AssertionError: If the property is still violated.
        UserError: If the steps no longer test anything, because none of them is enabled or the
            protocol no longer sends their messages.
    """
    __tracebackhide__ = True
    instance = (_named(model, Path(near)) if isinstance(model, str) else Target.of(model)).model()
    unrefined = instance.unrefined()  # `paxiom verify` checks the properties of both
    (name,) = Selection.of([instance, unrefined], violates, ()).only
    if name not in (RAISED, *(each.name for each in instance.all_properties)):
        instance = unrefined
    kinds_of_name = {each.kind for each in instance.properties if each.name == name}
    if Kind.REACHABLE in kinds_of_name:
        raise UserError(f"no behaviour violates {name!r}, which is @reachable: name an invariant")
    is_searched, written = Kind.STAYS_REACHABLE in kinds_of_name, dict(start or {})
    offered = {str(node): len(all_boots(instance, node)) for node in instance.nodes}
    outdated = {node: 1 for node, n in offered.items() if not _is_start(written.get(node), n)}
    run = _Lenient(instance, start=written | outdated, bounded=is_searched, properties=[name])
    run.diverges_at = 1 if outdated else None
    yield run
    run.try_variants()
    if instance is not unrefined:
        trace, relaxed = run._cursor.trace, unbounded(unrefined, LONG)
        again = rerun(relaxed, steps_of(trace), name, start=start_of(run.model, trace))
        if again.violation:
            raise Violated(relaxed, again.violation)
    if run.calls and not len(run):
        raise StepError(
            f"none of {count(run.calls, 'step')} is enabled in {instance.name}: "
            "record the trace again"
        )
    if kinds := run.never_sent():
        raise StepError(
            f"{instance.name} no longer sends {', '.join(kinds)}: record the trace again"
        )
    if is_searched and not (report := api.check(run, properties=[name])):
        raise AssertionError(f"\n{report}")
    if run.diverges_at not in (None, diverges_at):
        warn(
            f"step {run.diverges_at} of {run.calls} is no longer enabled as written. If that is "
            f"the fix, add diverges_at={run.diverges_at}; if not, record the trace again",
            ModelCheckWarning,
            stacklevel=3,
        )


def _is_start(number: int | None, offered: int) -> bool:
    return offered == 1 if number is None else 1 <= number <= offered


class _Lenient(Run):
    """A run that takes the closest step that is enabled, or none."""

    calls = 0
    diverges_at: int | None = None
    undelivered: tuple[object, ...] = ()  # the kinds of message whose steps were skipped
    script: tuple[Callable[[Cursor], Iterable[Cursor | None]], ...] = ()  # each call's variants

    def stabilize(self) -> None:
        __tracebackhide__ = True
        self.script += (lambda cursor: [cursor.stabilized()],)
        super().stabilize()

    def forever(self) -> AbstractContextManager[None]:  # type: ignore[override]
        self.script += (lambda x: [replace(x, trace=replace(x.trace, cycle_start=len(x.trace)))],)
        return super().forever()

    def _choose(
        self,
        node: str,
        kind: type,
        choice: Mapping[str, Any],
        *filters: Filter,
        hints: Sequence[Filter] = (),
    ) -> None:
        __tracebackhide__ = True

        def variants(cursor: Cursor) -> Iterator[Cursor]:
            steps = [x for x in cursor.steps(NodeId(node)) if isinstance(x.event, kind)]
            for narrow in (*filters, endings(kind, choice)[0]):
                steps = narrow(steps)
            for narrow in hints:
                steps = narrow(steps) or steps
            return (cursor.after(each) for each in steps if not each.pruned_by)

        self.script += (variants,)
        super()._choose(node, kind, choice, *filters, hints=hints)

    def try_variants(self) -> None:
        """Follow the script from every initial state, with each alternative and crash point."""
        __tracebackhide__ = True
        model = self.model
        cursors = [Cursor.start(model, x) for x in islice(boot_combinations(model), VARIANTS)]
        for variants in (lambda cursor: [cursor], *self.script):
            after = (x for each in cursors for x in [*filter(None, variants(each))] or [each])
            cursors = [*{(x.state, x.has_raised): x for x in after}.values()]
            for each in cursors:
                self._fail(violation_at(each, self._selection))
            del cursors[VARIANTS:]
        for each in (x for x in cursors if x.trace.cycle_start is not None):
            self._fail(judge_lasso(model, each.trace, self._selection.is_chosen)[1])

    def _message(
        self, kind: type, source: str | None, to: str, message: object, choice: dict[str, Any]
    ) -> None:
        __tracebackhide__ = True
        before = len(self)
        super()._message(kind, source, to, message, choice)
        if len(self) == before and is_kind(message):
            self.undelivered += (message,)

    def _narrowed(self, steps: list[Transition], hints: Sequence[Filter]) -> list[Transition]:
        self.calls += 1
        for narrow in hints:
            if not (fewer := narrow(steps)):
                self._refuse("")
            steps = fewer or steps
        if len({each.target for each in steps}) > 1:
            self._refuse("")
        return steps[:1]

    def _refuse(self, problem: str, candidates: Sequence[Transition] = ()) -> None:
        self.diverges_at = self.diverges_at or max(self.calls, 1)

    def never_sent(self) -> list[str]:
        """List the undelivered kinds of message that are in flight in no state near the run.

        A fix may stop a message from being sent in the run itself, but seldom in every behaviour
        that branches off it.
        """
        known = {kind for each in self.model.protocols for kind in declared(type(each))}
        missing = [x for x in dict.fromkeys(self.undelivered) if _name(x) not in known]
        trace = self._cursor.trace
        queue = [trace.initial, *(step.target for step in trace.steps if step.target)]
        visited = set(queue)
        for state in islice(queue, NEARBY_STATES):  # the list grows during the loop
            sent = [each.message for each in envelopes_of(self.model, state.flight)]
            missing = [x for x in missing if not any(any(map(test, sent)) for test in matchers(x))]
            if not missing:
                break
            for step in successors(self.model, state):
                if step.target and step.target not in visited:
                    visited.add(step.target)
                    queue.append(step.target)
        return [*map(_name, missing)]


def _name(kind: object) -> str:
    return getattr(kind, "__name__", str(kind))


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
