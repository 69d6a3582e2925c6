"""The properties of a project's queues, and the function that builds each of its models."""

from paxiom import Model, always, eventually


@always
def within_capacity(queue):
    return len(queue) <= 1


@eventually
def fills(queue):
    return len(queue) == 1


def build(system, *further):
    return Model(protocol=system, properties=(within_capacity, *further))
