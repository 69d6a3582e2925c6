"""Small programs that speak the node protocol, or fail to."""

import re
import sys
from pathlib import Path
from textwrap import dedent, indent

from paxiom.impl.names import node_ids
from paxiom.model_check.adapters.processes import Processes
from support.checkout import SOURCE

PRELUDE = "import json, os, sys, time\n"
HELLO = "print('{\"protocol\": 1}', flush=True)\n"
# The body handles ``event``, and may change ``node``, ``effects`` and ``reply``.
LOOP = """
for line in sys.stdin:
    event, effects = json.loads(line), []
    kind = event["type"]
    if kind == "init":
        name, node = event["node_id"], {{"count": 0}}
    reply = {{"effects": effects, "show": node, "dump": node}}
{body}
    print(reply if isinstance(reply, str) else json.dumps(reply), flush=True)
"""


def script(folder: Path, source: str) -> list[str]:
    """Save a Python program, and return its command."""
    (file := folder / "program.py").write_text(PRELUDE + source)
    return [sys.executable, "-I", "-S", str(file)]


def looping(body: str, before: str = "") -> str:
    """Return the source of a node that runs ``body`` for each event."""
    return dedent(before) + "\n" + HELLO + LOOP.format(body=indent(dedent(body), "    "))


def processes(folder: Path, body: str, nodes: int = 1, before: str = "") -> Processes:
    """Return an adapter for a node that runs ``body`` for each event."""
    return Processes(script(folder, looping(body, before)), node_ids(nodes))


def documented_node() -> str:
    """Return the source of the example in the documentation."""
    page = (SOURCE / "docs" / "reference" / "node-protocol.md").read_text()
    return str(re.findall(r"```python\n(# node.py\n.*?)```", page, re.DOTALL)[0])
