"""The status of the partial-order reduction, shared by the objects that fill the tables."""

from dataclasses import dataclass

from paxiom.model_check.model.environment import Network


@dataclass(slots=True)
class Reduction:
    """Whether a search is reduced, and whether an assumption of the reduction has failed."""

    network: Network
    enabled: bool
    unreduced_reason: str = ""  # why the reduction is unsound for this model, if it is
    misspeculated: bool = False  # whether an assumption has failed, so the search must restart

    @property
    def fills_inboxes(self) -> bool:
        """Whether each message occupies capacity forever, which makes every send visible."""
        return self.enabled and self.network.capacity is not None
