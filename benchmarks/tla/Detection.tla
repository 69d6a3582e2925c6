----------------------------- MODULE Detection ------------------------------
(* The states, steps and invariant of examples/tla/ewd840.py. *)
EXTENDS Integers

CONSTANT Size
VARIABLES active, black, token, tokenIsBlack

Nodes == 0..(Size - 1)

Init ==
    /\ active \in SUBSET Nodes
    /\ black \in SUBSET Nodes
    /\ token \in Nodes
    /\ tokenIsBlack = TRUE

Finish(node) ==
    /\ node \in active
    /\ active' = active \ {node}
    /\ UNCHANGED <<black, token, tokenIsBlack>>

Activate(node) ==
    /\ node \in active
    /\ \E other \in Nodes \ {node} :
           /\ active' = active \cup {other}
           /\ black' = IF other > node THEN black \cup {node} ELSE black
    /\ UNCHANGED <<token, tokenIsBlack>>

PassToken ==
    LET tainted == tokenIsBlack \/ token \in black IN
    /\ IF tainted THEN TRUE ELSE token > 0 /\ token \notin active
    /\ black' = black \ {token}
    /\ token' = (token - 1) % Size
    /\ tokenIsBlack' = (tainted /\ token > 0)
    /\ UNCHANGED active

Next ==
    \/ PassToken
    \/ \E node \in Nodes : Finish(node) \/ Activate(node)

Detected == token = 0 /\ ~tokenIsBlack /\ 0 \notin active \cup black

Detection == Detected => active = {}
=============================================================================
