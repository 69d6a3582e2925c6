------------------------------ MODULE Disruptor ------------------------------
(* The original of benchmarks/ports/disruptor.py, from tlaplus/Examples. *)
EXTENDS MCDisruptor_MPMC
=============================================================================
