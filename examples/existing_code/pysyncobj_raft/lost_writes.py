"""Three ways in which PySyncObj 0.3.17 loses an acknowledged write, over TCP and without paxiom.

    export PYTHONPATH=build/pysyncobj/0.3.17
    python examples/existing_code/pysyncobj_raft/lost_writes.py [A] [B] [C]

Nothing is patched. The nodes have the library's own transport, threads, clock and default
configuration, except for `bindAddress`, which puts a proxy in front of each. The proxy delays
messages and cuts connections. It never changes, reorders or repeats a message.

Election timeouts are random, so an attempt can miss its schedule. It then says so; run it again.
"""

import logging
import pickle
import socket
import sys
import threading
import time
import zlib
from contextlib import suppress
from itertools import product

from pysyncobj import FAIL_REASON, SyncObj, SyncObjConf, replicated


class Items(SyncObj):
    """A replicated list."""

    def __init__(self, address, peers, bind):
        super().__init__(address, peers, SyncObjConf(bindAddress=bind))
        self.items = []

    @replicated
    def add(self, item, padding):
        self.items.append(item)


def spawn(function, *arguments):
    """Call a function in a thread that ends with the program."""
    threading.Thread(target=function, args=arguments, daemon=True).start()


def wait(what, condition, seconds=20):
    """Return the first true result of `condition()`, or raise `TimeoutError`."""
    deadline = time.monotonic() + seconds
    while not (result := condition()):
        if time.monotonic() > deadline:
            raise TimeoutError(what)
        time.sleep(0.01)
    return result


def frames(connection):
    """Yield each message on a connection, as bytes and decoded."""
    with suppress(OSError, zlib.error), connection.makefile("rb") as stream:
        while head := stream.read(4):
            body = stream.read(int.from_bytes(head, sys.byteorder))
            yield head + body, pickle.loads(zlib.decompress(body))


class Cluster:
    """Nodes on localhost. Each is known to the others by the address of its proxy."""

    def __init__(self, size):
        self.rules = {}
        self.stalled = set()
        self.down = set()
        self.sockets = []
        self.acknowledged = []
        self.nodes = {}
        proxies = [socket.create_server(("127.0.0.1", 0)) for _ in range(size)]
        names = [f"127.0.0.1:{proxy.getsockname()[1]}" for proxy in proxies]
        for name in names:
            with socket.create_server(("127.0.0.1", 0)) as free:
                port = free.getsockname()[1]
            peers = [peer for peer in names if peer != name]
            self.nodes[name] = Items(name, peers, f"127.0.0.1:{port}")
        for name, proxy in zip(names, proxies, strict=True):
            spawn(self.accept, proxy, name)

    def accept(self, proxy, to):
        host, port = self.nodes[to].conf.bindAddress.split(":")
        while True:
            near = proxy.accept()[0]
            with suppress(OSError, StopIteration):
                incoming = frames(near)
                greeting, source = next(incoming)  # the address of the caller
                if self.down & {source, to}:
                    near.shutdown(socket.SHUT_RDWR)
                    continue
                far = socket.create_connection((host, int(port)))
                far.sendall(greeting)
                self.sockets += [({source, to}, near), ({source, to}, far)]
                spawn(self.forward, (source, to), incoming, far)
                spawn(self.forward, (to, source), frames(far), near)

    def forward(self, link, incoming, outgoing):
        with suppress(OSError):
            for data, message in incoming:
                while (rule := self.rules.get(link)) and rule(message):
                    self.stalled.add(link)
                    time.sleep(0.01)
                self.stalled.discard(link)
                outgoing.sendall(data)
            outgoing.shutdown(socket.SHUT_RDWR)

    def delay(self, sources, targets, start=lambda _: True):
        """Hold up each link at the first message that satisfies `start`."""
        self.rules.update(dict.fromkeys(product(sources, targets), start))

    def resume(self, sources, targets):
        self.delay(sources, targets, None)

    def separate(self, some, others):
        """Delay everything between two groups."""
        self.delay(some, others)
        self.delay(others, some)

    def cut(self, name):
        """Close the connections of a node, and refuse new ones."""
        self.down.add(name)
        for ends, connection in self.sockets:
            if name in ends:
                with suppress(OSError):
                    connection.shutdown(socket.SHUT_RDWR)

    def heal(self):
        self.rules.clear()
        self.down.clear()

    def status(self, name, key):
        return self.nodes[name].getStatus()[key]

    def settle(self, names):
        """Wait until these nodes follow one of them and its log is committed. List it first."""

        def leader():
            leaders = {str(self.status(name, "leader")) for name in names}
            ends = {self.status(name, "commit_idx") for name in names}
            if len(leaders) == len(ends) == 1 and (name := leaders.pop()) in names:
                return name if ends.pop() >= max(2, self.status(name, "log_len")) else None
            return None

        first = wait("a leader", leader)
        return [first, *(name for name in names if name != first)]

    def write(self, name, *items, size=0):
        for item in items:

            def done(_, error, item=item):
                if error == FAIL_REASON.SUCCESS:
                    self.acknowledged.append(item)

            self.nodes[name].add(item, "x" * size, callback=done)

    def wait_for_success(self, item):
        wait(f"success of write {item}", lambda: item in self.acknowledged, seconds=8)


