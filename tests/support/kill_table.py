"""The kill tables in docs/reference/zoo.md: which property kills which mutant.

``make kill-table`` regenerates them.
"""

from collections.abc import Iterable
from dataclasses import dataclass, replace

from paxiom.model_check.explore.engine import explore
from paxiom.model_check.explore.result import Verdict
from paxiom.model_check.model.model import Model
from paxiom.model_check.protocols.bug import Bug
from paxiom.model_check.protocols.multi_paxos.model import multi_paxos
from paxiom.model_check.protocols.raft.model import raft
from paxiom.model_check.protocols.vr.model import vr
from paxiom.model_check.protocols.zoo import BUGS
from paxiom.spec.properties import multi_paxos as multi_paxos_spec
from paxiom.spec.properties import raft as raft_spec
from paxiom.spec.properties import vr as vr_spec
from paxiom.spec.property import Kind, Property
from support.checkout import SOURCE

PAGE = SOURCE / "docs/reference/zoo.md"
END = "<!-- end of table -->\n"
MAX_STATES = 1_000_000  # a property not violated within this limit is inconclusive
UNKNOWN = "?"

Kills = dict[str, str]  # the cells of one mutant's column, by property


def without(model: Model, violated: Iterable[str]) -> Model:
    """Drop the ``violated`` properties and all reachability properties."""
    kept = [p for p in model.properties if p.kind is not Kind.REACHABLE and p.name not in violated]
    return replace(model, properties=tuple(kept))


def parsed(text: str) -> dict[str, Kills]:
    """Parse the output of ``Table.lines`` into the non-empty cells of each mutant."""
    cells = [
        [cell.strip() for cell in line.split("|")[1:-1]]
        for line in text.splitlines()
        if line.startswith("|")
    ]
    (_, *numbers), _, *rows = cells
    return {
        number: {row[0]: row[column] for row in rows if row[column]}
        for column, number in enumerate(numbers, start=1)
    }


@dataclass(frozen=True)
class Table:
    """The mutants of a protocol, and the properties that might kill them."""

    protocol: str
    bugs: tuple[Bug, ...]
    safety: tuple[Property, ...]

    @property
    def names(self) -> list[str]:
        """The names of the properties."""
        return [prop.name for prop in self.safety]

    @property
    def begin(self) -> str:
        """The marker before the table."""
        return f"<!-- table: {self.protocol}, tests/support/kill_table.py -->\n"

    def kills(self, bug: Bug) -> Kills:
        """Return the length of a shortest counterexample for each property that kills ``bug``.

        A breadth-first search stops at the first level that violates a remaining property, and
        ignores dropped ones. Dropping each property once it is violated therefore gives the same
        lengths as checking each alone.
        """
        found: Kills = {}
        while True:
            limit = MAX_STATES if found else None  # the first search is known to find a violation
            result = explore(without(bug.mutant_model(), found), max_states=limit, shortest=True)
            if result.violation is None:
                break
            found[result.violation.name] = str(len(result.violation.trace))
        if result.verdict is not Verdict.HOLDS:
            found |= {name: UNKNOWN for name in self.names if name not in found}
        return found

    def lines(self, table: dict[str, Kills]) -> str:
        """Format one row per property, whose names are too long for columns."""
        head = f"| | {' | '.join(table)} |\n|---|{'---:|' * len(table)}\n"
        return head + "".join(
            f"| {name} | {' | '.join(found.get(name, '') for found in table.values())} |\n"
            for name in self.names
        )

    def idle(self, table: Iterable[Kills]) -> list[str]:
        """Return the properties that are not known to kill any mutant."""
        killers = {name for found in table for name, length in found.items() if length != UNKNOWN}
        return [name for name in self.names if name not in killers]

    def section(self, table: dict[str, Kills]) -> str:
        """Return the text that belongs between the markers."""
        names = ", ".join(self.idle(table.values())) or "none"
        return f"\n{self.lines(table)}\nProperties that kill no mutant here: {names}.\n\n"

    def written(self) -> str:
        """Return the text that is currently between the markers."""
        return PAGE.read_text().split(self.begin)[1].split(END)[0]

    def write(self) -> None:
        """Regenerate the table."""
        table = {bug.number: self.kills(bug) for bug in self.bugs}
        before, rest = PAGE.read_text().split(self.begin)
        after = rest.split(END, 1)[1]
        PAGE.write_text(f"{before}{self.begin}{self.section(table)}{END}{after}")


def _bugs_of(model: object) -> tuple[Bug, ...]:
    found = (bug for bug in BUGS if bug.model is model and "liveness" not in bug.found_at)
    return tuple(sorted(found, key=lambda bug: bug.number))


RAFT = Table("Raft", _bugs_of(raft), raft_spec.SAFETY)
MULTI_PAXOS = Table("Multi-Paxos", _bugs_of(multi_paxos), multi_paxos_spec.SAFETY)
VR = Table("Viewstamped Replication", _bugs_of(vr), vr_spec.SAFETY)
TABLES = (RAFT, MULTI_PAXOS, VR)


if __name__ == "__main__":
    for each in TABLES:
        each.write()
