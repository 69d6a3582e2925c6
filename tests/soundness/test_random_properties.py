"""The generators of random models draw each kind of property with each of its subjects.

No number of examples makes up for a form of property that a generator never draws.
"""

from collections.abc import Iterable
from itertools import product

from hypothesis import Phase, find, settings
from hypothesis import strategies as st

from paxiom import ModelError, Property, Subject, after_gst
from paxiom.spec.property import Kind
from support.models.random.descriptions import describe
from support.models.random.properties import message_properties, properties, temporal_properties
from support.models.two_node_rules import AfterOpening, letters

Form = tuple[Kind, Subject]


def forms_of(drawn: Iterable[Property]) -> set[Form]:
    return {(prop.kind, prop.subject) for prop in drawn}


def is_accepted(kind: Kind, subject: Subject, *, is_after_gst: bool) -> bool:
    premise = (lambda *_: True) if kind is Kind.LEADS_TO else None
    try:
        prop = Property("p", "", kind, subject, lambda *_: True, after=premise)
        if is_after_gst:
            after_gst(letters({}, monitor=AfterOpening()), prop)
        else:
            letters({}, prop, monitor=AfterOpening())
    except ValueError, ModelError:
        return False
    return True


def accepted(*, is_after_gst: bool = False) -> set[Form]:
    """Return the forms of property that a model accepts."""
    forms = product(Kind, Subject)
    return {form for form in forms if is_accepted(*form, is_after_gst=is_after_gst)}


def test_the_strategies_draw_every_form_of_property() -> None:
    """Their models have no GST. ``find`` raises unless it draws the last missing form."""
    expected = accepted()
    seen = set[Form]()
    drawn = st.tuples(
        properties(shown=True, history=True),
        temporal_properties(shown=True, history=True),
        message_properties(),
    )

    def completes(groups: tuple[tuple[Property, ...], ...]) -> bool:
        seen.update(*map(forms_of, groups))
        return seen >= expected

    fixed = settings(max_examples=1_000, phases=[Phase.generate], derandomize=True)
    find(drawn, completes, settings=fixed)

    assert seen == expected


def test_the_seeds_draw_every_form_of_property() -> None:
    protocols = [drawn for drawn in map(describe, range(400)) if not drawn.is_system]
    before = forms_of(prop for drawn in protocols for prop in drawn.properties)
    after = forms_of(prop for drawn in protocols if drawn.gst for prop in drawn.gst.properties)

    assert before | after == accepted() | accepted(is_after_gst=True)
