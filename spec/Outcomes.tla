------------------------------ MODULE Outcomes ------------------------------
(* Specifies the six rules of outcomes.md for the batches after a stable checkpoint. Their order is already agreed *)
(* (Pbft.tla), but the service may compute any outcome in each call. A chain is a sequence of outcomes. *)
(* One of four replicas is Byzantine. It signs, announces and replies anything, so its messages are implicit. *)
EXTENDS Integers, FiniteSets, Sequences, TLC

CONSTANTS
    Correct,        \* the three correct replicas
    Results,        \* the outcomes that the service can compute
    Batches,        \* the number of batches
    Repairs,        \* the number of repairs, none of which permits a loss
    Mistake

VARIABLES
    computed,       \* [replica -> the chains whose last outcome it has computed and not lost in a restart]
    journal,        \* [replica -> the durable part of computed]
    votes,          \* [replica -> the chains for which it sent an OUTCOME]
    certificates,   \* [replica -> the chains whose certificate is in its journal]
    checkpoints,    \* the chains with a regular CHECKPOINT of a correct replica, and therefore of f + 1 replicas
    acknowledged,   \* the chains with a reply of a correct replica, and therefore of f + 1 replicas
    repairs,        \* the approved repairs in the order of their ends: the number of kept batches, the carried chain
    accepted,       \* [replica -> the indexes of the repairs that it has accepted and announced]
    ends,           \* [replica -> its CHECKPOINTs at the ends of repairs: repair, chain]
    proofs,         \* [replica -> the chains for which its journal proves the end of a repair]
    step

execution == <<computed, journal>>
confirmation == <<votes, certificates, checkpoints>>
repairing == <<repairs, accepted, ends, proofs>>
State == <<execution, confirmation, acknowledged, repairing>>
Symmetry == Permutations(Correct) \cup Permutations(Results)

Chains == UNION {[1..n -> Results] : n \in 0..Batches}
Extends(c, prefix) == Len(prefix) <= Len(c) /\ SubSeq(c, 1, Len(prefix)) = prefix
IsQuorum(correctSigners) == Cardinality(correctSigners) + 1 >= 3

Certified(c) == IsQuorum({r \in Correct : c \in votes[r]})
Repaired(i, c) == IsQuorum({r \in Correct : [repair |-> i, chain |-> c] \in ends[r]})
Pending(r) == {i \in accepted[r] : \A j \in accepted[r] : j <= i}
Drops(i, chains) == \E c \in chains : Len(c) > repairs[i].kept

(* Rule 2. The model ends with the repairs, so a replica that has accepted one never votes again. *)
Durable(r) == IF Mistake = "votes-before-journaling" THEN computed[r] ELSE journal[r]
TakesPart(r) == accepted[r] = {} \/ Mistake = "continues-during-repair"

(* A replica can restart, roll back or fetch a state at any time, so it may act on any state that it can rebuild. *)
States(r) == Durable(r) \cup checkpoints

(* Rules 3 and 4. [OutcomeLog.confirmedSeq] *)
Confirmed(r, c) ==
    \/ \E later \in certificates[r] \cup checkpoints : Extends(later, c)
    \/ Mistake = "certificate-not-journaled" /\ Certified(c)

---------------------------------------------------------------------------
(* Rule 1: a replica calls the service only if it has no outcome for this batch and parent. [BatchRunner] *)
Execute(r, parent, result) ==
    /\ parent \in {<<>>} \cup computed[r] \cup checkpoints \cup {repairs[i].carried : i \in accepted[r]}
    /\ Len(parent) < Batches
    /\ TakesPart(r) \/ \E i \in Pending(r) : Len(parent) < repairs[i].kept
    /\ Mistake = "computes-again" \/ \A other \in Results : Append(parent, other) \notin computed[r]
    /\ computed' = [computed EXCEPT ![r] = @ \cup {Append(parent, result)}]
    /\ step' = <<r, "computes", Append(parent, result)>>
    /\ UNCHANGED <<journal, confirmation, acknowledged, repairing>>

Sync(r) ==
    /\ journal[r] # computed[r]
    /\ journal' = [journal EXCEPT ![r] = computed[r]]
    /\ step' = <<r, "journals its outcomes">>
    /\ UNCHANGED <<computed, confirmation, acknowledged, repairing>>

Restart(r) ==
    /\ journal[r] # computed[r]
    /\ computed' = [computed EXCEPT ![r] = journal[r]]
    /\ step' = <<r, "restarts">>
    /\ UNCHANGED <<journal, confirmation, acknowledged, repairing>>

(* [OutcomeConfirmer.voteIfDue] *)
Vote(r, c) ==
    /\ TakesPart(r) /\ c \in States(r) \ votes[r]
    /\ votes' = [votes EXCEPT ![r] = @ \cup {c}]
    /\ step' = <<r, "OUTCOME", c>>
    /\ UNCHANGED <<execution, certificates, checkpoints, acknowledged, repairing>>

(* [OutcomeConfirmer.tryCertify] *)
Confirm(r, c) ==
    /\ TakesPart(r) /\ c \in Durable(r) \ certificates[r] /\ Certified(c)
    /\ certificates' = [certificates EXCEPT ![r] = @ \cup {c}]
    /\ step' = <<r, "journals a certificate for", c>>
    /\ UNCHANGED <<execution, votes, checkpoints, acknowledged, repairing>>

