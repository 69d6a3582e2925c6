"""Every kind of check, on a model that it cannot finish. test_watch.py stops each in every way."""

import json
import logging
import os
import signal
import sys
from collections.abc import Callable
from functools import partial
from math import inf
from pathlib import Path
from threading import Timer
from time import monotonic
from typing import NamedTuple

from paxiom import Run, check, replay, simulate, verify
from paxiom.model_check.explore import watch
from paxiom.model_check.explore.engine import handover
from paxiom.model_check.explore.interrupts import treat_sigterm_as_ctrl_c
from paxiom.model_check.explore.reference import plain
from paxiom.model_check.explore.transition_systems import batched
from paxiom.model_check.explore.walks import series, side
from support.models import demanding
from support.models.demanding import (
    costly_property,
    nodes,
    shared,
    temporal,
    unexplained_log,
    with_costly_rows,
)


class Kind(NamedTuple):
    """A kind of check.

    Attributes:
        function: The public function that makes it.
        arguments: Given a demand and a directory, returns the model and any further arguments.
        modules: The modules of model_check that watch it, and that no other kind need reach.
        options: For the function.
        settings: The constants that lead to this kind at once, each with its module and value.
        counts_states: Whether the limit on states ends it, if the function has that limit.
        has_memory: Whether the limit on memory applies. A suite leaves that to its rows.
        stores_states: Whether it keeps the ballast of its states, and so fills a real memory.
        is_divisible: Whether it can stop between two timers of one local state.
        searches: How many searches it makes, each of which has the whole limit on time.
        has_workers: Whether it needs other processes, which no scripted clock can reach.
    """

    function: Callable
    arguments: Callable
    modules: tuple[str, ...] = ()
    options: dict = {}  # noqa: RUF012 - it is never changed
    settings: tuple = ()
    counts_states: bool = True
    has_memory: bool = True
    stores_states: bool = True
    is_divisible: bool = True
    searches: int = 1
    has_workers: bool = False

    def run(self, demand, directory, patch, **limits):
        """Make the check. ``patch`` sets an attribute."""
        for setting in ((plain, "MAX_WORK", 0), *self.settings):
            patch(*setting)
        options = {
            name: directory / name if value is IN_DIRECTORY else value
            for name, value in self.options.items()
        }
        if self.function is replay and "max_memory" in limits:  # it has only the default
            patch(watch, "default_max_memory", partial(int, limits.pop("max_memory")))
        if self.function is not replay:
            options.setdefault("workers", 2 if self.has_workers else 1)
        return self.function(*self.arguments(demand, directory), **options, **limits)


IN_DIRECTORY = object()  # in place of a path
SIGNAL_SECONDS = 8


def of(build):
    return lambda demand, _: [build(demand)]


def with_log(build):
    return lambda demand, directory: [build(demand), unexplained_log(directory)]


SILENT = {"logged": lambda _: None}
REFERENCE = {"reference": True}
ENDLESS = {"walks": 10**9}
STAGE = partial(Kind, check, counts_states=False, stores_states=False)

