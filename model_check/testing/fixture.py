"""The implementation of the ``model_check`` fixture."""

import os
import warnings
from collections.abc import Mapping
from dataclasses import dataclass, field, fields, replace
from inspect import isfunction
from pathlib import Path
from typing import Any, cast

import pytest

from paxiom.model_check.analyses.record import ModelCheckWarning, ResultRecord, record_of
from paxiom.model_check.explore.result import INTERRUPTED, Result, Verdict
from paxiom.model_check.explore.sweep.result import SweepResult
from paxiom.model_check.model.errors import UserError
from paxiom.model_check.model.json_values import plain
from paxiom.model_check.model.model import Model
from paxiom.model_check.model.ranges import ModelFunction
from paxiom.model_check.report.layout import WIDTH_PIPED, as_text
from paxiom.model_check.report.trace import files as trace_file
from paxiom.model_check.report.trace.format import TraceDocument
from paxiom.model_check.report.trace.text import trace_lines
from paxiom.model_check.report.viewer.page import page_of
from paxiom.model_check.targets.models import Target, describe_value
from paxiom.model_check.targets.search import SearchOptions, quantity, search, sweep
from paxiom.model_check.view.display import ResultDisplay
from paxiom.model_check.view.reports import baseline
from paxiom.model_check.view.reports.suites import CaseOutcome, ReportError, suite_of
from paxiom.model_check.view.text.result import verdict_lines

QUANTITY_OPTIONS = ("max_states", "max_memory")  # numbers that may have units: "10M"


def _parse_quantity(name: str, value: int | str) -> int:
    try:
        return quantity(str(value))
    except ValueError as error:
        raise ReportError(f"{name}: {error}") from None


