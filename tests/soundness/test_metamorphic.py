"""Changes to a random model that keep its verdicts, or at least its violations.

Both explorers share the code where two features meet, so comparing them cannot test it. These
relations need no oracle. A failure names a seed, and ``render(describe(seed))`` is its model.
"""

import json
import re
import shlex
from collections import Counter, defaultdict
from collections.abc import Callable, Iterator
from dataclasses import fields, replace
from functools import cache
from itertools import count, islice, product
from random import Random
from typing import Any

import pytest

from paxiom import Delivery, Faults, Model, ModelError, Network, Requests, Verdict
from paxiom.model_check.base.command_line import flags
from paxiom.model_check.explore.check import search
from paxiom.model_check.explore.engine.covering.search import CoveringSearch
from paxiom.model_check.explore.result import Result
from paxiom.model_check.parameters.options import spelling
from paxiom.model_check.targets.target import Target
from paxiom.spec.property import Kind, Subject
from support.helpers.command import Run, refused, write
from support.helpers.explorers import whole_graphs_only, with_keywords
from support.models.random.descriptions import Description, describe
from support.models.random.protocols import NAMES
from support.models.random.renderings import Style, model_functions, render
from support.oracles.compare_covering import calls_of, check_covering_first, is_supported

MAX_STATES = 2_000  # a third of that for the searches that run in plain Python
Verdicts = dict[str, Verdict]  # of the model, and of each property that the search decided
Seeded = tuple[int, Description]
description, check_alone = cache(describe), with_keywords(search, workers=1)


def batches(*, quick: int, thorough: int, size: int = 10) -> pytest.MarkDecorator:
    """Divide the models of a test among the tiers. The slow one has as many again."""
    starts, end = range(quick, quick + thorough, size), quick + thorough
    cases = [
        pytest.param(range(quick)),
        *(pytest.param(range(at, at + size), marks=pytest.mark.thorough) for at in starts),
        pytest.param(range(end, end + thorough), marks=pytest.mark.slow),
    ]
    return pytest.mark.parametrize("batch", cases, ids=lambda each: f"{each[0]}-{each[-1]}")


def drawn_for(batch: range, applies: Callable[[Description], object] = bool) -> Iterator[Seeded]:
    found = ((seed, drawn) for seed in count() if applies(drawn := description(seed)))
    return islice(found, batch.start, batch.stop)


@whole_graphs_only()
def verdicts(
    model: Model, explore: Callable[..., Result] = check_alone, **options: Any
) -> Verdicts:
    """Return nothing unless the search completes. Reaching a goal violates its negation."""
    limit = MAX_STATES // 3 if model.after_gst or model.rounds else MAX_STATES
    result = explore(model, max_states=limit, **options)
    if result.stopped:
        return {}
    temporal = result.liveness.properties if result.liveness else {}
    found = {"model": result.verdict} | {name: each.verdict for name, each in temporal.items()}
    if result.violation and result.violation.name not in temporal:
        return found | {result.violation.name: Verdict.VIOLATED}
    for name, is_reached in result.examples.items():
        found[name] = Verdict.VIOLATED if is_reached else Verdict.HOLDS
    checked = model.properties if result.violation else model.all_properties
    return found | {p.name: Verdict.HOLDS for p in checked if p.kind in (Kind.ALWAYS, Kind.STEP)}


def unreduced(drawn: Description) -> Verdicts:
    return verdicts(render(drawn), symmetry=False, reduce=False)


@cache
def expected(seed: int) -> Verdicts:
    return unreduced(description(seed))


def assert_same(
    seed: int, search: Callable[..., Verdicts], *arguments: Any, **options: Any
) -> None:
    """Compare a search with the unreduced search of the seed's model, if both complete."""
    if expected(seed) and (found := search(*arguments, **options)):
        assert found == expected(seed), f"seed {seed}"


def is_protocol(drawn: Description) -> bool:
    return not drawn.is_system