(* Rule 3, and the last sentence of rule 4. [ClientResponder] *)
Reply(r, c) ==
    /\ c \notin acknowledged
    /\ \/ TakesPart(r) /\ c \in States(r) /\ (Confirmed(r, c) \/ Mistake = "replies-unconfirmed")
       \/ c \in proofs[r]
       \/ Mistake = "proof-not-journaled" /\ \E i \in Pending(r) : Repaired(i, c)
    /\ acknowledged' = acknowledged \cup {c}
    /\ step' = <<r, "REPLY", c>>
    /\ UNCHANGED <<execution, confirmation, repairing>>

(* Rule 4. Every sequence number is a regular checkpoint. [Checkpoints.onOutcomesConfirmed] *)
Checkpoint(r, c) ==
    /\ TakesPart(r) /\ c \in States(r) \ checkpoints
    /\ Confirmed(r, c) \/ Mistake = "checkpoint-unconfirmed"
    /\ checkpoints' = checkpoints \cup {c}
    /\ step' = <<r, "CHECKPOINT", c>>
    /\ UNCHANGED <<execution, votes, certificates, acknowledged, repairing>>

---------------------------------------------------------------------------
(* The approvers sign any repair at any time. By rule 5, carried outcomes need a certificate. *)
(* [RepairRules.certificateProblem] *)
Approve(kept, carried) ==
    /\ Len(repairs) < Repairs /\ Len(carried) <= kept
    /\ carried = <<>> \/ Certified(carried) \/ Mistake = "repair-carries-uncertified"
    /\ repairs' = Append(repairs, [kept |-> kept, carried |-> carried])
    /\ step' = <<"repair", Len(repairs) + 1, "keeps", kept, "batches", carried>>
    /\ UNCHANGED <<execution, confirmation, acknowledged, accepted, ends, proofs>>

(* Rule 5. A replica accepts a repair while it restarts, unless a stable checkpoint outdates it. [RepairRules.refusal] *)
Accept(r, i) ==
    /\ computed[r] = journal[r] /\ proofs[r] = {}
    /\ \A j \in accepted[r] : j < i
    /\ ~Drops(i, certificates[r]) \/ Mistake = "repair-drops-confirmed"
    /\ accepted' = [accepted EXCEPT ![r] = @ \cup {i}]
    /\ step' = <<r, "accepts repair", i>>
    /\ UNCHANGED <<execution, confirmation, acknowledged, repairs, ends, proofs>>

(* Rule 6. The repaired state consists of the carried outcomes and then the replica's own. [RepairAnnouncements] *)
SignEnd(r, i, c) ==
    LET announced == {peer \in Correct : i \in accepted[peer]} IN
    /\ i \in Pending(r) /\ \A end \in ends[r] : end.repair # i
    /\ Len(c) = repairs[i].kept /\ Extends(c, repairs[i].carried)
    /\ \A n \in Len(repairs[i].carried) + 1..Len(c) : SubSeq(c, 1, n) \in Durable(r)
    /\ Drops(i, journal[r]) => IF Mistake = "repair-waits-for-quorum" THEN IsQuorum(announced) ELSE announced = Correct
    /\ ends' = [ends EXCEPT ![r] = @ \cup {[repair |-> i, chain |-> c]}]
    /\ step' = <<r, "signs the end of repair", i, c>>
    /\ UNCHANGED <<execution, confirmation, acknowledged, repairs, accepted, proofs>>

(* A replica that has not accepted the repair can fetch its state. A later accepted repair stays pending. *)
Resume(r, i, c) ==
    /\ c # <<>> /\ c \notin proofs[r] /\ Repaired(i, c)
    /\ \A j \in accepted[r] : j <= i
    /\ proofs' = [proofs EXCEPT ![r] = @ \cup {c}]
    /\ step' = <<r, "journals the proof of repair", i, c>>
    /\ UNCHANGED <<execution, confirmation, acknowledged, repairs, accepted, ends>>

OutcomesInit ==
    LET none == [r \in Correct |-> {}] IN
    /\ computed = none /\ journal = none /\ votes = none /\ certificates = none
    /\ checkpoints = {} /\ acknowledged = {}
    /\ repairs = <<>> /\ accepted = none /\ ends = none /\ proofs = none
    /\ step = <<>>

OutcomesNext ==
    \/ \E kept \in 0..Batches, c \in Chains : Approve(kept, c)
    \/ \E r \in Correct :
        \/ Sync(r) \/ Restart(r)
        \/ \E c \in Chains :
            \/ \E result \in Results : Execute(r, c, result)
            \/ Vote(r, c) \/ Confirm(r, c) \/ Reply(r, c) \/ Checkpoint(r, c)
        \/ \E i \in DOMAIN repairs : Accept(r, i) \/ \E c \in Chains : SignEnd(r, i, c) \/ Resume(r, i, c)

(* Limits a scope to the runs in which only repairs certify outcomes. *)
NoVotes == \A r \in Correct : votes[r] = {}

(* Limits a scope to one checkpoint, one outcome at a time that awaits its vote, and one certificate for each chain. *)
FewWrites ==
    /\ Cardinality(checkpoints) <= 1
    /\ Cardinality({p \in Correct \X Chains : p[2] \in computed[p[1]] \ votes[p[1]]}) <= 1
    /\ \A r, peer \in Correct : r = peer \/ certificates[r] \cap certificates[peer] = {}

---------------------------------------------------------------------------
NeverContradicted == \A c, d \in acknowledged : Extends(c, d) \/ Extends(d, c)

(* The cluster continues from the last repair whose end is certified. *)
NeverLost ==
    \A result \in acknowledged, i \in DOMAIN repairs, c \in Chains :
        Repaired(i, c) => Extends(c, result) \/ \E j \in i + 1..Len(repairs), d \in Chains : Repaired(j, d)
=============================================================================
