"""Multi-Paxos; extensions are in ``lease`` and ``catch_up``."""

from paxiom.impl.multi_paxos.core import *
