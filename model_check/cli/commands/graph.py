"""The command ``paxiom graph``."""

from typing import Annotated

from cyclopts import Parameter

from paxiom.model_check.cli.options import ModelWords, OutputFile, require_model
from paxiom.model_check.cli.output import write_out
from paxiom.model_check.targets.search import Quantity, load_model
from paxiom.model_check.view.export import formats, state_graph


def graph(
    *model: ModelWords,
    form: Annotated[str | None, Parameter(name="--format")] = None,
    out: Annotated[OutputFile | None, Parameter(alias="-o")] = None,
    max_states: Quantity = state_graph.MAX_STATES,
) -> None:
    """Draw all states of MODEL and the steps between them, for Graphviz or a graph viewer.

    Every state within the bounds of the model is drawn, without symmetry reduction.

    Exit codes: 0 success, 2 the command or the model is wrong, or has too many states.

    :param form: Format: dot or graphml; default: that of the file, otherwise dot.
    :param out: Write to this file instead of standard output.
    :param max_states: Refuse to draw more states.
    """
    form = form or (None if out else "dot")
    form = formats.choose(form, out, {name: f".{name}" for name in state_graph.FORMATS})
    with load_model(*require_model(model)) as made:
        drawn = state_graph.state_graph(made, max_states)
    write_out(state_graph.FORMATS[form](drawn), out)
