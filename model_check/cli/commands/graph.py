"""The command ``paxiom graph``."""

import sys
from contextlib import redirect_stdout
from typing import Annotated

from cyclopts import Parameter

from paxiom.model_check.cli.options import ModelArgs, OutputFile, Quantity, require_model
from paxiom.model_check.cli.output import write_out
from paxiom.model_check.traces.export import formats, state_graph


def graph(
    *model: ModelArgs,
    form: Annotated[str | None, Parameter(name="--format")] = None,
    out: Annotated[OutputFile | None, Parameter(alias="-o")] = None,
    max_states: Quantity = state_graph.MAX_STATES,
) -> None:
    """Export the state graph of MODEL, for Graphviz or another graph viewer.

    The graph has every state within the model's bounds; no reduction is applied.

    Exit codes: 0 success; 2 invalid command or model, or too many states.

    :param form: dot or graphml; default: inferred from the name of the output file, or dot on
        standard output.
    :param out: Write to this file instead of standard output.
    :param max_states: Fail if the model has more states than this.
    """
    default = None if out else "dot"
    suffixes = {name: f".{name}" for name in state_graph.FORMATS}
    chosen = formats.choose(form or default, out, suffixes)
    with redirect_stdout(sys.stderr):
        target = require_model(model)
        with target.locating_errors():
            digraph = state_graph.state_graph(target.model(), max_states)
    write_out(state_graph.FORMATS[chosen](digraph), out)
