"""The compilation of the kernels."""

import runpy

import pytest

from paxiom.proofs.inference import kernels


def test_a_kernel_needs_no_writable_cache(monkeypatch: pytest.MonkeyPatch) -> None:
    def refuse(_: object) -> None:
        raise PermissionError

    monkeypatch.setattr("numba.core.caching._CacheLocator.ensure_cache_path", refuse)
    reloaded = runpy.run_path(kernels.__file__)

    assert reloaded["find_cube"].stats.cache_path is None
