"""JSON values survive their conversion to Python values."""

import json
import pickle
from itertools import combinations

import pytest
from hypothesis import given
from hypothesis import strategies as st

from paxiom.model_check.adapters.processes.wire import encode, exact, frozen, parse
from paxiom.model_check.base.json_values import short, to_json

NUMBERS = "1", "true", "1.0", "1.00", "1e0", "0", "-0", "false", "0.1", "0.10000000000000000001"
SCALARS = *NUMBERS, "1e999", "18446744073709551617", "null", '"1"', '"\\ud800"'
TEXTS = (
    *SCALARS,
    *(f"[{each}]" for each in SCALARS),
    *(f'{{"value":{each}}}' for each in SCALARS),
    '{"a":1,"b":2}',
    '{"b":2,"a":1}',
    '{"type":"A","a":1}',
    '{"a":1,"type":"A"}',
    '{"type":1}',
    '{"type":""}',
    '{"type":"\\u0000 \\ud800"}',
    '{"type":"Object"}',
    "{}",
    "[]",
)
KEYS = "a-b", "a_b", "a b", "", "1", "from", "self", "mro", "_text", "__class__", "$", "é", "\n"
JSON = st.recursive(
    st.none() | st.booleans() | st.integers() | st.floats(-1e9, 1e9) | st.text('a"\\\né'),
    lambda inner: st.lists(inner) | st.dictionaries(st.sampled_from([*KEYS, "type"]), inner),
    max_leaves=8,
)


def test_different_texts_are_different_values_that_give_their_text_back() -> None:
    values = [exact(parse(text)) for text in TEXTS]

    assert [encode(each) for each in values] == [*TEXTS]
    assert [pair for pair in combinations(values, 2) if pair[0] == pair[1]] == []
    assert [*map(encode, pickle.loads(pickle.dumps(values)))] == [*TEXTS]  # noqa: S301 - our own


@pytest.mark.thorough
@given(JSON)
def test_any_value_round_trips(value: object) -> None:
    assert encode(exact(parse(json.dumps(value)))) == json.dumps(value, separators=(",", ":"))


def test_every_key_can_be_read_and_is_shown() -> None:
    record = frozen({key: number for number, key in enumerate(KEYS)})

    assert [record[key] for key in record] == [*range(len(KEYS))]
    assert record.a_b == KEYS.index("a_b")
    assert [*to_json(record).values()] == ["Object", *range(len(KEYS))]


def test_an_object_without_a_type_is_shown_with_its_keys() -> None:
    assert short(to_json(frozen({"match": 0, "next": 1}))) == "Object(match=0, next=1)"


def test_a_type_names_the_record() -> None:
    record = frozen({"type": "Vote", "log": [[1, "a"]]})

    assert (record.type, record["type"], record.log) == ("Vote", "Vote", ((1, "a"),))
    assert short(to_json(record)) == "Vote(((1, a),))"


@pytest.mark.parametrize("text", ["NaN", "[-Infinity]", '{"a":1,"a":2}'])
def test_what_could_not_be_given_back_is_rejected(text: str) -> None:
    with pytest.raises(ValueError, match=r"not a JSON number|duplicate key"):
        parse(text)
