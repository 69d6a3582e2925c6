"""Adapters: protocols that run code which was not written for paxiom.

For ``Objects`` (objects/objects.py), the stored state is the frozen object graph
(states/freezing.py) of a live node (objects/node.py). The first time that a node handles an event,
isolation/isolation.py watches for state that is kept outside the node. An audit hook
(isolation/machine.py) keeps the node away from the real machine.

A node with coroutines (concurrency/async_node.py) also has an event loop with virtual time
(concurrency/loop.py). While such a node runs, isolation/patching.py replaces the parts of the
standard library that deal with threads (concurrency/threads.py) and files (isolation/files.py).
Only states/frames.py reads CPython's frames.
"""