def _share_of_cores() -> int | None:
    """Return this xdist worker's share of the cores, or None without xdist."""
    count = int(os.environ.get("PYTEST_XDIST_WORKER_COUNT", "1"))
    return max(1, (os.cpu_count() or 1) // count) if count > 1 else None


@dataclass
class ModelCheck:
    """The type of the ``model_check`` fixture. Call it with a model, once or several times.

    A violation fails the test, prints the counterexample and saves it in ``.paxiom``. Options go in
    the call, or in a ``model_check`` marker on the test, its class or its module.

    Example:
        >>> import pytest
        >>> from paxiom.protocols import raft
        >>> from paxiom.testing import ModelCheck
        >>> @pytest.mark.model_check(max_seconds=60)
        ... def test_raft(model_check: ModelCheck) -> None:
        ...     model_check(raft(nodes=3), max_states="10M")

    """

    item: pytest.Item
    artifacts: Path
    baseline: Path | None
    update: bool
    options: Mapping[str, Any]  # from the markers
    searches: int = field(default=0, init=False)

    def __call__(self, model: Model | ModelFunction, **options: Any) -> Result:
        """Check ``model``, and fail the test unless the verdict is HOLDS, or PASSED for a sweep.

        Args:
            model: The model to check; for a sweep, a model function.
            options: ``sweep``, ``symmetry``, ``reduce``, ``shortest``, ``reference``, ``workers``,
                ``max_states``, ``max_seconds`` and ``max_memory``, as in :func:`paxiom.check`;
                sizes may have units, such as ``"10M"``. ``allow_incomplete=True`` accepts a search
                that stops at a limit, and ``strict=True`` fails the test on any warning.

        Returns:
            The result of the search.

        """
        __tracebackhide__ = True
        self.searches += 1
        options = {**self.options, **options}
        allow_incomplete, strict = (
            options.pop(name, False) for name in ("allow_incomplete", "strict")
        )
        try:
            result = self._search(model, options)
            model = result.instance if isinstance(result, SweepResult) else cast("Model", model)
            record = record_of(model, result)
            self._report(record)
            failure = self._failure_message(
                record, allow_incomplete=allow_incomplete, strict=strict
            )
        except UserError as error:
            raise pytest.fail.Exception(str(error), pytrace=False) from None
        if failure:
            pytest.fail(failure, pytrace=False)
        for warning in record.warnings:
            warnings.warn(f"{model.name}: {warning}", ModelCheckWarning, stacklevel=2)
        return replace(result, display=ResultDisplay(model))

    @property
    def name(self) -> str:
        """The name of this search in the baseline."""
        suffix = f" ({self.searches})" if self.searches > 1 else ""
        return f"{self.item.nodeid}{suffix}"

    def _search(self, model: Model | ModelFunction, options: dict[str, Any]) -> Result:
        is_sweep = options.pop("sweep", False)
        if not is_sweep and not isinstance(model, Model):
            hint = ": call it, or pass sweep=True" if isfunction(model) else ""
            raise ReportError(f"model_check takes a Model, not {describe_value(model)}{hint}")
        option_names = [each.name for each in fields(SearchOptions)]
        if unknown := [name for name in options if name not in option_names]:
            available = ", ".join([*option_names, "sweep", "allow_incomplete", "strict"])
            raise ReportError(f"model_check has no option {unknown[0]}; it has {available}")
        if self.baseline:
            baseline.require_usable(self.baseline)
        workers = None if options.get("reference") else _share_of_cores()
        limits = {
            name: _parse_quantity(name, options[name])
            for name in QUANTITY_OPTIONS
            if name in options
        }
        search_options = SearchOptions(**{"workers": workers, **options, **limits})
        target = Target(self.name, model, self.item.path)
        if isinstance(model, Model) and not is_sweep:
            result = search(model, search_options, target=target)
        else:
            recorded = None if self.update else self.baseline
            repeat = baseline.configurations(recorded, self.name) if recorded else None
            result = sweep(target, (), search_options, repeat=repeat)
        if result.stopped == INTERRUPTED:
            raise KeyboardInterrupt
        return result

    def _report(self, record: ResultRecord) -> None:
        """Add the result to the report of the test, and so to pytest's JUnit file."""
        suite = suite_of(self.name, record)
        prefix = f"{self.searches}." if self.searches > 1 else ""
        for name, value in suite.metadata.items():
            self.item.user_properties.append((f"paxiom.{prefix}{name}", plain(value)))

    def _failure_message(
        self, record: ResultRecord, *, allow_incomplete: bool, strict: bool
    ) -> str:
        """Return the failure message, if any. Save a counterexample, or delete a stale one."""
        file = trace_file.file_stem(self.name, self.name)
        trace, page = (self.artifacts / f"{file}{suffix}" for suffix in (".json", ".html"))
        if record.trace:
            text = as_text(trace_lines(record.trace, WIDTH_PIPED))
            if record.sweep:
                text += f"\n\nConfiguration: {record.sweep.violating or 'the defaults'}"
            return f"{text}\n\n{_save(record.trace, trace, page)}"
        trace.unlink(missing_ok=True)
        page.unlink(missing_ok=True)
        if record.stopped:
            return "" if allow_incomplete else _incomplete_message(record)
        if record.verdict not in (Verdict.HOLDS, Verdict.PASSED) or (strict and record.warnings):
            return as_text(verdict_lines(record, WIDTH_PIPED))
        if self.baseline is None:
            return ""
        case = baseline.compare(self.baseline, self.name, record, update=self.update)
        if case.outcome is CaseOutcome.PASSED:
            return ""
        return f"{self.name} differs from the baseline {_relative(self.baseline)}:\n{case.detail}"


def _incomplete_message(record: ResultRecord) -> str:
    return (
        f"{as_text(verdict_lines(record, 2 * WIDTH_PIPED))}\nRaise the limit, make the bounds "
        "smaller, or accept an incomplete search: allow_incomplete=True"
    )


def _save(document: TraceDocument, trace: Path, page: Path) -> str:
    """Save a counterexample; return where it is, or why it could not be saved."""
    try:
        trace.parent.mkdir(parents=True, exist_ok=True)
        trace_file.save(document, trace)
        page.write_text(page_of(document), encoding="utf-8")
    except OSError as error:
        return f"Not saved: cannot write {error.filename}: {error.strerror}"
    return f"Saved: paxiom show {_relative(trace)}\nIn the browser: {_relative(page)}"


def _relative(path: Path) -> Path:
    return path.relative_to(Path.cwd()) if path.is_relative_to(Path.cwd()) else path
