"""Makes the search evaluate a small transition system by columns, as it does a large one."""

from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

import pytest

from paxiom.model_check.explore.transition_systems import questions


@contextmanager
def following_small_blocks(share: float = 0.5) -> Iterator[None]:
    """Fail unless columns gave over ``share`` of the answers: plain calls would pass any test."""
    attempt = questions.Questions._attempt  # noqa: SLF001
    answers = Counter[bool]()
    obstacles = set[str]()

    def counted(
        self: questions.Questions, function: Any, block: Any, lanes: int, *others: Any
    ) -> Any:
        answer = attempt(self, function, block, lanes, *others)
        answers[answer is not None] += lanes.bit_count()
        obstacles.update(self.unfollowed)
        return answer

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(questions, "MIN_LANES", 1)
        patch.setattr(questions, "MIN_WORK", 10**9)
        patch.setattr(questions.Questions, "_attempt", counted)
        yield
    has_assert = any("assertion (test_" in text for text in obstacles)  # pytest has rewritten it
    assert has_assert or answers[True] > share * answers.total(), (answers, obstacles)