KINDS = {
    "reference": Kind(
        check,
        of(nodes),
        ("explore/reference/explorer", "explore/levels", "explore/check"),
        REFERENCE,
    ),
    "plain": Kind(check, of(nodes), settings=((plain, "MAX_WORK", inf),), counts_states=False),
    "onwards from a run": Kind(check, of(lambda demand: Run(nodes(demand)))),
    "engine": Kind(check, of(nodes), ("explore/engine/explorer", "explore/verdict_checks")),
    "engine with a checkpoint": Kind(
        check, of(nodes), options={"checkpoint": IN_DIRECTORY}, is_divisible=False
    ),
    "side walks": Kind(
        check,
        of(nodes),
        settings=((side, "FIRST_WALKS", 2), (side, "SHARE", 1e6)),
        counts_states=False,
    ),
    "existing code": Kind(check, of(demanding.existing_code)),
    "covering": Kind(
        check,
        of(demanding.duplicating),
        ("explore/engine/covering/search",),
        settings=((handover, "BUDGET", 0),),
    ),
    "batched": Kind(check, of(shared), ("explore/transition_systems/batched",)),
    "batched with a checkpoint": Kind(check, of(shared), options={"checkpoint": IN_DIRECTORY}),
    "initial states": Kind(check, of(partial(shared, starts=10**5)), counts_states=False),
    "after GST": Kind(check, of(demanding.with_gst)),
    "fair runs before a search": Kind(
        check, of(temporal), settings=((plain, "MAX_WORK", 1),), counts_states=False
    ),
    "graph of the reference": STAGE(of(costly_property), options=REFERENCE),
    "graph of the engine": STAGE(of(costly_property)),
    "graph of the batched search": STAGE(of(partial(costly_property, is_shared=True))),
    "uniform walks": Kind(
        simulate, of(nodes), ("explore/walks/uniform",), ENDLESS | {"fault_one_in": 20}
    ),
    "mixed walks": Kind(
        simulate, of(nodes), ("explore/walks/mixed", "explore/walks/simulate"), ENDLESS
    ),
    "fair runs": Kind(
        simulate, of(temporal), ("explore/walks/weighted", "explore/walks/serial"), ENDLESS
    ),
    "direct walks": Kind(simulate, of(shared), ("explore/walks/direct",), ENDLESS),
    "initial states of walks": Kind(simulate, of(partial(shared, starts=10**5))),
    "exported walks": Kind(simulate, of(nodes), options={"walks": 9_999, "itf": IN_DIRECTORY}),
    "log of nodes": Kind(replay, with_log(nodes), ("logs/check",), SILENT),
    "log of shared variables": Kind(replay, with_log(shared), options=SILENT),
    "suite": Kind(check, of(demanding.with_suite), ("suites/schedule",), {"suite": True}),
    "sweep": Kind(check, of(demanding.with_suite), options={"sweep": True}, counts_states=False),
    "rows of a suite": STAGE(of(with_costly_rows), options={"suite": True}, has_memory=False),
    "rows of a sweep": STAGE(of(with_costly_rows), options={"sweep": True}, has_memory=False),
    "verify": Kind(
        verify, of(demanding.refining), counts_states=False, stores_states=False, searches=3
    ),
    "batched with workers": Kind(
        check, of(shared), settings=((batched, "START_STATES", 1),), has_workers=True
    ),
    "walks with workers": Kind(
        simulate, of(nodes), (), ENDLESS, ((series, "SERIAL_SECONDS", 0),), has_workers=True
    ),
    "suite with workers": Kind(
        check, of(demanding.with_suite), options={"suite": True}, has_workers=True
    ),
    "engine on Ray": Kind(
        check, of(nodes), ("explore/engine/on_ray",), {"ray": ""}, has_workers=True
    ),
}


def main(name, demand, limits, signal_name):
    """Make a check on the real machine. Print why it stopped, and how many seconds too late."""
    clocks = []
    start_clock = watch.Clock.__init__
    watch.Clock.__init__ = lambda *given: clocks.append(given[0]) or start_clock(*given)
    logging.disable()
    treat_sigterm_as_ctrl_c()
    due = monotonic() + SIGNAL_SECONDS
    if signal_name:
        Timer(SIGNAL_SECONDS, os.kill, [os.getpid(), signal.Signals[signal_name]]).start()
    report = KINDS[name].run(demanding.Demand(**demand), Path.cwd(), setattr, **limits)
    late = monotonic() - due if signal_name else clocks[0].seconds - limits.get("max_seconds", inf)
    reasons = sorted({part.stopped for part in report.walk() if part.stopped})
    print(json.dumps([report.verdict.name, reasons, late]))  # noqa: T201


if __name__ == "__main__":
    main(*json.loads(sys.argv[1]))
