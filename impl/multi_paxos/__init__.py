"""Multi-Paxos; extensions are in ``lease``, ``snapshots`` and ``witness``."""

from paxiom.impl.multi_paxos.core import *
