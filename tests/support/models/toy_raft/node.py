"""A small Raft that speaks the node protocol: node.py VOTERS [HABIT ...].

It changes its voters when it appends an entry, such as "+n4" or "-n1". Its state machine is the list
of applied entries, so a snapshot is the first ``base`` entries of the log.
"""

import json
import os
import sys
from collections.abc import Iterable
from typing import Any

Json = dict[str, Any]


def is_change(command: str | None) -> bool:
    return command is not None and command[0] in "+-"


class Toy:
    """One node. Each entry of its log is a list of a term and a command."""

    def __init__(self, boot: Json, voters: int, habits: list[str]) -> None:
        disk = boot["disk"] or {"term": 0, "vote": None, "base": 0, "log": []}
        self.habits = habits
        self.name = boot["node_id"]
        self.peers = [each for each in boot["node_ids"] if each != self.name]
        self.first = boot["node_ids"][:voters]
        self.term = disk["term"]
        self.vote = disk["vote"]
        self.base = disk["base"]
        self.log = disk["log"]
        self.role = "follower"
        self.votes = list[str]()
        self.next = dict[str, int]()
        self.match = dict[str, int]()
        self.commit = self.base
        self.applied = 0
        self.effects = list[Json]()
        self.apply()

    def voters(self) -> set[str]:
        voters = set(self.first)
        for _, command in self.log:
            if is_change(command):
                node = {command[1:]}
                voters = voters | node if command[0] == "+" else voters - node
        return voters

    def is_quorum(self, nodes: Iterable[str]) -> bool:
        return 2 * len(self.voters().intersection(nodes)) > len(self.voters())

    def term_at(self, index: int) -> Any:
        return self.log[index - 1][0] if index else 0

    def write(self) -> None:
        record = {"term": self.term, "vote": self.vote, "base": self.base, "log": [*self.log]}
        self.effects.append({"type": "persist", "record": record})

    def send(self, to: str, kind: str, **fields: object) -> None:
        body = {"type": kind, "term": self.term, **fields}
        self.effects.append({"type": "send", "dest": to, "body": body})

    def apply(self) -> None:
        while self.applied < min(self.commit, len(self.log)):
            self.applied += 1
            entry = self.log[self.applied - 1]
            effect = {"type": "apply", "index": self.applied, "entry": entry, "term": self.term}
            self.effects.append(effect)

    # --- candidates and leaders

    def timers(self) -> list[str]:
        timers = []
        if self.role != "leader" and self.name in self.voters():
            timers.append("election")
        if "snapshots" in self.habits and self.applied > self.base:
            timers.append("compact")
        return timers

    def fire(self, timer: str) -> None:
        if timer == "compact":
            self.base = self.applied
            self.write()
            return
        self.term += 1
        self.vote = self.name
        self.role = "candidate"
        self.votes = [self.name]
        self.write()
        for peer in sorted(self.voters() - {self.name}):
            self.send(peer, "Vote", last=self.term_at(len(self.log)), length=len(self.log))
        self.count_votes()

    def count_votes(self) -> None:
        if self.role == "candidate" and self.is_quorum(self.votes):
            self.role = "leader"
            self.next = dict.fromkeys(self.peers, len(self.log) + 1)
            self.match = dict.fromkeys(self.peers, 0)
            self.effects.append({"type": "lead", "term": self.term})
            self.append(None)

    def request(self, command: str) -> None:
        if self.role == "leader" and (not is_change(command) or self.may_change(command)):
            self.append(command)

    def may_change(self, command: str) -> bool:
        is_pending = any(is_change(each) for _, each in self.log[self.commit :])
        is_settled = self.term_at(self.commit) == self.term
        if "changes-at-will" in self.habits:  # a bug
            return self.voters() != {command[1:]}
        return is_settled and not is_pending and self.voters() != {command[1:]}

    def append(self, command: str | None) -> None:
        self.log.append([self.term, command])
        self.write()
        for peer in self.peers:
            self.replicate(peer)
        self.advance()

    def replicate(self, peer: str) -> None:
        prev = self.next[peer] - 1
        if prev < self.base:
            self.send(peer, "Snapshot", entries=self.log[: self.base])
            self.next[peer] = self.base + 1
        else:
            last = self.term_at(prev)
            entries = self.log[prev:]
            self.send(peer, "Append", prev=prev, last=last, entries=entries, commit=self.commit)
            self.next[peer] = len(self.log) + 1

    def advance(self) -> None:
        for index in range(self.commit + 1, len(self.log) + 1):
            stored = [self.name, *(peer for peer in self.peers if self.match[peer] >= index)]
            if self.term_at(index) == self.term and self.is_quorum(stored):
                self.commit = index
        self.apply()

    # --- messages

    def receive(self, source: str, message: Json) -> None:
        if message["term"] > self.term:
            self.term = message["term"]
            self.vote = None
            self.role = "follower"
            self.write()
        if message["term"] == self.term:
            getattr(self, f"on_{message['type'].lower()}")(source, message)

    def on_vote(self, source: str, message: Json) -> None:
        own = self.term_at(len(self.log)), len(self.log)
        if self.vote in (None, source) and (message["last"], message["length"]) >= own:
            self.vote = source
            self.write()
            self.send(source, "Voted")

    def on_voted(self, source: str, _: Json) -> None:
        self.votes = sorted({*self.votes, source})
        self.count_votes()

    def on_snapshot(self, source: str, message: Json) -> None:
        self.role = "follower"
        size = len(message["entries"])
        if size > self.commit:
            if self.log[:size] != message["entries"]:
                self.log = message["entries"]
            self.base = size
            self.commit = size
            self.write()
            self.apply()
        self.send(source, "Appended", ok=True, index=size)

    def on_append(self, source: str, message: Json) -> None:
        self.role = "follower"
        prev = message["prev"]
        if prev > len(self.log) or self.term_at(prev) != message["last"]:
            if prev <= len(self.log):
                self.delete_mismatch(prev)
            self.send(source, "Appended", ok=False, index=min(prev - 1, len(self.log)))
            return
        self.store(prev, message["entries"])
        end = prev + len(message["entries"])
        self.commit = max(self.commit, min(message["commit"], end))
        self.send(source, "Appended", ok=True, index=end)
        self.apply()

    def delete_mismatch(self, index: int) -> None:
        if "deletes-on-mismatch" in self.habits:  # safe, since the leader lacks that entry
            self.log = self.log[: index - 1]
            self.write()
        if "deletes-too-much" in self.habits:  # a bug, since the leader may have the one before
            self.log = self.log[: max(index - 2, self.commit)]
            self.write()

    def store(self, prev: int, entries: list[Any]) -> None:
        before = [*self.log]
        for index, entry in enumerate(entries, prev + 1):
            if index <= len(self.log) and self.term_at(index) != entry[0]:
                if "aborts" in self.habits:
                    os.write(2, b"toy.c:1: Assertion `no_conflict' failed.\n")
                    os.abort()
                self.log = self.log[: index - 1]
            if index > len(self.log):
                self.log.append(entry)
        if self.log != before:
            self.write()

    def on_appended(self, source: str, message: Json) -> None:
        if self.role != "leader":
            return
        if message["ok"]:
            self.match[source] = max(self.match[source], message["index"])
            self.next[source] = max(self.next[source], message["index"] + 1)
            self.advance()
        else:
            self.next[source] = max(message["index"], self.match[source]) + 1
        if self.next[source] <= len(self.log):
            self.replicate(source)

    def reply(self) -> Json:
        effects = self.effects
        self.effects = []
        show = {key: getattr(self, key) for key in ("role", "term", "log", "commit", "applied")}
        show["voters"] = sorted(self.voters())
        return {"effects": effects, "timers": self.timers(), "show": show, "dump": vars(self)}


def main() -> None:
    _, voters, *habits = sys.argv
    sys.stdout.write('{"protocol": 1}\n')
    sys.stdout.flush()
    node: Any = None
    for event in map(json.loads, sys.stdin):
        match event["type"]:
            case "init":
                node = Toy(event, int(voters), habits)
            case "receive":
                node.receive(event["src"], event["body"])
            case "fire":
                node.fire(event["timer"])
            case _:
                node.request(event["command"])
        if event.get("quiet"):
            node.effects = []
            sys.stdout.write("{}\n")
        else:
            sys.stdout.write(f"{json.dumps(node.reply())}\n")
            sys.stdout.flush()


if __name__ == "__main__":
    main()
