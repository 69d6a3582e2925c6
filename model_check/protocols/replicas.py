"""Models of replicated services, whose nodes are shared of a service on a server."""

from paxiom.model_check.model.model import Bound


def of_server(bound: Bound) -> Bound:
    """Apply a bound on servers to copies."""
    return Bound(bound.name, lambda node: bound.within(node.server))