def is_temporal(drawn: Description) -> bool:
    """Whether the model has a temporal property that is not confined to the time after GST."""
    return any(each.kind.is_temporal for each in drawn.properties)


# --- symmetry and reduction --------------------------------------------------------------------


def with_symmetry(drawn: Description, **options: bool) -> Verdicts:
    """Return nothing if the model is asymmetric, and rejected for that."""
    try:
        return verdicts(render(drawn), **options)
    except ModelError as error:
        if drawn.is_asymmetric and "symmetry=" in str(error):
            return {}
        raise


@batches(quick=2, thorough=30)
def test_symmetry_changes_no_verdict(batch: range) -> None:
    for seed, drawn in drawn_for(batch, lambda each: each.nodes_alike or each.values_alike):
        assert_same(seed, with_symmetry, drawn, reduce=bool(seed % 2))


def can_lose_symmetry(drawn: Description) -> bool:
    """Whether the search uses a symmetry of two nodes, which a third can tell apart."""
    is_used = drawn.nodes_alike and not (drawn.is_asymmetric or drawn.gst or is_temporal(drawn))
    return is_used and drawn.has_free_network and len(drawn.groups) > 1


@batches(quick=5, thorough=200, size=50)
def test_a_false_symmetry_is_rejected_or_changes_no_verdict(batch: range) -> None:
    for seed, drawn in drawn_for(batch, can_lose_symmetry):
        first, *alike = drawn.protocol.nodes
        one, goals = alike[seed % 2], (p for p in drawn.properties if p.kind is Kind.REACHABLE)
        differences: list[dict[str, Any]] = [
            {"faults": Faults(crashes=1, nodes=(one,))},
            {"requests": (Requests(nodes=(one,), commands=NAMES),)},
            *[{"network": replace(drawn.network, partitioned=((first, one),))}] * 8,
        ]
        variant = replace(drawn, properties=tuple(goals), **differences[seed % 10])
        if found := with_symmetry(variant):
            assert unreduced(variant) in (found, {}), f"seed {seed}"


@batches(quick=1, thorough=20)
def test_reduction_changes_no_verdict(batch: range) -> None:
    for seed, drawn in drawn_for(batch, is_protocol):
        assert_same(seed, verdicts, render(drawn), symmetry=False)


def can_be_covered(drawn: Description) -> bool:
    is_duplicating = is_protocol(drawn) and drawn.network.delivery is Delivery.DUPLICATING
    return is_duplicating and not drawn.is_asymmetric and is_supported(render(drawn))


@batches(quick=1, thorough=10)
def test_the_covering_search_changes_no_verdict(batch: range) -> None:
    with calls_of(CoveringSearch, "run") as finished:
        for seed, drawn in drawn_for(batch, can_be_covered):
            assert_same(seed, verdicts, render(drawn), check_covering_first)

    assert finished


# --- other ways to write the same model --------------------------------------------------------


def assert_style_is_irrelevant(seed: int, style: Style) -> None:
    drawn = description(seed)
    assert_same(seed, verdicts, render(drawn, style), symmetry=not drawn.is_asymmetric)


@batches(quick=3, thorough=60)
def test_strings_as_node_names_change_no_verdict(batch: range) -> None:
    for seed in batch:
        assert_style_is_irrelevant(seed, Style(plain_names=True))


@batches(quick=4, thorough=40)
def test_order_and_names_change_no_verdict(batch: range) -> None:
    for seed in batch:
        assert_style_is_irrelevant(seed, Style(renamed=seed % 4 != 1, reordered=seed % 4 != 2))


@batches(quick=2, thorough=30)
def test_the_form_of_messages_changes_no_verdict(batch: range) -> None:
    for seed, _ in drawn_for(batch, is_protocol):
        assert_style_is_irrelevant(seed, Style(form="tuple" if seed % 2 else "string"))


