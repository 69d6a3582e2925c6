------------------------------- MODULE Synod --------------------------------
(* The states, steps and invariant of examples/tla/synod.py. *)
EXTENDS Integers, FiniteSets

CONSTANTS Acceptors, Values, BallotCount, None
VARIABLES promised, voted, value, sent

Ballots == 0..(BallotCount - 1)
Majority == (Cardinality(Acceptors) \div 2) + 1
Quorums == {quorum \in SUBSET Acceptors : Cardinality(quorum) = Majority}

Messages(phase, ballot) == {m \in sent : m.phase = phase /\ m.ballot = ballot}
Send(message) == sent' = sent \cup {message}

Init ==
    /\ promised = [node \in Acceptors |-> -1]
    /\ voted = [node \in Acceptors |-> -1]
    /\ value = [node \in Acceptors |-> None]
    /\ sent = {}

Prepare(ballot) ==
    /\ Send([phase |-> "1a", ballot |-> ballot])
    /\ UNCHANGED <<promised, voted, value>>

Promise(node) ==
    \E m \in sent :
        /\ m.phase = "1a"
        /\ m.ballot > promised[node]
        /\ promised' = [promised EXCEPT ![node] = m.ballot]
        /\ Send([phase |-> "1b", ballot |-> m.ballot, sender |-> node,
                 value |-> value[node], voted |-> voted[node]])
        /\ UNCHANGED <<voted, value>>

Propose(ballot) ==
    /\ Messages("2a", ballot) = {}
    /\ LET promises == Messages("1b", ballot) IN
       \E quorum \in Quorums :
           LET replies == {m \in promises : m.sender \in quorum}
               latest == CHOOSE m \in replies : \A other \in replies : m.voted >= other.voted
           IN /\ Cardinality(replies) = Majority
              /\ \E proposal \in (IF latest.value = None THEN Values ELSE {latest.value}) :
                     Send([phase |-> "2a", ballot |-> ballot, value |-> proposal])
    /\ UNCHANGED <<promised, voted, value>>

Accept(node) ==
    \E m \in sent :
        /\ m.phase = "2a"
        /\ m.ballot >= promised[node]
        /\ promised' = [promised EXCEPT ![node] = m.ballot]
        /\ voted' = [voted EXCEPT ![node] = m.ballot]
        /\ value' = [value EXCEPT ![node] = m.value]
        /\ Send([phase |-> "2b", ballot |-> m.ballot, sender |-> node, value |-> m.value])

Next ==
    \/ \E ballot \in Ballots : Prepare(ballot) \/ Propose(ballot)
    \/ \E node \in Acceptors : Promise(node) \/ Accept(node)

Chosen ==
    LET votes == {m \in sent : m.phase = "2b"}
        Tally(vote) == Cardinality({m \in votes : m.ballot = vote.ballot /\ m.value = vote.value})
    IN {vote.value : vote \in {m \in votes : Tally(m) >= Majority}}

Agreement == Cardinality(Chosen) <= 1
=============================================================================
