"""How a service is replicated: options that are the same for all nodes."""

from dataclasses import dataclass
from typing import Annotated, Literal

from cyclopts import Parameter

from paxiom.impl.names import NodeId
from paxiom.impl.raft.witness import WitnessedRaft
from paxiom.impl.runtime.cluster import Cluster
from paxiom.impl.runtime.deploy.presets import PROTOCOLS, cluster
from paxiom.impl.service import Service, Sessions
from paxiom.model_check.model.model import UserError
from paxiom.model_check.targets.search import within

ProtocolName = Literal["raft", "raft-leases", "multi-paxos", "vr"]


@Parameter(name="*")
@dataclass(frozen=True, slots=True, kw_only=True)
class Replication:
    """How a service is replicated."""

    protocol: ProtocolName = "raft"
    """The protocol that keeps the log."""
    mutant: str | None = None
    """Leave out a rule, such as raft.is_of_current_term, or run a mutant: R18."""
    groups: Annotated[int, within(1, 64)] = 1
    """Deal the keys to this many groups, each with a log and a leader of its own."""
    witness: str = ""
    """A node that votes and has no data, or several: n3,n6."""

    @property
    def args(self) -> list[str]:
        """The same options as on the command line."""
        args = ["--protocol", self.protocol, "--groups", str(self.groups)]
        args += ["--mutant", self.mutant] if self.mutant else []
        return args + (["--witness", self.witness] if self.witness else [])

    def cluster(self, title: str, service: Service, nodes: tuple[NodeId, ...]) -> Cluster:
        """Return the cluster, or say why there is none."""
        if self.groups > 1 and not hasattr(service, "key"):
            raise UserError(
                f"{title} has no method key(operation), so its operations may need all of the "
                "data: it cannot be divided into groups"
            )
        without = find_without(self.mutant, self.protocol) if self.mutant else None
        witnesses = self.find_witnesses(nodes)
        return cluster(service, title, nodes, self.protocol, without, self.groups, witnesses)

    def find_witnesses(self, nodes: tuple[NodeId, ...]) -> tuple[NodeId, ...]:
        """Return the witnesses, if the other nodes can do with them."""
        witnesses = tuple(map(NodeId, filter(None, self.witness.split(","))))
        if not witnesses:
            return ()
        if not issubclass(PROTOCOLS[self.protocol].protocol, WitnessedRaft):
            raise UserError(f"{self.protocol} has no witnesses; raft has")
        if strange := set(witnesses) - set(nodes):
            raise UserError(f"{min(strange)} cannot be a witness: the nodes are {', '.join(nodes)}")
        if len(set(nodes) - set(witnesses)) == 1:
            raise UserError("a witness decides between others: two nodes at least must have data")
        return witnesses


def find_without(name: str, protocol: str) -> tuple[str, type]:
    """Find the protocol, or the sessions, without a rule, as a mutant of that rule has it.

    The name may be that of the rule, or the number of a bug.
    """
    from paxiom.model_check.analyses import rules  # noqa: PLC0415 - slow, and rarely needed
    from paxiom.model_check.protocols import zoo  # noqa: PLC0415 - the same

    if "." in name:
        _, rule = rules.find(name)
        bugs = [bug for bug in rule.without_it if not bug.wrong]
    else:
        bugs = [zoo.bug(name)]
        rule = rules.rule_of(bugs[0])
    if not (issubclass(PROTOCOLS[protocol].protocol, rule.protocol) or rule.protocol is Sessions):
        raise UserError(f"{name} is no rule of {protocol}, on which this cluster runs")
    if not bugs or bugs[0].wrong:
        raise UserError(f"there is no {protocol} without {name}: paxiom bugs lists what there is")
    return name, bugs[0].protocol
