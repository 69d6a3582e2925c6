"""The reductions of a check of progress agree with ``--reference`` on random models."""

from collections import Counter
from typing import NamedTuple

from paxiom import Verdict
from paxiom.model_check.base.errors import ModelError
from paxiom.model_check.explore import check, duplicates
from paxiom.model_check.explore.diagnostics.gaps import all_gaps
from paxiom.model_check.explore.engine import handover
from paxiom.model_check.explore.liveness.lasso import check_lasso
from paxiom.model_check.explore.plan import Options
from paxiom.model_check.explore.rerun import Counterexample
from paxiom.spec.property import Kind
from support.helpers.sample_sizes import seeds_by_tier
from support.models.random import progress

MAX_STATES = 2_500  # the reference explorer gives up on a larger model, which is then left out
REFUSED = "refused"


class Outcome(NamedTuple):
    """What two searches must agree on."""

    verdict: object
    caveats: frozenset = frozenset()


def outcome_of(model, **options):
    try:
        result = check.search(model, Options(plain_first=False, workers=1, **options))
    except ModelError:
        return Outcome(REFUSED), None
    if result.violation:
        require_real(model, result.violation)
    gaps = all_gaps(model, result) if result else ()
    return Outcome(
        result.verdict, frozenset(gap.caveat.name for gap in gaps if gap.is_open)
    ), result


def require_real(model, violation):
    """The real handlers must take the steps of a counterexample, and its cycle must be fair."""
    claim = next(prop for prop in model.all_properties if prop.name == violation.property_name)
    again = Counterexample.of(model, violation)
    if claim.kind is not Kind.STAYS_REACHABLE:
        assert again.reproduced(model.without_caches())
    if violation.trace.cycle_start is not None:
        assert check_lasso(model, violation.trace, lambda _: True)[1]


def search_parts(model, reference):
    """A search that stops early may miss a violation, but any that it reports must be real."""
    for divisor in (8, 2) if reference.violation else ():
        got, _ = outcome_of(model, max_states=reference.states // divisor + 1)
        assert got.verdict in {Verdict.VIOLATED, Verdict.INCOMPLETE, REFUSED}


def compare(model, patch):
    """Compare each way to search a model with the reference, and return what was exercised."""
    expected, reference = outcome_of(model, reference=True, max_states=MAX_STATES)
    if reference is None or reference.stopped:
        return []
    if reference.violation and reference.liveness and not reference.liveness.properties:
        return []  # it was found in a part of the graph, which may be infinite
    seen = [expected.verdict]
    limit = {"max_states": 20 * MAX_STATES}

    def agrees(**options):
        got, result = outcome_of(model, **limit | options)
        # A violation may end a search before it meets what makes it refuse a model.
        if got.verdict == REFUSED and reference.violation:
            return None
        assert got == expected
        return result

    if model.after_gst and not reference.violation:
        whole = agrees(reduce=False, symmetry=False)
        assert whole.states_after_gst == reference.states_after_gst
        assert (whole.liveness and whole.liveness.properties) == (
            reference.liveness and reference.liveness.properties
        )
    if reduced := agrees():
        seen += ["symmetric"] * (reduced.symmetry_after_gst > 1)
        seen += ["less symmetric"] * (
            bool(reduced) and reduced.symmetry_after_gst < reduced.symmetry
        )
    if model.after_gst:
        reduced = agrees(symmetry=False)
    if reduced and reduced.states < reference.states and not model.empty_at_gst:
        seen.append("dead messages")
    search_parts(model, reference)
    if model.empty_at_gst:
        with patch.context() as eager:
            eager.setattr(handover, "BUDGET", 0)
            eager.setattr(duplicates, "FIRST_ATTEMPT", 1)
            eager.setattr(duplicates, "SHARE", 1_000)
            if early := agrees():
                seen += ["covering"] * early.covering + ["duplicates"] * early.has_duplicates
    return seen


def compare_all(draw, seeds, patch):
    seen = Counter()
    for seed in seeds:
        try:
            seen.update(compare(draw(seed), patch))
        except Exception as error:
            error.add_note(f"seed {seed}")
            raise
    return seen


@seeds_by_tier(thorough=45, slow=600)
def test_random_models_with_gst(seeds, monkeypatch):
    seen = compare_all(progress.with_gst, seeds, monkeypatch)

    assert seen.keys() >= {
        Verdict.HOLDS,
        Verdict.VIOLATED,
        "dead messages",
        "covering",
        "duplicates",
    }
    assert seen.keys() >= {"symmetric", "less symmetric"}


@seeds_by_tier(thorough=60, slow=900)
def test_random_models_with_temporal_properties(seeds, monkeypatch):
    seen = compare_all(progress.without_gst, seeds, monkeypatch)

    assert seen.keys() >= {Verdict.HOLDS, Verdict.VIOLATED, "dead messages"}
