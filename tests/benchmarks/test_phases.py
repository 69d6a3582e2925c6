"""The benchmark of the runs in phases names its rows by their text."""

from phases import FURTHER, TUNING, rows_with


def test_each_flaw_names_exactly_one_sampled_row() -> None:
    rows = {flaw: rows_with(flaw[0], text) for flaw, text in (TUNING | FURTHER).items()}

    assert {flaw: len(found) for flaw, found in rows.items()} == dict.fromkeys(rows, 1)
