"""The documentation shows what a user sees."""

import pytest


@pytest.fixture(autouse=True)
def as_for_a_user(plain_first: None) -> None:
    """Let small models be searched in plain Python."""
