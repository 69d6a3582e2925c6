"""``verify`` names only the sizes that a system has, whatever the instance of its spec is."""

from dataclasses import dataclass

import pytest

from paxiom import Model, Roles, TransitionSystem, UserError, action, node_ids, verify
from paxiom.logic import Fact, Refinement, refined
from paxiom.model_check.verification.growth import require_growth
from support.models.one_leader import Election, Leaders, Server, Usurping


@dataclass(frozen=True)
class Choosing(TransitionSystem):
    """Only its successors mention its threads."""

    threads: tuple

    def initial(self):
        yield None

    @action
    def choose(self, leader):
        if leader is None:
            yield from self.threads


def choosing(threads, elements, name=lambda thread: thread):
    def facts(leader):
        return () if leader is None else (Fact("leader", (name(leader),)),)

    base = Model(protocol=Choosing(tuple(threads)), properties=())
    return refined(base, facts, Refinement(Election().system, {Server: tuple(elements)}))


def remarks(build):
    return require_growth("model", {nodes: build(nodes) for nodes in (2, 3, 4)})


def test_a_system_that_ignores_its_number_of_nodes_is_refused():
    def model(*, nodes: int = 3):
        return choosing(node_ids(2), node_ids(nodes))

    with pytest.raises(UserError, match="with --nodes 3, its size is 2"):
        verify(model)


@pytest.mark.parametrize("names", [node_ids, range])
@pytest.mark.parametrize("threads", [lambda _: 2, lambda nodes: min(nodes, 3)])
def test_elements_that_the_system_lacks_do_not_count(names, threads):
    with pytest.raises(UserError, match="does not grow"):
        remarks(lambda nodes: choosing(names(threads(nodes)), names(nodes)))


def test_a_system_that_grows_is_accepted():
    assert remarks(lambda n: choosing(node_ids(n), node_ids(n))) == []
    assert remarks(lambda n: choosing(range(n), node_ids(n), node_ids(n).__getitem__)) == []
    assert remarks(lambda n: choosing(range(n), range(n))) == [
        "the nodes are the elements of Server"
    ]


def with_clients(clients, elements):
    names = node_ids(9)
    roles = Roles(server=Usurping(names[:2]), client=Usurping(names[-clients:], candidates=0))
    instance = Refinement(Election().system, {Server: names[:elements]})
    return refined(Model(protocol=roles, properties=()), Leaders(), instance)


def test_clients_do_not_stand_in_for_the_servers_of_the_spec():
    with pytest.raises(UserError, match="Server gains n3, which the protocol lacks"):
        remarks(lambda nodes: with_clients(nodes, nodes))


@pytest.mark.thorough
def test_the_report_names_a_role_that_has_not_grown():
    def model(*, nodes: int = 2):
        return with_clients(nodes, 2)

    report = verify(model, cross_check=False, reference=True)

    assert "the role server always has 2 nodes" in dict(report.overview)["sizes"]
