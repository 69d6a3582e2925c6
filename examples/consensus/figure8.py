"""Figure 8 of the Raft paper, step by step: why a leader commits only entries of its own term.

    python examples/consensus/figure8.py

The servers S1 to S5 are n1 to n5. Each line shows the terms of the entries in their logs.
"""

from paxiom import Faults, Network, Run, StepError, Violated
from paxiom.impl.raft import Raft, Server
from paxiom.protocols import raft

S1 = "n1"
S2 = "n2"
S3 = "n3"
S4 = "n4"
S5 = "n5"


class CommitsOldTerms(Raft):
    """A leader that commits any entry that a majority stores."""

    def is_of_current_term(self, server: Server, index: int) -> bool:
        """Leave out the rule of section 5.4.2."""
        return True


def figure_8(protocol: type[Raft]) -> Run:
    """Play (a) to (c), then (e) on a fork, then (d)."""
    network = Network(lossy=True)
    faults = Faults(crashes=3)
    model = raft(
        protocol=protocol,
        nodes=5,
        noop=False,
        batch=1,
        network=network,
        faults=faults,
        value_count=1,
    )
    run = Run(model, bounded=False, properties=["state machine safety", "leader completeness"])
    elect(run, S2, voters=(S3, S4))
    run.request(S2)
    replicate(run, S2, to=(S1, S3, S4, S5))

    # S1 leads term 2, and its entry reaches only S2.
    elect(run, S1, voters=(S2, S3, S4, S5))
    run.request(S1)
    replicate(run, S1, to=(S2,))
    show("a", run)

    # S1 crashes. S5 wins term 3 through S3 and S4, and appends another entry at index 2.
    run.crash(S1)
    elect(run, S5, voters=(S3, S4))
    run.request(S5)
    show("b", run)

    # S5 crashes. S1 returns, wins term 4, and copies its old entry to S3: a majority stores it.
    run.crash(S5)
    run.restart(S1)
    elect(run, S1, voters=(S2, S3))
    replicate(run, S1, to=(S2, S3))
    show("c", run)

    # If S1 also copies an entry of its own term to a majority, S5 can no longer win.
    safe = run.fork()
    safe.request(S1)
    replicate(safe, S1, to=(S2, S3))
    show("e", safe)

    # If S1 crashes first, S5 wins term 5, and overwrites the entry everywhere.
    run.crash(S1)
    run.restart(S5)
    elect(run, S5, voters=(S2, S3, S4))
    run.restart(S1)
    replicate(run, S5, to=(S1, S2, S3, S4))
    show("d", run)
    return run


def elect(run: Run, candidate: str, voters: tuple[str, ...]) -> None:
    """Let a server campaign until its term exceeds those of the voters, who then vote for it."""
    target = max(run.nodes[node].term for node in (candidate, *voters)) + 1
    while run.nodes[candidate].term < target:
        run.fire(candidate, "election")
    for voter in voters:
        run.deliver(candidate, voter, "RequestVote", term=target)
    for voter in voters[:2]:  # with its own vote, a majority
        run.deliver(voter, candidate, "RequestVoteResponse", term=target)


def replicate(run: Run, leader: str, to: tuple[str, ...]) -> None:
    """Lose all that is in flight; then let a leader bring these followers up to date."""
    for envelope in run.in_flight:
        run.drop(envelope.source, envelope.to, envelope.message)
    run.fire(leader, "heartbeat")
    for follower in to:
        try:
            while True:
                run.deliver(leader, follower, "AppendEntries")
                run.deliver(follower, leader, "AppendEntriesResponse")
        except StepError:  # the leader has nothing more to send
            assert run.nodes[follower].log == run.nodes[leader].log


def show(part: str, run: Run) -> None:
    """Print each log as it is on disk, and the highest commit index."""
    logs = ("".join(str(entry.term) for entry in disk.log) for disk in run.disks.values())
    commit = max(server.commit for server in run.nodes.values())
    print(f"({part})  {' '.join(log.ljust(4) for log in logs)} committed: {commit}")


if __name__ == "__main__":
    print("Raft: the terms in the logs of S1 to S5. (e) and (d) are two ways on from (c).")
    figure_8(Raft)
    print("Without the rule")
    try:
        figure_8(CommitsOldTerms)
    except Violated as violation:
        print(f"(d)  violates {violation.report.violated}")
