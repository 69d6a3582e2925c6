"""kafka.py: each published flaw is found, and the design with all three fixes holds."""

import pytest

from support.helpers.checkout import SOURCE
from support.helpers.command import Run

KAFKA = str(SOURCE / "examples" / "consensus" / "kafka.py")


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("options", "headline"),
    [
        ("--truncate hw --epochs 4", "VIOLATED  Controller + Broker: no loss, after 12 steps"),
        ("--truncate kip101", "VIOLATED  Controller + Broker: no divergence, after 13 steps"),
        pytest.param(
            "--no-fenced --brokers 3",
            "VIOLATED  Controller + Broker: no divergence, after 16 steps",
            marks=pytest.mark.slow,
        ),
        ("", "HOLDS"),
    ],
)
def test_the_verdicts_are_those_of_a_model_without_roles_or_choice(
    paxiom: Run, options: str, headline: str
) -> None:
    """The lengths come from an earlier model with one protocol, and a timer for each choice."""
    assert paxiom("check", KAFKA, *options.split()).out.startswith(headline)


def test_a_literal_parameter_accepts_only_its_values(paxiom: Run) -> None:
    ran = paxiom("check", KAFKA, "--truncate", "kip320")

    assert ran.code == 2
    assert "--truncate must be one of hw, kip101, kip279, not 'kip320'" in ran.err