# --- more behaviours ---------------------------------------------------------------------------


def with_one_more_fault(seed: int, drawn: Description) -> Description:
    kind = Random(seed).choice(drawn.fault_kinds)  # noqa: S311 - reproducible
    return replace(drawn, faults=replace(drawn.faults, **{kind: getattr(drawn.faults, kind) + 1}))


def can_lose_more(drawn: Description) -> bool:
    is_unordered = drawn.network.delivery is not Delivery.FIFO
    return drawn.has_free_network and is_unordered and not drawn.network.loses_any


def with_more_loss(seed: int, drawn: Description) -> Description:
    drops = None if seed % 2 else (drawn.network.drops or 0) + 1
    return replace(drawn, network=replace(drawn.network, lossy=True, drops=drops))


def is_plain_fifo(drawn: Description) -> bool:
    network = drawn.network
    is_plain = network.capacity is None and network.resets is None
    return network.delivery is Delivery.FIFO and is_plain


def without_order(drawn: Description) -> Description:
    return replace(drawn, network=replace(drawn.network, delivery=Delivery.ONCE))


def assert_violations_remain(seed: int, weaker: Description, *exempt: Kind) -> None:
    """A search leaves a property undecided only if it is incomplete or finds another violation."""
    model = render(weaker)
    found = verdicts(model, symmetry=not weaker.is_asymmetric) if expected(seed) else {}
    for prop in model.all_properties:
        if expected(seed).get(prop.name) is Verdict.VIOLATED and prop.kind not in exempt:
            assert found.get(prop.name) in (Verdict.VIOLATED, None), f"seed {seed}: {prop.name}"


@batches(quick=2, thorough=30)
def test_one_more_fault_keeps_every_violation(batch: range) -> None:
    for seed, drawn in drawn_for(batch, is_protocol):
        assert_violations_remain(seed, with_one_more_fault(seed, drawn))


@batches(quick=1, thorough=20)
def test_a_lossy_network_keeps_every_violation(batch: range) -> None:
    for seed, drawn in drawn_for(batch, can_lose_more):
        assert_violations_remain(seed, with_more_loss(seed, drawn))


@pytest.mark.parametrize("temporal", [True, False], ids=["temporal", "other"])
@batches(quick=1, thorough=20)
def test_an_unordered_network_keeps_every_violation_of_fifo(
    batch: range, *, temporal: bool
) -> None:
    for seed, drawn in drawn_for(batch, lambda d: is_plain_fifo(d) and is_temporal(d) is temporal):
        assert_violations_remain(seed, without_order(drawn), Kind.STAYS_REACHABLE)


# --- options -----------------------------------------------------------------------------------


def changed_by_options(seed: int, drawn: Description) -> Iterator[tuple[Description, list[str]]]:
    """Yield variants of a model, each with the options for the fields in which it differs."""
    variants = [with_one_more_fault(seed, drawn)]
    variants += [replace(drawn, faults=Faults(nodes=drawn.faults.nodes))] * bool(
        drawn.faults.limits
    )
    variants += [with_more_loss(seed, drawn)] if can_lose_more(drawn) else []
    variants += [without_order(drawn)] if is_plain_fifo(drawn) else []
    for variant in variants:
        options = {
            spelling(field.name): getattr(value, "value", value)
            for old, new in ((drawn.network, variant.network), (drawn.faults, variant.faults))
            for field in fields(new)
            if (value := getattr(new, field.name)) != getattr(old, field.name)
        }
        yield variant, shlex.split(flags(options))


@batches(quick=20, thorough=40, size=40)
def test_options_give_the_environment_that_is_written_out(batch: range) -> None:
    for seed, drawn in drawn_for(batch, is_protocol):
        for variant, options in changed_by_options(seed, drawn):
            for function in model_functions(drawn)[:2]:
                given, written = Target("random", function).model(*options), render(variant)
                assert (given.network, given.faults) == (written.network, written.faults), seed


