"""Runs three members of etcd on loopback, kills their leaders, and records their events.

    python examples/etcd_logs/cluster.py DIRECTORY [--kills N]

It needs etcd 3.4 on PATH, from Debian's package etcd-server or from conda-forge's etcd. It creates
DIRECTORY, and leaves there what each member has written, as n1.log, and its events, as n1.jsonl.
"""

import argparse
import json
import re
import shutil
import socket
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import ExitStack, closing, suppress
from http.client import HTTPConnection, HTTPException
from pathlib import Path
from tempfile import TemporaryDirectory

NAMES = "n1", "n2", "n3"
HOST = "127.0.0.1"
ELECTION_TIMEOUT = 60  # seconds, for an election
# The messages of etcd's raft library. A member is named by its id, in hexadecimal.
STARTED = re.compile(r"newRaft (?P<id>\w+) ")
EVENTS = {
    "restart": r"newRaft .* term: (?P<term>[1-9]\d*),",  # the first start has term 0
    "campaign": r"became candidate at term (?P<term>\d+)",
    "adopt": r"message with higher term from (?P<peer>\w+) \[term: (?P<term>\d+)",
    "vote": r"cast MsgVote for (?P<peer>\w+) .* at term (?P<term>\d+)",
    "lead": r"became leader at term (?P<term>\d+)",
    "follow": r"raft.node: (\w+) (?:elected leader|changed leader from \w+ to) (?!\1)"
    r"(?P<peer>\w+) at term (?P<term>\d+)",
}


class Cluster:
    """The members, with their data in ``data`` and their logs in ``logs``."""

    def __init__(self, data: Path, logs: Path) -> None:
        self.data = data
        self.logs = logs
        self.running: dict[str, subprocess.Popen[bytes]] = {}
        with ExitStack() as stack:  # all ports are held at once, so that they differ

            def free_port() -> int:
                port: int = stack.enter_context(socket.create_server((HOST, 0))).getsockname()[1]
                return port

            self.peer_urls = {name: f"http://{HOST}:{free_port()}" for name in NAMES}
            self.client_ports = {name: free_port() for name in NAMES}

    def start(self, name: str) -> None:
        """Start a member, or restart it from its disk."""
        client_url = f"http://{HOST}:{self.client_ports[name]}"
        command = [
            "etcd",
            f"--name={name}",
            f"--data-dir={self.data / name}",
            f"--listen-peer-urls={self.peer_urls[name]}",
            f"--initial-advertise-peer-urls={self.peer_urls[name]}",
            f"--listen-client-urls={client_url}",
            f"--advertise-client-urls={client_url}",
            f"--initial-cluster={','.join(map('='.join, self.peer_urls.items()))}",
            "--pre-vote=false",
            "--logger=zap",
        ]
        with (self.logs / f"{name}.log").open("ab") as log:
            self.running[name] = subprocess.Popen(command, stderr=log)  # noqa: S603

    def kill(self, name: str) -> None:
        """Kill a member, so that it has no time to hand over."""
        process = self.running.pop(name)
        process.kill()
        process.wait()

    def close(self) -> None:
        """Kill all members."""
        for name in list(self.running):
            self.kill(name)

    def leader(self) -> str:
        """Wait until all running members follow one of them, and return its name."""
        deadline = time.monotonic() + ELECTION_TIMEOUT
        while time.monotonic() < deadline:
            time.sleep(0.1)
            with suppress(OSError, HTTPException, KeyError, ValueError):  # a member is not ready
                statuses = {name: self.status(name) for name in self.running}
                names = {own: name for name, (own, _) in statuses.items()}
                (leader,) = {leader for _, leader in statuses.values()}
                return names[leader]
        sys.exit(f"the members have not agreed on a leader: see their logs in {self.logs}")

    def status(self, name: str) -> tuple[str, str]:
        """Return the id of a member, and that of its leader."""
        with closing(HTTPConnection(HOST, self.client_ports[name], timeout=1)) as connection:
            connection.request("POST", "/v3/maintenance/status", "{}")
            status = json.load(connection.getresponse())
        return status["header"]["member_id"], status["leader"]


def run(logs: Path, kills: int) -> None:
    """Kill the leader, wait for the next one, and restart the old one, ``kills`` times."""
    with TemporaryDirectory() as data, closing(Cluster(Path(data), logs)) as cluster:
        for name in NAMES:
            cluster.start(name)
        for _ in range(kills):
            leader = cluster.leader()
            cluster.kill(leader)
            cluster.leader()
            cluster.start(leader)
        cluster.leader()


def events(lines: list[dict[str, str]], names: dict[str, str]) -> Iterator[dict[str, object]]:
    """Yield the events among the lines of one member. ``names`` has the name for each id."""
    for line in lines:
        for event, pattern in EVENTS.items():
            if match := re.search(pattern, line["msg"]):
                peer = {"peer": names[match["peer"]]} if "peer" in match.groupdict() else {}
                yield {"event": event, "term": int(match["term"]), **peer, "ts": line["ts"]}


def write_events(logs: Path) -> None:
    """Turn each member's log into its events."""
    texts = {name: (logs / f"{name}.log").read_text().splitlines() for name in NAMES}
    # etcd also writes a few lines of plain text, and a kill may cut a line.
    lines = {
        name: [json.loads(line) for line in text if re.fullmatch(r'\{"level".*"\}', line)]
        for name, text in texts.items()
    }
    starts = ((name, STARTED.match(line["msg"])) for name in NAMES for line in lines[name])
    names = {match["id"]: name for name, match in starts if match}
    for name in NAMES:
        text = "".join(f"{json.dumps(event)}\n" for event in events(lines[name], names))
        (logs / f"{name}.jsonl").write_text(text)


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description="Record the elections of a real etcd cluster.")
    parser.add_argument("directory", type=Path, help="a new directory, for the logs")
    parser.add_argument("--kills", type=int, default=3, help="how often the leader is killed")
    arguments = parser.parse_args()
    if not shutil.which("etcd"):
        parser.error("etcd is not on PATH: install Debian's etcd-server, or conda-forge's etcd")
    if arguments.directory.exists():
        parser.error(f"{arguments.directory} exists: name a new directory")
    arguments.directory.mkdir(parents=True)
    run(arguments.directory, arguments.kills)
    write_events(arguments.directory)
