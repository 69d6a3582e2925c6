"""How this folder was written: a record, and a pattern for the next release. Never run it here.

It ran in a copy of this folder's models and services, with paxiom installed from
``git archive cde45b0b``. That commit calls itself 0.1.0, and so do the files.
"""

import asyncio
import json
import os
import signal
import socket
import subprocess
import sys
import time
from contextlib import suppress
from pathlib import Path

import ledger
import seats
import shards
import tally
from shop import stock

from paxiom import connect
from paxiom.impl.runtime.deploy.local import FIXED_HASH_SEED
from paxiom.impl.services.kv import Cas, Delete, Get, KeyValueStore, Put
from paxiom.impl.services.lock import Acquire, LockService

PAXIOM = sys.executable, "-m", "paxiom"
ENV = os.environ | FIXED_HASH_SEED
expected = {"sessions": {}}
started = []


def paxiom(words, code=0):
    ran = subprocess.run([*PAXIOM, *words.split()], capture_output=True, text=True, env=ENV)
    assert ran.returncode == code, (words, ran.stdout, ran.stderr)
    return ran.stdout


def write_files():
    for name, model in {
        "safety": "election.py --crashes 1",
        "liveness": "corridor.py",
        "shared": "spin_lock.py",
        "byzantine": "reliable_broadcast.py --nodes 3",
        "processes": "check_node.py",
        "paxos": "paxos --nodes 2 --phase1 1 --phase2 1 --crashes 0",
        "gst": "paxos-dueling",
    }.items():
        paxiom(f"check {model} --workers 1 --trace trace_{name}.json", 1)
    Path("report.json").write_text(paxiom("check increments.py --workers 1 --json", 1))
    paxiom("show trace_safety.json --out test_bug.py")

    for client in "ab":
        lines = {"event": "read", "counter": 0}, {"event": "write", "counter": 1}
        Path(f"{client}.jsonl").write_text("".join(f"{json.dumps(line)}\n" for line in lines))
    replay = "increments.py --logged logged.py:logged --trace"
    paxiom(f"replay a.jsonl b.jsonl {replay} trace_logs.json", 1)
    paxiom(f"replay a.jsonl {replay} trace_explained.json")

    for name, model in {
        "own": "durable.py",
        "suite": "rows.py --suite",
        "raft": "raft --nodes 2 --terms 1 --crashes 0 --reference",
    }.items():
        paxiom(f"check {model} --workers 1 --baseline baseline_{name}.json --update-baseline")

    search = "check increments.py --compare --workers 1"
    expected["checkpoint"] = json.loads(paxiom(f"{search} --json"))["counts"]["states"]
    paxiom(f"{search} --checkpoint checkpoint --max-states 7", 3)
    Path("checkpoint/lock").unlink()

    code = paxiom("prove terms.py:History --infer").partition("\n\n")[2]
    imports, _, lemmas = code.partition("\n\n")
    Path("lemmas.py").write_text(f"from terms import *\n{imports}\n\n\nclass Proved(History):\n{lemmas}")


def free_address():
    with socket.socket() as listener:
        listener.bind(("127.0.0.1", 0))
        return f"127.0.0.1:{listener.getsockname()[1]}"


def spawn(address, *command):
    process = subprocess.Popen(command, env=ENV)
    started.append(process)
    while True:
        assert process.poll() is None, command
        with suppress(OSError), socket.create_connection(("127.0.0.1", int(address[10:]))):
            return process
        time.sleep(0.05)


def start(address, options):
    return spawn(address, *PAXIOM, "cluster", "start", *options.split())


def stop(*processes):
    """Stop nodes cleanly, so that each leaves a snapshot."""
    for process in processes:
        process.terminate()
    assert not any(process.wait() for process in processes)


def crash(*processes):
    time.sleep(1)  # for the followers
    for process in processes:
        process.send_signal(signal.SIGKILL)
    for process in processes:
        process.wait()


def call(service, address, operations):
    """Return the results, and the session that got them."""

    async def run():
        async with connect(service, address, timeout=60) as client:
            results = [await client.call(operation) for operation in operations]
            sessions = client.channel().core.idle_sessions  # take it, or the client closes it
            return results, str.__str__(sessions.pop().client) if sessions else None

    return asyncio.run(run())


