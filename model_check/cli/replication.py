"""How a service is replicated: options that must be the same on all nodes."""

from dataclasses import dataclass
from typing import Annotated, Literal

from cyclopts import Parameter

from paxiom.impl.names import NodeId
from paxiom.impl.raft.witness import WitnessedRaft
from paxiom.impl.runtime.cluster import Cluster
from paxiom.impl.runtime.deploy.presets import PROTOCOLS, cluster
from paxiom.impl.service import Service, Sessions
from paxiom.model_check.model.errors import UserError
from paxiom.model_check.targets.search import within

ProtocolName = Literal["raft", "raft-leases", "multi-paxos", "vr"]


@Parameter(name="*")
@dataclass(frozen=True, slots=True, kw_only=True)
class Replication:
    """How a service is replicated."""

    protocol: ProtocolName = "raft"
    """The replication protocol."""
    mutant: str | None = None
    """Run a mutant, specified by its number (such as R18) or by the rule it removes (such as
    raft.is_of_current_term)."""
    groups: Annotated[int, within(1, 64)] = 1
    """Shard the keys over this many consensus groups, each with its own log and leader."""
    witness: str = ""
    """Nodes that vote but store no data, such as n3 or n3,n6."""

    @property
    def args(self) -> list[str]:
        """These options as command-line arguments."""
        args = ["--protocol", self.protocol, "--groups", str(self.groups)]
        args += ["--mutant", self.mutant] if self.mutant else []
        return args + (["--witness", self.witness] if self.witness else [])

    def cluster(self, title: str, service: Service, nodes: tuple[NodeId, ...]) -> Cluster:
        """Return the cluster's configuration; raise UserError if the options are inconsistent."""
        if self.groups > 1 and not hasattr(service, "key"):
            raise UserError(
                f"{title} has no method key(operation), so its operations may need all of the "
                "data: it cannot be sharded"
            )
        mutant = find_mutant(self.mutant, self.protocol) if self.mutant else None
        witnesses = self.find_witnesses(nodes)
        return cluster(service, title, nodes, self.protocol, mutant, self.groups, witnesses)

    def find_witnesses(self, nodes: tuple[NodeId, ...]) -> tuple[NodeId, ...]:
        """Return the witnesses; raise UserError if the protocol or the nodes do not allow them."""
        witnesses = tuple(map(NodeId, filter(None, self.witness.split(","))))
        if not witnesses:
            return ()
        if not issubclass(PROTOCOLS[self.protocol].protocol, WitnessedRaft):
            raise UserError(f"{self.protocol} does not support witnesses; use --protocol raft")
        if unknown := set(witnesses) - set(nodes):
            raise UserError(f"{min(unknown)} cannot be a witness: the nodes are {', '.join(nodes)}")
        if len(set(nodes) - set(witnesses)) == 1:
            raise UserError("a cluster with witnesses needs at least two nodes that store data")
        return witnesses


def find_mutant(name: str, protocol: str) -> tuple[str, type]:
    """Find a mutant by its number or by the rule it removes; return ``name`` and its class."""
    from paxiom.model_check.analyses import rules  # noqa: PLC0415 - slow, and rarely needed
    from paxiom.model_check.protocols import zoo  # noqa: PLC0415 - slow, and rarely needed

    if "." in name:
        _, rule = rules.find(name)
        bugs = [bug for bug in rule.related_bugs if not bug.misconfiguration]
    else:
        bugs = [zoo.bug(name)]
        rule = rules.rule_of(bugs[0])
    if not (issubclass(PROTOCOLS[protocol].protocol, rule.protocol) or rule.protocol is Sessions):
        raise UserError(f"{name} is not a rule of {protocol}, which this cluster runs")
    if not bugs or bugs[0].misconfiguration:
        raise UserError(f"{protocol} has no mutant for {name}; `paxiom bugs` lists the mutants")
    return name, bugs[0].protocol
