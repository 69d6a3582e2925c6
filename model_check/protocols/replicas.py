"""Helpers for models whose nodes pair a protocol server with a replica of a service."""

from paxiom.model_check.model.environment import Bound


def of_server(bound: Bound) -> Bound:
    """Convert a bound on a server's state into a bound on the replica that contains the server."""
    return Bound(bound.name, lambda node: bound.within(node.server))
