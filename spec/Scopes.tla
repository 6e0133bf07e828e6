------------------------------- MODULE Scopes -------------------------------
(* Definitions for the *.cfg scopes: the replicas and the allowed behaviors. *)
EXTENDS Pbft, TLC

CONSTANTS r0, r1, r2, r3, a, b

OneView == <<r0>>
TwoViews == <<r0, r1>>
ThreeViews == <<r0, r1, r2>>
Four == {r0, r1, r2, r3}

(* Symmetry: batches are interchangeable, and so are equally faulty replicas that are never primary in the scope. *)
Symmetry == Permutations({r2, r3}) \cup Permutations({a, b})

(* States that differ only in `step' are considered equal. *)
State == vars

(* Limits the search depth. *)
Near == TLCGet("level") < 7

SymmetryOfBatches == Permutations({a, b})

LiarLeadsFirst == Init({r0})
LiarLeadsNext == Init({r1})
NobodyLies == Init({})

(* Execution can be omitted if no checkpoint is reachable. *)
Changes == \E r \in Correct : Agree(r) \/ Change(r)
Crashes == \E r \in Correct : Agree(r) \/ Change(r) \/ Fail(r)
Checks == \E r \in Correct : Agree(r) \/ Change(r) \/ Keep(r)
Losing == \E r \in Correct : Agree(r) \/ Lose(r)
Everything == \E r \in Correct : Agree(r) \/ Change(r) \/ Keep(r) \/ Fail(r)
=============================================================================
