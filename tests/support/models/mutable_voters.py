"""Small mutable nodes that run under both adapters. As a program, this file serves one of them.

It does not import paxiom, so that the program starts quickly.
"""

import json
import sys
from typing import Any


class Voter:
    """Votes once, and leads if it has a majority."""

    send: Any
    persist: Any
    choose: Any

    def __init__(self, name: str, nodes: Any, disk: Any) -> None:
        self.name, self.nodes, self.voted, self.votes = name, set(nodes), disk, set[str]()

    @property
    def leads(self) -> bool:
        return 2 * len(self.votes) > len(self.nodes)

    def timers(self) -> list[str]:
        return [] if self.voted else ["stand"]

    def fire(self, _: str) -> None:
        self.voted, self.votes = self.name, {self.name}
        self.persist(self.voted)
        for peer in sorted(self.nodes - {self.name}, key=str):
            self.send(peer, {"type": "Ask"})

    def receive(self, source: str, message: dict[str, str]) -> None:
        if message["type"] == "Vote":
            self.votes.add(source)
        elif not self.voted:
            self.voted = source
            self.grant(source)

    def grant(self, candidate: str) -> None:
        self.persist(candidate)
        self.send(candidate, {"type": "Vote"})


class Hasty(Voter):
    """Sends its vote before saving it, so that a crash between the two lets it vote again."""

    def grant(self, candidate: str) -> None:
        self.send(candidate, {"type": "Vote"})
        self.persist(candidate)


class Fickle(Voter):
    """Chooses whether to save its vote at all, and when."""

    def grant(self, candidate: str) -> None:
        (Voter, Hasty)[self.choose([0, 1])].grant(self, candidate)


class Touchy(Voter):
    """Raises if it gets the same vote twice."""

    def receive(self, source: str, message: dict[str, str]) -> None:
        if message["type"] == "Vote" and source in self.votes:
            raise ValueError("a second vote")
        super().receive(source, message)


class Nagging(Voter):
    """Asks again and again."""

    def timers(self) -> list[str]:
        return ["stand"] if self.voted in (None, self.name) and not self.leads else []


class Confident(Voter):
    """Always leads."""

    leads = True


class Lost(Voter):
    """Votes for a node that does not exist."""

    def grant(self, _: str) -> None:
        super().grant("nobody")


class Panicky(Voter):
    """Raises if a candidate loses a connection."""

    def disconnected(self, _: str) -> None:
        if self.votes:
            raise ValueError("disconnected")


class _Served:
    """Supplies the methods of paxiom.Node in a process of its own."""

    effects: list[dict[str, Any]]
    choices: list[int]

    def send(self, to: str, message: object) -> None:
        self.effects.append({"type": "send", "dest": to, "body": message})

    def persist(self, record: object) -> None:
        self.effects.append({"type": "persist", "record": record})

    def choose(self, options: list[Any]) -> Any:
        if not self.choices:
            raise EOFError(len(options))
        return options[self.choices.pop(0)]


def _serve(kind: type) -> None:
    node: Any = None
    print(json.dumps({"protocol": 1}), flush=True)  # noqa: T201
    for event in map(json.loads, sys.stdin):
        _Served.effects, _Served.choices = [], event.get("choices", [])
        try:
            if event["type"] == "init":
                node = kind(event["node_id"], event["node_ids"], event["disk"])
            elif handler := getattr(node, event["type"], None):
                handler(*(event[key] for key in ("src", "body", "timer", "peer") if key in event))
            show = {"voted": node.voted, "leads": node.leads}
            dump = node.voted, sorted(node.votes)
            reply = {"effects": node.effects, "timers": node.timers(), "show": show, "dump": dump}
        except EOFError as choice:
            reply = {"choose": choice.args[0]}
        except ValueError as error:
            reply = {"error": str(error)}
        print(json.dumps(reply), flush=True)  # noqa: T201


if __name__ == "__main__":
    _serve(type("Served", (globals()[sys.argv[1]], _Served), {}))
