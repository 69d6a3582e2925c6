"""A full disk, for the visited set of a transition system."""

import errno
import os
from collections.abc import Iterator
from contextlib import contextmanager
from typing import IO, Any

import pytest

from paxiom.model_check.explore.arrays import map_file
from paxiom.model_check.explore.transition_systems import visited


@contextmanager
def disk_with_room_for(items: int) -> Iterator[None]:
    """Refuse each file for an array with more items."""

    def map_if_small(file: IO[bytes], count: int, dtype: Any) -> Any:
        if count > items:
            raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC))
        return map_file(file, count, dtype)

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(visited, "map_file", map_if_small)
        yield