def truncation(it):
    """A: a batch that is sent again deletes the entries after it. Needs only delays."""
    leader, follower, third = it.settle(it.nodes)  # the log has two entries
    it.separate([third], [leader, follower])
    it.delay([follower], [leader])
    it.write(leader, 1)
    wait("write 1 at the follower", lambda: it.status(follower, "log_len") == 3)
    it.write(leader, 2, 3, 4, size=40_000)  # two batches: [2, 3] and [4]
    wait("write 4 at the follower", lambda: it.status(follower, "log_len") == 6)
    # The reply to write 1 moves the next index back, so the leader repeats both batches.
    it.delay([leader], [follower], lambda message: message.get("prevLogIdx") == 5)
    it.delay([follower], [leader], lambda message: message.get("next_node_idx") not in (3, 4))
    wait("the truncation", lambda: it.status(follower, "log_len") == 5, seconds=2)
    it.delay([follower], [leader], lambda message: message["type"] != "next_node_idx")
    it.wait_for_success(4)
    it.resume([follower, third], [follower, third])
    it.settle([follower, third])


def snapshot(it):
    """B: the first chunk of a snapshot commits whatever its receiver has in its log."""
    old, *others = it.settle(it.nodes)
    it.cut(old)
    it.write(old, 1)
    new, _ = it.settle(others)
    it.write(new, 2)
    it.wait_for_success(2)
    it.nodes[new].forceLogCompaction()  # by default, every 5 minutes or 5,000 entries
    wait("the compaction", lambda: it.status(new, "log_len") == 2)
    it.heal()
    it.delay([new], [old], lambda message: (chunk := message.get("serialized")) and not chunk[1])
    it.wait_for_success(1)


def stale_reply(it):
    """C: replies have no term, so a leader counts one from its earlier term. Needs only delays."""
    leader, slow, *others = it.settle(it.nodes)
    it.separate([leader, slow], others)
    it.delay([slow], [leader], lambda message: message.get("next_node_idx") != 3)
    it.write(leader, 1, 2, 3)
    wait("write 3 at one follower", lambda: it.status(slow, "log_len") == 5)
    it.delay([leader], [slow])
    interim, witness, last = it.settle(others)
    it.resume([leader, *others], [leader, *others])
    it.settle([leader, *others])  # this overwrites writes 1 to 3 at the first leader
    # The first leader hears nothing, and is elected again. Its entries reach only one node.
    it.delay([leader], [interim, last], lambda message: message["type"] == "append_entries")
    it.delay([interim, last], [leader, witness], lambda message: message["type"] == "request_vote")
    it.delay([interim], [leader])
    wait("the second election", lambda: str(it.status(leader, "leader")) == leader, seconds=3)
    it.write(leader, 4)
    wait("write 4 at one follower", lambda: it.status(witness, "log_len") == 5, seconds=2)
    it.delay([slow], [leader], lambda message: message["type"] != "next_node_idx")
    it.wait_for_success(4)
    it.separate([leader, witness], [slow, interim, last])
    it.resume([slow, interim, last], [slow, interim, last])
    it.settle([slow, interim, last])


def attempt(schedule, size):
    """Follow a schedule, heal the network, write once more, and describe the result."""
    it = Cluster(size)
    try:
        schedule(it)
        it.heal()
        it.write(it.settle(it.nodes)[0], 9)
        it.wait_for_success(9)
        leader = it.nodes[it.settle(it.nodes)[0]]
        time.sleep(0.5)  # for every node to apply it
    except TimeoutError as error:
        return f"missed the schedule while waiting for {error}"
    finally:
        for node in it.nodes.values():
            node.destroy()
    copies = sorted(node.items for node in it.nodes.values())
    lost = [item for item in it.acknowledged if item not in leader.items]
    return f"acknowledged {it.acknowledged}, lost {lost}, copies {copies}"


SCHEDULES = {"A": (truncation, 3), "B": (snapshot, 3), "C": (stale_reply, 5)}

if __name__ == "__main__":
    logging.disable()
    for letter in sys.argv[1:] or SCHEDULES:
        print(f"{letter}: {attempt(*SCHEDULES[letter])}", flush=True)
