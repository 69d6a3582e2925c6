"""Helpers for models whose nodes pair a protocol server with a replica of a service."""

from paxiom.model_check.model.model import Bound


def of_server(bound: Bound) -> Bound:
    """Lift a bound on a server to the replica that contains it."""
    return Bound(bound.name, lambda node: bound.within(node.server))
