"""The restrictions of our models that no bound expresses, in the words that reports print."""

from collections.abc import Mapping, Sequence
from dataclasses import replace

from paxiom.impl.names import NodeId
from paxiom.model_check.model.derivation import Vacuous, noted, setting_of
from paxiom.model_check.model.model import Model
from paxiom.model_check.model.wording import worded

NO_REQUESTS_AFTER_GST = worded("no request arrives after GST", "requests_after_gst=0")
OPEN_SESSIONS = worded("the session of each client starts open", "open_sessions")
ONE_CALL = worded("each client makes one call, which it may retry", "calls=1")
LEASE_READS = worded("a leader reads locally only under the lease that it records", "lease_reads")
RETIRED_IS_DOWN = worded("a node that retires after a disk loss counts as down", "retired_is_down")
TWO_CHUNKS = worded("a snapshot is sent in two chunks", "chunks=2")


def assuming(model: Model, *assumptions: str) -> Model:
    """Add to the assumptions of a model."""
    return replace(model, assumptions=(*model.assumptions, *assumptions))


def with_vacuous(model: Model, remedies: Mapping[str, Sequence[str]]) -> Model:
    """Let reports name the properties that have nothing to check.

    ``remedies`` has the options that each property lacks, by its name. Most lack none.
    """
    vacuous = tuple(
        Vacuous(name, " ".join([model.name, *options]), setting_of(model))
        for name, options in remedies.items()
        if options
    )
    return noted(model, vacuous=vacuous) if vacuous else model


def only(nodes: Sequence[NodeId], action: str, identifier: str) -> str:
    """Return a phrase such as "only n1 and n2 may lead"."""
    names = " and ".join(", ".join(nodes).rsplit(", ", 1))
    return worded(f"only {names} may {action}", f"{identifier}={','.join(nodes)}")


def unread(outputs: str, *kinds: str) -> str:
    """Say that no property reads some outputs. tests/suite/test_outputs.py checks the ``kinds``."""
    return worded(f"no property reads {outputs}", f"unread={','.join(kinds)}")