def one_node(folder, words, service, in_snapshot, in_log, script=None):
    address = free_address()
    options = f"{words} --name n1 --peers n1={address} --data {folder}/n1"
    arguments = json.dumps({"name": "n1", "data": f"{folder}/n1", "peers": {"n1": address}})
    paxiom(f"cluster init {options}")
    results = []
    for part, operations, end in ("snapshot", in_snapshot, stop), ("log", in_log, crash):
        if operations:
            node = (
                spawn(address, sys.executable, script, arguments)
                if script
                else start(address, options)
            )
            results, session = call(service, address, operations)
            if folder in ("ledger", "stock"):
                expected["sessions"][f"{folder} {part}"] = session
            end(node)
    return results


def write_store():
    at = {name: free_address() for name in ("n1", "n2", "n3", "n4")}
    peers = ",".join(f"{name}={at[name]}" for name in ("n1", "n2", "n3"))
    options = {n: f"kv --name {n} --peers {peers} --data kv/{n}" for n in ("n1", "n2", "n3")}
    old, new = [f"old{n}" for n in range(20)], [f"new{n}" for n in range(5)]

    def put(*keys):
        call(KeyValueStore, at["n2"], [Put(key, f"value of {key}") for key in keys])

    for words in options.values():
        paxiom(f"cluster init {words}")
    nodes = [start(at[name], words) for name, words in options.items()]
    put(*old)
    time.sleep(1)
    stop(*nodes)
    n1, *nodes = [start(at[name], words) for name, words in options.items()]
    call(KeyValueStore, at["n2"], [Delete("old0"), Cas("old1", "value of old1", "swapped")])
    put("between")
    nodes.append(start(at["n4"], f"kv --name n4 --join {at['n2']} --listen {at['n4']} --data kv/n4"))
    paxiom(f"cluster member replace n1 n4={at['n4']} --endpoints {at['n2']}")
    crash(n1)
    put(*new)
    keys = [*old, "between", *new]
    expected["kv"] = dict(zip(keys, call(KeyValueStore, at["n2"], map(Get, keys))[0]))
    crash(*nodes)
    for file in Path("kv/n1").iterdir():
        file.unlink()
    Path("kv/n1").rmdir()


def write_directories():
    write_store()
    expected["groups"] = {key: f"value of {key}" for key in "abcdef"}
    puts = [Put(key, value) for key, value in expected["groups"].items()]
    one_node("groups", "kv --groups 2", KeyValueStore, [], puts)
    locks = [Acquire("door", "ann")], [Acquire("gate", "bob")]
    one_node("lock", "lock --protocol raft-leases", LockService, *locks)
    keys = [-7, 0, 1, 2, b"", b"a"], [1000, 2**70, b"\xff", b"key"]
    one_node("shards", "shards.py:Shards --groups 4", shards.Shards, *keys)
    sales = [ledger.Buy(1, "ann")], [ledger.Buy(2, "bob"), ledger.Dump()]
    expected["ledger"] = repr(one_node("ledger", "ledger.py:Ledger", ledger.Ledger, *sales)[-1])
    fine, plain = stock.Grade.FINE, stock.Grade.PLAIN
    apples = [stock.Deliver("apple", fine, 9), stock.Order("apple", 2)]
    pears = [
        stock.Deliver("plum", plain, 1),
        stock.Deliver("pear", plain, 10),
        stock.Deliver("pear", fine, 10),
        stock.Order("pear", 9),
    ]
    one_node("stock", "shop.stock:Stock", stock.Stock, apples, pears)
    marks = [tally.Add("ann", 1), tally.Add("bob", 2)], [tally.Add("cy", 3), tally.Add("di", 4)]
    one_node("tally", "tally.py:Tally", tally.Tally, *marks, script="tally.py")
    guests = list(map(seats.Book, ("di", "bob", "cy", "ann")))
    one_node("seats_crashed", "seats.py:Seats", seats.Seats, guests[:2], guests[2:])
    one_node("seats_stopped", "seats.py:Seats", seats.Seats, guests, [])


try:
    write_files()
    write_directories()
finally:
    for process in started:
        process.kill()
for file in *Path().glob("*/*/reserve"), *Path().glob("*/*/secret"):  # each start writes these
    file.unlink()
Path("expected.json").write_text(json.dumps(expected, indent=1) + "\n")
