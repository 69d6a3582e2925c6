---------------------------- MODULE MCPaxosCommit ----------------------------
(* The original of benchmarks/ports/paxos_commit.py, from tlaplus/Examples. *)
EXTENDS PaxosCommit

\* A configuration cannot name a definition of an instance.
Consistency == TC!TCConsistent
=============================================================================
