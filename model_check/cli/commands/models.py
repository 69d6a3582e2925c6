"""The command ``paxiom models``."""

from collections.abc import Iterator
from typing import Annotated

from cyclopts import Parameter
from rich.text import Text

from paxiom.model_check.base.layout import hang, rows
from paxiom.model_check.cli.model_options import show_model
from paxiom.model_check.cli.output import show
from paxiom.model_check.protocols import MODELS

FAMILIES = {  # the title of each protocol family, by package name
    "ben_or": "Ben-Or (randomized)",
    "generals": "Byzantine generals",
    "hotstuff": "HotStuff",
    "multi_paxos": "Multi-Paxos",
    "paxos": "Single-decree Paxos",
    "pbft": "PBFT",
    "raft": "Raft",
    "register": "Atomic register",
    "vr": "Viewstamped Replication",
    "zab": "Zab",
    "zyzzyva": "Zyzzyva",
}


def models(name: Annotated[str | None, Parameter(name="NAME")] = None, /) -> None:
    """List the built-in models, or describe one and its options.

    :param name: A built-in model, FILE.py:NAME, or spec:SPEC.
    """
    if name is None:
        show(_overview)
    else:
        show_model(name)


def _overview(width: int) -> Iterator[Text]:
    """List the models, one row per protocol family."""
    families: dict[str, list[str]] = {}
    for name, module in sorted(MODELS.items()):
        families.setdefault(module.partition(".")[0], []).append(name)
    yield from rows(
        ((FAMILIES.get(key, key), ", ".join(names)) for key, names in families.items()), width
    )
    yield Text()
    yield from hang("", "`paxiom models NAME` describes a model and its options.", width)