MODULE = """
from support.models.random.descriptions import describe
from support.models.random.renderings import model_functions
in_body, in_signature, ambiguous = model_functions(describe({seed}))
"""


@batches(quick=1, thorough=10, size=5)
def test_the_command_checks_the_model_that_is_written_out(batch: range, paxiom: Run) -> None:
    for seed, drawn in drawn_for(batch, lambda each: is_protocol(each) and each.faults.limits):
        function = ("in_body", "in_signature", "in_body", "ambiguous")[seed % 4]
        variant, options = next(changed_by_options(seed, drawn))
        if function == "ambiguous":
            steps = 3 - drawn.protocol.steps
            variant = replace(drawn, protocol=replace(drawn.protocol, steps=steps))
            options = ["--workers", str(steps)]
        target = f"{write('drawn.py', MODULE.format(seed=seed))}:{function}"
        limit = f"--max-states={MAX_STATES}"
        ran = paxiom("check", target, *options, "--no-symmetry", limit, "--json")
        if function == "ambiguous" and ran.code == 2:
            assert "--workers" in refused(ran)
            continue
        given = json.loads(ran.out)
        written = check_alone(render(variant), symmetry=False, max_states=MAX_STATES)
        if not (written.stopped or given["stopped"]):
            assert given["verdict"] == written.verdict.value
            assert given["counts"]["states"] == written.states


# --- the generator -----------------------------------------------------------------------------

SEEDS = range(63)  # those that every test of a style has in CI
UNVARIED = {
    "_refinement": "set only by refined(), which needs a spec that the protocol implements",
    "_inherited": "derived from the properties before GST; see test_gst_oracle.py",
    "_skips_gst": "only adds a condition to the report",
    "accept": "changes no search; see test_could_not_fail.py",
    "_provenance": "changes no search",
    "_lifting": "set only by a search or a replay",
    "_caches": "not an argument",
    "_log": "set only by a search",
}


def varied_fields(seeds: list[int]) -> set[str]:
    seen = defaultdict[str, set[str]](set)
    for seed in seeds:
        model = render(description(seed), Style(renamed=seed % 4 != 1))
        for record in (model, model.network, model.faults):
            for field in fields(record):
                value = getattr(record, field.name)
                if field.name == "synchrony" and model.after_gst:
                    value = model.after_gst.synchrony
                seen[field.name].add(re.sub(r" at 0x\w+", "", repr(value)))
    return {name for name, values in seen.items() if len(values) > 1}


@pytest.mark.parametrize("searched", [False, pytest.param(True, marks=pytest.mark.thorough)])
def test_every_field_is_varied_or_listed_with_a_reason(*, searched: bool) -> None:
    names = {field.name for record in (Model, Network, Faults) for field in fields(record)}
    seeds = [seed for seed in SEEDS if not searched or expected(seed)]

    assert names - varied_fields(seeds) == UNVARIED.keys()


@pytest.mark.thorough
def test_most_searches_complete_and_their_verdicts_are_mixed() -> None:
    counts = defaultdict[object, Counter[Verdict]](Counter)
    for seed in SEEDS:
        drawn = description(seed)
        for prop in render(drawn).all_properties:
            if (verdict := expected(seed).get(prop.name)) is not None:
                stage = "after GST" if prop.name.startswith("after GST") else "protocol"
                stage = "system" if drawn.is_system else stage
                for category in (prop.kind, prop.subject, (stage, prop.kind.is_temporal)):
                    counts[category][verdict] += 1

    assert sum(bool(expected(seed)) for seed in SEEDS) > 0.8 * len(SEEDS)
    stages = product(("protocol", "after GST", "system"), (False, True))
    assert counts.keys() == {*Kind, *Subject, *stages}
    for name, seen in counts.items():
        assert min(seen[Verdict.HOLDS], seen[Verdict.VIOLATED]) > seen.total() / 6, name
