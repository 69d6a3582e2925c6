"""An execution that cannot be repeated is rejected with the line at which it goes astray."""

import re
from typing import Any

import pytest

from paxiom import AdapterError, AsyncNode, FakeClock, Node, Objects, ThreadedNode, node_ids
from support.models import marked_library

[NODE] = NODES = node_ids(1)


def rejection(base: type[Node], act: Any, *caches: object) -> str:
    class Astray(base):
        def __init__(self, *_: Any) -> None:
            self.tally = marked_library.Tally()

        def request(self, command: object) -> None:
            if self.choose([False, True]):
                act(self.tally)

    nodes = Objects(Astray, NODES, caches=caches)
    with pytest.raises(AdapterError) as caught:
        nodes.request(nodes.start(NODE)[0].state, "go")
    return str(caught.value)


@pytest.mark.parametrize("base", [Node, AsyncNode, ThreadedNode])
@pytest.mark.parametrize("cause", ["by_time", "by_address", "by_cache"])
def test_the_line_is_named(base: type[Node], cause: str) -> None:
    kept = list[object]()  # or a new node might get the address of an old one

    def act(library: marked_library.Tally) -> None:
        kept.append(library)
        arguments: Any = {"by_time": [FakeClock.time()], "by_address": [], "by_cache": [kept]}
        getattr(library, cause)(*arguments[cause])

    message = rejection(base, act, kept)

    assert "gives another result when it is repeated" in message
    assert (
        f"differ after Tally.{cause} (marked_library.py, line {marked_library.marked(cause)})"
        in message
    )


def test_a_value_that_is_only_sent_is_traced_too() -> None:
    def send(_: object) -> None:
        Node.send(NODE, int(FakeClock.time()))

    line = send.__code__.co_firstlineno + 1
    assert f"send (test_divergence.py, line {line})" in rejection(Node, send)


def test_the_handler_is_named_if_the_difference_does_not_recur() -> None:
    shared = [1]

    def once(library: marked_library.Tally) -> None:
        library.total = shared.pop() if shared else 0

    message = rejection(Node, once, shared)

    assert re.search(r"Astray\.request \(test_divergence\.py, line \d+\)", message)
