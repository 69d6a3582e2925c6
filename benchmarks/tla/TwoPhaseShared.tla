--------------------------- MODULE TwoPhaseShared ---------------------------
(* The states, steps and invariant of benchmarks/two_phase_shared.py. *)
EXTENDS Naturals

CONSTANT ManagerCount
VARIABLES phases, votesSent, votesReceived, decision

Managers == 1..ManagerCount

Init ==
    /\ phases = [manager \in Managers |-> "working"]
    /\ votesSent = {}
    /\ votesReceived = {}
    /\ decision = "none"

Vote(manager) ==
    /\ phases[manager] = "working"
    /\ \/ /\ phases' = [phases EXCEPT ![manager] = "aborted"]
          /\ UNCHANGED votesSent
       \/ /\ phases' = [phases EXCEPT ![manager] = "prepared"]
          /\ votesSent' = votesSent \cup {manager}
    /\ UNCHANGED <<votesReceived, decision>>

Coordinate ==
    /\ decision = "none"
    /\ \/ \E manager \in votesSent \ votesReceived :
            /\ votesReceived' = votesReceived \cup {manager}
            /\ UNCHANGED decision
       \/ /\ decision' = "aborted"
          /\ UNCHANGED votesReceived
       \/ /\ votesReceived = Managers
          /\ decision' = "committed"
          /\ UNCHANGED votesReceived
    /\ UNCHANGED <<phases, votesSent>>

Learn(manager) ==
    /\ decision # "none"
    /\ phases[manager] # decision
    /\ phases' = [phases EXCEPT ![manager] = decision]
    /\ UNCHANGED <<votesSent, votesReceived, decision>>

Next ==
    \/ Coordinate
    \/ \E manager \in Managers : Vote(manager) \/ Learn(manager)

Someone(phase) == \E manager \in Managers : phases[manager] = phase

Consistency == ~(Someone("committed") /\ Someone("aborted"))
=============================================================================
