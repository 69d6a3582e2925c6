"""Lists of addresses as people type them: the values of ``--peers`` and ``--endpoints``.

Commas or line breaks separate the entries, and spaces around a name or an address mean nothing. So
``n1=a:1, n2 = b:1,`` has the two nodes ``n1`` and ``n2``.
"""

import re

from paxiom.impl.names import NodeId
from paxiom.impl.runtime.network.addresses import parse
from paxiom.model_check.base.errors import UserError

MISSING_COMMA = re.compile(r":\d+[\s;]+\S")  # more text follows a port


def parse_peers(text: str, option: str = "--peers") -> dict[NodeId, str]:
    """Return the address of each node in a list of NAME=HOST:PORT."""
    peers: dict[NodeId, str] = {}
    for entry in _entries(text, option):
        name, _, address = (part.strip() for part in entry.partition("="))
        if not (name and address and name.isprintable()):
            raise UserError(f"invalid entry {entry!r} in {option}; expected NAME=HOST:PORT")
        if name in peers:
            raise UserError(f"{option} lists {name} twice, at {peers[NodeId(name)]} and {address}")
        parse(address)  # rejects an invalid address
        peers[NodeId(name)] = address
    return peers


def parse_endpoints(text: str, option: str = "--endpoints") -> list[str]:
    """Return the addresses in a list of HOST:PORT. The value of ``--peers`` is such a list too."""
    addresses = [entry.split("=", 1)[-1].strip() for entry in _entries(text, option)]
    if not addresses:
        raise UserError(f"{option} is empty; expected HOST:PORT")
    for address in addresses:
        parse(address)
    return addresses


def _entries(text: str, option: str) -> list[str]:
    entries = [entry.strip() for entry in re.split(r"[,\n]", text) if entry.strip()]
    for entry in entries:
        if MISSING_COMMA.search(entry):
            raise UserError(f"{option} has {entry!r}: separate its entries with commas")
    return entries
