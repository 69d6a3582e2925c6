"""The kill tables in docs/appendix/mutants.md: which property kills which mutant.

``make pages ARGS=--search`` regenerates them.
"""

from collections.abc import Iterable
from dataclasses import dataclass, replace

from paxiom.model_check.explore.engine import explore
from paxiom.model_check.explore.plan import Options
from paxiom.model_check.explore.result import Verdict
from paxiom.model_check.model.model import Model
from paxiom.model_check.protocols.multi_paxos.model import multi_paxos
from paxiom.model_check.protocols.raft.model import raft
from paxiom.model_check.protocols.vr.model import vr
from paxiom.spec.properties import multi_paxos as multi_paxos_spec
from paxiom.spec.properties import raft as raft_spec
from paxiom.spec.properties import vr as vr_spec
from paxiom.spec.property import Property
from support.models.mutants import KILLED, KnownMutant
from support.models.scripted_mutants import SCRIPTED

MAX_STATES = 1_000_000  # a property not violated within this limit is inconclusive
UNKNOWN = "?"

Kills = dict[str, str]  # the cells of one mutant's row, by property


def only(model: Model, names: set[str]) -> Model:
    """Drop all other properties."""
    return replace(model, properties=tuple(x for x in model.properties if x.name in names))


def parsed(text: str) -> dict[str, Kills]:
    """Parse the output of ``Table.lines`` into the non-empty cells of each mutant."""
    cells = [
        [cell.strip() for cell in line.split("|")[1:-1]]
        for line in text.splitlines()
        if line.startswith("|")
    ]
    (_, *properties), _, *rows = cells
    return {
        name: {prop: cell for prop, cell in zip(properties, row, strict=True) if cell}
        for name, *row in rows
    }


@dataclass(frozen=True)
class Table:
    """The mutants of a protocol, and the properties that might kill them."""

    mutants: tuple[KnownMutant, ...]
    safety: tuple[Property, ...]

    @property
    def names(self) -> list[str]:
        """The names of the properties."""
        return [prop.name for prop in self.safety]

    def kills(self, mutant: KnownMutant) -> Kills:
        """Return the length of a shortest counterexample for each property that kills ``mutant``.

        A breadth-first search stops at the first level that violates a remaining property, and
        ignores dropped ones. Dropping each property once it is violated therefore gives the same
        lengths as checking each alone.
        """
        found: Kills = {}
        while True:
            limit = MAX_STATES if found else None  # the first search is known to find a violation
            result = explore(
                only(mutant.mutant_model(), {*self.names} - {*found}),
                Options(max_states=limit, shortest=True),
            )
            if result.violation is None:
                break
            found[result.violation.name] = str(len(result.violation.trace))
        if result.verdict is not Verdict.HOLDS:
            found |= {name: UNKNOWN for name in self.names if name not in found}
        return found

    def lines(self, table: dict[str, Kills]) -> str:
        """Format one row per mutant."""
        head = f"| | {' | '.join(self.names)} |\n|---|{'---:|' * len(self.names)}\n"
        return head + "".join(
            f"| {mutant} | {' | '.join(found.get(name, '') for name in self.names)} |\n"
            for mutant, found in table.items()
        )

    def idle(self, table: Iterable[Kills]) -> list[str]:
        """Return the properties that are not known to kill any mutant."""
        killers = {name for found in table for name, length in found.items() if length != UNKNOWN}
        return [name for name in self.names if name not in killers]

    def section(self, table: dict[str, Kills]) -> str:
        """Return the text that belongs between the markers."""
        names = ", ".join(self.idle(table.values())) or "none"
        return f"{self.lines(table)}\nProperties that kill no mutant here: {names}.\n"

    def search(self) -> dict[str, Kills]:
        """Compute every row."""
        return {mutant.protocol.__name__: self.kills(mutant) for mutant in self.mutants}


def _mutants_of(model: object) -> tuple[KnownMutant, ...]:
    return tuple(
        mutant
        for mutant in KILLED
        if mutant.model is model
        and "liveness" not in mutant.arguments
        and mutant.name not in SCRIPTED
    )


RAFT = Table(_mutants_of(raft), (*raft_spec.SAFETY, raft_spec.no_node_is_retired))
TABLES = {
    "raft": RAFT,
    "multi-paxos": Table(
        _mutants_of(multi_paxos), (*multi_paxos_spec.SAFETY, multi_paxos_spec.no_node_is_retired)
    ),
    "vr": Table(_mutants_of(vr), vr_spec.SAFETY),
}
