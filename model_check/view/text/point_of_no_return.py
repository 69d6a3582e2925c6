"""The point of no return as text."""

from paxiom.model_check.analyses.point_of_no_return import PointOfNoReturn
from paxiom.model_check.view.text.layout import count


def no_return_text(point: PointOfNoReturn, steps: int) -> str:
    """Describe the point of no return of a trace with ``steps`` steps."""
    visited = count(point.states, "state")
    if point.step is None:
        return (
            f"Point of no return: step {point.doomed} at the latest; "
            f"{visited} were not enough to locate it exactly."
        )
    if point.step == steps:
        return f"Point of no return: the last step ({visited} visited)."
    where = f"step {point.step}" if point.step else "the initial state"
    return (
        f"Point of no return: {where}. From there every reachable state can still lead to the "
        f"violation ({visited} visited)."
    )
