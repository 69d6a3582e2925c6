"""Zyzzyva's agreement on the first request, with a Byzantine node."""

from collections.abc import Hashable
from dataclasses import dataclass, replace

from paxiom.impl.byzantine.zyzzyva import Certificate, LocalCommit, Replica, SpecResponse, Zyzzyva
from paxiom.impl.names import MAX_LABELS, NodeId, node_ids, values
from paxiom.impl.protocol import Reply
from paxiom.impl.quorum import Threshold, max_byzantine
from paxiom.model_check.model.model import (
    Bound,
    Delivery,
    Emitted,
    Faults,
    Model,
    Monitor,
    MonitorEvent,
    Network,
    Requests,
    require_counts,
)
from paxiom.spec.property import Explanation, Subject, always, reachable


@dataclass(frozen=True, slots=True)
class ClientKnowledge:
    """What clients know: answers of honest nodes, and the one that completed each request.

    It is assumed that so many ``byzantine`` nodes answer whatever is missing.
    """

    byzantine: int
    answers: frozenset[tuple[NodeId, SpecResponse | LocalCommit]] = frozenset()
    completed: frozenset[SpecResponse | LocalCommit] = frozenset()


def subject(answer: SpecResponse | LocalCommit) -> SpecResponse | Certificate:
    """Return what has the view and the request."""
    return answer.certificate if isinstance(answer, LocalCommit) else answer


class Clients(Monitor):
    """Complete requests with equal answers of all nodes, or acknowledgements of a quorum."""

    def __init__(self, nodes: int, quorum: int, byzantine: int) -> None:
        """Take their numbers."""
        self.byzantine = byzantine
        self.enough = {SpecResponse: nodes - byzantine, LocalCommit: quorum - byzantine}

    def initial(self) -> ClientKnowledge:
        """Return no answers."""
        return ClientKnowledge(self.byzantine)

    def watches(self, event: MonitorEvent) -> bool:
        """Watch what clients are told."""
        return isinstance(event, Emitted) and isinstance(event.effect, Reply)

    def record(self, history: Hashable, event: MonitorEvent) -> ClientKnowledge:
        """Count an answer, unless its request has completed."""
        assert isinstance(history, ClientKnowledge)
        match event:
            case Emitted(node, Reply(SpecResponse() | LocalCommit() as answer)):
                return self.count(history, node, answer)
            case _:
                return history

    def count(
        self, told: ClientKnowledge, node: NodeId, answer: SpecResponse | LocalCommit
    ) -> ClientKnowledge:
        """Add an answer; when they are enough, forget those for the same request."""
        request = subject(answer).request
        if request in {subject(each).request for each in told.completed}:
            return told
        answers = told.answers | {(node, answer)}
        if sum(each == answer for _, each in answers) < self.enough[type(answer)]:
            return replace(told, answers=answers)
        others = frozenset(each for each in answers if subject(each[1]).request != request)
        return ClientKnowledge(told.byzantine, others, told.completed | {answer})


# --- properties -------------------------------------------------------------------------------

Honest = tuple[bool | None, ...]  # None for a Byzantine node


def is_honest(replica: Replica) -> bool:
    """Show nothing of a node but that it is honest."""
    return isinstance(replica, Replica)


def completed(honest: Honest, told: ClientKnowledge) -> frozenset[SpecResponse | LocalCommit]:
    """Return what has completed, unless fewer nodes are Byzantine than was assumed.

    Nothing is missed: a node that behaves may as well be called Byzantine.
    """
    return told.completed if honest.count(None) >= told.byzantine else frozenset()


def _completions(nodes: tuple[NodeId, ...], honest: Honest, told: ClientKnowledge) -> Explanation:
    found = sorted(completed(honest, told), key=lambda each: subject(each).view)
    sentences = (f"{subject(each).request} in view {subject(each).view}" for each in found)
    lying = ", ".join(node for node, shown in zip(nodes, honest, strict=True) if shown is None)
    return Explanation(
        f"Completed: {', '.join(sentences)}. Byzantine: {lying or 'none'}.", (*found,)
    )


@always(Subject.ALL, explain=_completions)
def one_request_completes(honest: Honest, told: ClientKnowledge) -> bool:
    """No two requests complete in the same slot."""
    return len(completed(honest, told)) <= 1


@reachable(Subject.ALL)
def fast_path_completes(honest: Honest, told: ClientKnowledge) -> bool:
    """A request completes with the answers of all nodes."""
    return any(isinstance(each, SpecResponse) for each in completed(honest, told))


@reachable(Subject.ALL)
def slow_path_completes(honest: Honest, told: ClientKnowledge) -> bool:
    """A request completes with a commit certificate."""
    return any(isinstance(each, LocalCommit) for each in completed(honest, told))


def zyzzyva(
    *,
    protocol: type[Zyzzyva] = Zyzzyva,
    nodes: int = 4,
    views: int = 2,
    requests: int = 2,
    network: Network = Network(delivery=Delivery.DUPLICATING),
    faults: Faults = Faults(byzantine=1),
) -> Model:
    """Zyzzyva among ``nodes``, over the first ``views`` views.

    Clients send ``requests`` requests, which compete for the first slot.
    """
    require_counts("zyzzyva", 1, MAX_LABELS, nodes=nodes, requests=requests)
    require_counts("zyzzyva", 1, views=views)
    names, commands = node_ids(nodes), values(requests)
    faulty = max_byzantine(nodes)
    return Model(
        name="zyzzyva",
        protocol=protocol(
            nodes=names,
            quorum=Threshold(names, nodes - faulty),
            weak=Threshold(names, nodes - 2 * faulty),
            requests=commands,
            views=views,
        ),
        properties=(
            one_request_completes,
            fast_path_completes,
            # With fewer than four nodes, a certificate takes all answers.
            *((slow_path_completes,) if faulty else ()),
        ),
        network=network,
        faults=faults,
        requests=Requests(nodes=names, commands=commands, per_node=views),
        monitor=Clients(nodes, nodes - faulty, faults.byzantine),
        observe=is_honest,
        bounds=(Bound(f"views <= {views}", lambda replica: replica.view < views),),
        symmetry=(commands,),
    )
