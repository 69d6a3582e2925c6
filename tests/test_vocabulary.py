"""``from paxiom import Model``: what a user needs, and nothing loaded that is not used."""

import subprocess
import sys

import paxiom


def test_every_name_is_there() -> None:
    assert {"Model", "Protocol", "Send", "Step", "always", "check"} <= set(dir(paxiom))
    assert all(hasattr(paxiom, name) for name in dir(paxiom))


def test_a_protocol_loads_no_checker() -> None:
    code = """
import sys
import paxiom.impl.raft
from paxiom import NodeId
heavy = ("paxiom.model_check", "paxiom.spec", "paxiom.proofs", "numba", "numpy", "z3")
print([name for name in sys.modules if name.startswith(heavy)])
"""
    ran = subprocess.run(  # noqa: S603 - our own code
        [sys.executable, "-c", code], capture_output=True, text=True, check=True
    )

    assert ran.stdout == "[]\n"
