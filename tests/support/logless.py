"""MongoDB's logless reconfiguration, with the actions of its TLA+ specification.

Source: William Schultz, Siyuan Zhou, Ian Dardik, Stavros Tripakis, "Design and Analysis of a
Logless Dynamic Reconfiguration Protocol", OPODIS 2021; github.com/will62794/logless-reconfig at
05178a7, MongoLoglessDynamicRaft.tla: actions have the same names.

A leader changes the members by the rules of Ongaro's thesis, with the later fix: a quorum must have
the last configuration (ConfigQuorumCheck), and the leader's term (TermQuorumCheck).
"""

from collections.abc import Hashable, Iterator
from dataclasses import dataclass, replace
from functools import cache
from itertools import chain, combinations, product

from paxiom.impl.names import NodeId, node_ids
from paxiom.impl.protocol import Protocol, Step
from paxiom.model_check.model.environment import Bound
from paxiom.model_check.model.model import Model
from paxiom.spec.property import Subject, always

Config = frozenset[NodeId]
(SYSTEM,) = node_ids(1)


@dataclass(frozen=True, slots=True)
class Server:
    """The specification's variables for one server."""

    config: Config
    term: int = 0
    leads: bool = False
    version: int = 1
    config_term: int = 0

    @property
    def config_order(self) -> tuple[int, int]:
        """The key that orders configurations (IsNewerConfig)."""
        return self.config_term, self.version


State = tuple[Server, ...]
Action = tuple[Hashable, ...]
Servers = dict[NodeId, Server]


@cache
def subsets(nodes: Config | tuple[NodeId, ...]) -> tuple[Config, ...]:
    """Return SUBSET nodes."""
    known = sorted(nodes)
    sizes = range(len(known) + 1)
    return tuple(map(frozenset, chain.from_iterable(combinations(known, n) for n in sizes)))


@cache
def quorums(config: Config) -> list[Config]:
    """Return Quorums(config)."""
    return [each for each in subsets(config) if 2 * len(each) > len(config)]


@cache
def overlap(one: Config, other: Config) -> bool:
    """Return QuorumsOverlap(one, other)."""
    return all(a & b for a in quorums(one) for b in quorums(other))


@dataclass(frozen=True, kw_only=True)
class Logless(Protocol[State, None]):
    """All ``servers`` as one node, whose timers are the actions."""

    nodes: tuple[NodeId, ...] = (SYSTEM,)
    servers: tuple[NodeId, ...]

    def start(self, node: NodeId) -> Step[State]:
        """All servers are members."""
        return Step(tuple(Server(frozenset(self.servers)) for _ in self.servers))

    def receive(self, state: State, source: NodeId, message: None) -> None:
        """There are no messages."""

    # Rules.

    def config_quorum_check(self, of: Servers, leader: Server) -> list[Config]:
        """The quorums that have the leader's configuration."""
        have = {node for node, each in of.items() if each.config_order == leader.config_order}
        return [each for each in quorums(leader.config) if each <= have]

    def term_quorum_check(self, of: Servers, leader: Server) -> list[Config]:
        """The quorums that have the leader's term."""
        have = {node for node, each in of.items() if each.term == leader.term}
        return [each for each in quorums(leader.config) if each <= have]

    # Actions.

    def timers(self, state: State) -> Iterator[Action]:
        """Return the enabled actions, once per choice of parameters, as TLC counts them."""
        of = dict(zip(self.servers, state, strict=True))
        for i, one in of.items():
            if one.leads:
                checks = self.config_quorum_check(of, one), self.term_quorum_check(of, one)
                fit = (
                    new for new in subsets(self.servers) if i in new and overlap(one.config, new)
                )
                for new, *reason in product(fit, *checks):
                    yield "Reconfig", i, new, *reason
            for quorum in quorums(one.config):
                voters = [of[each] for each in quorum]
                if i in quorum and all(
                    each.term <= one.term and one.config_order >= each.config_order
                    for each in voters
                ):
                    yield "BecomeLeader", i, quorum
            for j, other in of.items():
                if not other.leads and one.config_order > other.config_order:
                    yield "SendConfig", i, j
                if one.term > other.term:
                    yield "UpdateTerms", i, j

    def fire(self, state: State, timer: Hashable) -> Step[State]:
        """Take an action."""
        assert isinstance(timer, tuple)
        of = dict(zip(self.servers, state, strict=True))
        name, i, what, *_ = timer
        one = of[i]
        match name:
            case "Reconfig":
                version = one.version + 1
                of[i] = replace(one, config=what, version=version, config_term=one.term)
            case "BecomeLeader":
                term = one.term + 1
                of.update({each: replace(of[each], term=term, leads=False) for each in what})
                of[i] = replace(of[i], leads=True, config_term=term)
            case "SendConfig":
                kept = of[what]
                of[what] = replace(one, term=kept.term, leads=kept.leads)
            case "UpdateTerms":
                of[what] = replace(of[what], term=one.term, leads=False)
        return Step(tuple(of.values()))


@always(Subject.NODE)
def one_primary_per_term(state: State) -> bool:
    """OnePrimaryPerTerm."""
    terms = [each.term for each in state if each.leads]
    return len(terms) == len(set(terms))


def logless(servers: int, terms: int, versions: int, protocol: type[Logless] = Logless) -> Model:
    """Return the model with the constraint of MCMongoLoglessDynamicRaft.tla."""
    return Model(
        name="logless",
        protocol=protocol(servers=node_ids(servers)),
        properties=(one_primary_per_term,),
        observe=lambda state: state,
        bounds=(
            Bound("MaxTerm", lambda state: all(each.term <= terms for each in state)),
            Bound(
                "MaxConfigVersion", lambda state: all(each.version <= versions for each in state)
            ),
        ),
    )
