"""The worker processes that suites, sweeps, simulations and transition systems share."""

import os

import pytest
from loky import process_executor

from paxiom.model_check.explore.workers.processes import local_tasks


@pytest.mark.thorough
def test_a_worker_that_has_grown_is_replaced_without_a_warning(
    recwarn: pytest.WarningsRecorder,
) -> None:
    """If warnings are errors, as in many projects' tests, that warning would end the pool."""

    def seem_to_grow() -> int:
        vars(process_executor).update(_MAX_MEMORY_LEAK_SIZE=-1e12, _MEMORY_LEAK_CHECK_DELAY=-1)
        return os.getpid()

    with local_tasks(seem_to_grow, 1) as submit:
        tasks = [submit() for _ in range(3)]
        first, _, last = (task.result(timeout=60) for task in tasks)

    assert first != last
    assert [str(each.message) for each in recwarn] == []
