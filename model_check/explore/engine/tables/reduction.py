"""The status of a search's reductions, shared by the objects that fill the tables."""

from dataclasses import dataclass

from paxiom.model_check.explore.plan import against_larger_budgets, against_partial_order
from paxiom.model_check.model.model import Model


@dataclass(slots=True)
class Reduction:
    """Whether a search is reduced, and whether an assumption of the reduction has failed.

    A reduced search uses as much as is sound for its model: it may drop dead messages, merge steps,
    or both.
    """

    model: Model
    enabled: bool
    unreduced_reason: str = ""  # why no reduction is sound for this model, if none is
    misspeculated: bool = False  # whether an assumption has failed, so the search must restart

    @property
    def merges_steps(self) -> bool:
        """Whether the search takes macro-steps."""
        return self.enabled and not against_partial_order(self.model)

    @property
    def skips_spending(self) -> bool:
        """Whether the search leaves out the steps that change only the budgets.

        The budgets also hold the clocks, and one clock's tick can enable another's.
        """
        return self.merges_steps and not (self.model.skew or against_larger_budgets(self.model))

    @property
    def fills_inboxes(self) -> bool:
        """Whether each message occupies capacity forever, which makes every send visible."""
        return self.enabled and self.model.network.capacity is not None

    def give_up(self, reason: str) -> None:
        """Have the search restart without any reduction."""
        self.unreduced_reason = reason
        self.misspeculated = True
