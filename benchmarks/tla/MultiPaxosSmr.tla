---------------------------- MODULE MultiPaxosSmr ----------------------------
(* The original of benchmarks/ports/multi_paxos_smr.py, from tlaplus/Examples. *)
EXTENDS MultiPaxos_MC
=============================================================================
