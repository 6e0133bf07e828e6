------------------------------- MODULE Boundary -------------------------------
(* Specifies the transition between two eras when a member is replaced (docs/how-to/reconfigure.md). Pbft.tla covers *)
(* agreement within an era. Here, a vote represents a COMMIT and all phases before it, and views are omitted. *)
EXTENDS Integers, FiniteSets, TLC

CONSTANTS
    r0, r1, r2,     \* members of both eras
    old, new,       \* the removed replica and its replacement
    a, b,           \* batches
    Accidents,      \* the allowed faults: "disk" (disk loss), "state" (corrupt state) and "rollback" (divergence)
    Mistake

VARIABLES
    liars,          \* replicas that are Byzantine or whose key is compromised
    lost,           \* replicas that lost their disk; they vote again only beyond the modeled range
    era,            \* [replica -> the era that it is in: 0 or 1]
    executed,       \* [replica -> the sequence number of its state]
    vouched,        \* [replica -> the last sequence number for which it sent a CHECKPOINT in era 0]
    votes,          \* the votes of correct replicas: by, era, seq, batch
    damaged,        \* replicas that detected a corrupt state
    compared,       \* replicas whose state matched the certificate of the checkpoint before the boundary
    diverged,       \* replicas whose state differs from the certified one
    missigned,      \* replicas that signed a diverged state at the boundary
    step

vars == <<liars, lost, era, executed, vouched, votes, damaged, compared, diverged, missigned>>

Replicas == {r0, r1, r2, old, new}
Members(e) == {r0, r1, r2, IF e = 0 THEN old ELSE new}
F == 1
Quorum == 3
Weak == 2
Faulty == liars \cup lost
Max(x, y) == IF x > y THEN x ELSE y

(* The reconfiguration was adopted at sequence number 1, and the window size is 2. [ReconfigurationState.adopt] *)
Adopted == 1
Window == 2
Boundary == IF Mistake = "boundary-at-the-next-checkpoint" THEN Adopted ELSE Adopted + Window

(* Only votes near the era boundary are modeled, and earlier sequence numbers are assumed to be decided. Every *)
(* sequence number is a checkpoint. The last one before the boundary represents all checkpoints since the adoption. *)
Seqs == {Boundary, Boundary + 1}
Checkpoints == {0, Boundary - 1, Boundary}
Batches == {a, b}

---------------------------------------------------------------------------
(* A quorum of one era's members. Their signatures cover the era ID. [Era.scope] *)
Decided(e, n, d) ==
    LET mixed == e = 1 /\ Mistake = "eras-not-told-apart"
        said(r) == \E v \in votes : v.by = r /\ v.seq = n /\ v.batch = d /\ (v.era = e \/ mixed)
    IN  Cardinality({r \in IF mixed THEN Replicas ELSE Members(e) : r \in liars \/ said(r)}) >= Quorum

Certified(n, enough) == n = 0 \/ Cardinality({r \in Members(0) : r \in liars \/ vouched[r] >= n}) >= enough

(* The era transition proof: a quorum for the checkpoint at the boundary, which also determines the next era. *)
(* [protocol.Link] *)
Linked == Certified(Boundary, IF Mistake = "crosses-before-it-is-certified" THEN F ELSE Quorum)

HasVoted(r, n) == \E v \in votes : v.by = r /\ v.era = era[r] /\ v.seq = n

(* A replica votes within the window of a stable checkpoint, and not beyond an era boundary that it knows from its *)
(* state or from that checkpoint. [ReplicaState.inWindow, .eraBoundary] *)
MayVoteBefore(r, n) == \E c \in Checkpoints :
    /\ Certified(c, Quorum) /\ n <= c + Window
    /\ LET named == executed[r] >= Adopted \/ (c >= Adopted /\ Mistake /= "boundary-in-the-state-alone")
       IN  named => n <= Boundary

(* Voting in the new era requires that era's initial state. [ReplicaState.lacksInitialState] *)
MayVoteAfter(r, n) == n = Boundary + 1 /\ (executed[r] >= Boundary \/ Mistake = "votes-without-the-state")

Vote(r, n, d) ==
    /\ r \in Members(era[r]) \ liars
    /\ IF r \in lost THEN Mistake = "boundary-gives-votes-back" /\ era[r] = 1 ELSE ~HasVoted(r, n)
    /\ IF era[r] = 0 THEN MayVoteBefore(r, n) ELSE MayVoteAfter(r, n)
    /\ votes' = votes \cup {[by |-> r, era |-> era[r], seq |-> n, batch |-> d]}
    /\ step' = <<r, "votes in era", era[r], "at", n, "for", d>>
    /\ UNCHANGED <<liars, lost, era, executed, vouched, damaged, compared, diverged, missigned>>

(* Executes up to the checkpoint at `n' and sends a CHECKPOINT. If states can diverge, signing the boundary is a *)
(* separate step. *)
Execute(r, n) ==
    /\ r \in Members(0) \ Faulty /\ era[r] = 0
    /\ IF n = Boundary THEN executed[r] = Boundary - 1 /\ \E d \in Batches : Decided(0, n, d) ELSE n > executed[r]
    /\ executed' = [executed EXCEPT ![r] = n]
    /\ vouched' = IF n = Boundary /\ "rollback" \in Accidents THEN vouched ELSE [vouched EXCEPT ![r] = Max(@, n)]
    /\ step' = <<r, "executes up to", n>>
    /\ UNCHANGED <<liars, lost, era, votes, damaged, compared, diverged, missigned>>

(* Fetches a state that a correct replica has signed or, after the boundary, the new era's initial state. *)
Install(r, n) ==
    /\ r \notin Faulty /\ n > executed[r]
    /\ IF era[r] = 1 THEN n = Boundary ELSE r \in Members(0) /\ Certified(n, Weak)
    /\ executed' = [executed EXCEPT ![r] = n]
    /\ vouched' = IF era[r] = 1 THEN vouched ELSE [vouched EXCEPT ![r] = Max(@, n)]
    /\ diverged' = diverged \ {r}
    /\ step' = <<r, "installs the state at", n>>
    /\ UNCHANGED <<liars, lost, era, votes, damaged, compared, missigned>>

InLastInterval(r) == "rollback" \in Accidents /\ r \in Members(0) \ Faulty /\ era[r] = 0 /\ executed[r] >= Boundary - 1

(* Finds that the certificate of the checkpoint before the boundary matches the local state. *)
(* [EraBoundary.onStateMatchedStable] *)
Compare(r) ==
    /\ InLastInterval(r) /\ Certified(Boundary - 1, Quorum) /\ r \notin compared \cup diverged
    /\ vouched[r] < Boundary
    /\ compared' = compared \cup {r}
    /\ step' = <<r, "compares its state with the certificate at", Boundary - 1>>
    /\ UNCHANGED <<liars, lost, era, executed, vouched, votes, damaged, diverged, missigned>>

(* Installs the certified state before the boundary, even after signing the boundary. The journal is unchanged. *)
(* [DivergenceRecovery.shouldRollBack, StateTransferTrigger.targetToSignBoundary] *)
RollBack(r) ==
    /\ InLastInterval(r) /\ Certified(Boundary - 1, Quorum)
    /\ executed' = [executed EXCEPT ![r] = Boundary - 1]
    /\ diverged' = diverged \ {r}
    /\ compared' = IF vouched[r] < Boundary THEN compared \cup {r} ELSE compared
    /\ step' = <<r, "rolls back to", Boundary - 1>>
    /\ UNCHANGED <<liars, lost, era, vouched, votes, damaged, missigned>>

(* The peers that have signed the same state at the boundary as `r' has. *)
SameSigners(r) == {p \in Members(0) \ {r} : p \in liars \/ (vouched[p] = Boundary /\ (p \in missigned) = (r \in diverged))}

(* A replica signs the boundary once, and only a state that it has compared or that f + 1 peers have signed. Knowing *)
(* the certificate is not enough. [EraBoundary.maySign] *)
Sign(r) ==
    /\ InLastInterval(r) /\ executed[r] = Boundary /\ vouched[r] < Boundary
    /\ \/ r \in compared
       \/ Cardinality(SameSigners(r)) >= IF Mistake = "signs-after-one-peer" THEN F ELSE Weak
       \/ Mistake = "signs-without-comparing" /\ Certified(Boundary - 1, Quorum)
    /\ vouched' = [vouched EXCEPT ![r] = Boundary]
    /\ missigned' = missigned \cup (diverged \cap {r})
    /\ compared' = compared \ {r}
    /\ step' = <<r, "signs the boundary">>
    /\ UNCHANGED <<liars, lost, era, executed, votes, damaged, diverged>>

(* After this step, the replica never votes in the old era, even after a restart. *)
(* [EraBoundary.endEraIfReached, .onTransitionProof, EraStore] *)
EnterEra(r) ==
    /\ r \in Members(1) \ liars /\ era[r] = 0 /\ Linked
    /\ r \in lost => Mistake = "boundary-gives-votes-back"
    /\ era' = [era EXCEPT ![r] = 1]
    \* The proof reveals a diverged state, which the replica then replaces.
    /\ executed' = [executed EXCEPT ![r] = IF r \in lost THEN Boundary ELSE IF r \in diverged THEN 0 ELSE @]
    /\ compared' = compared \ {r} /\ diverged' = diverged \ {r}
    /\ step' = <<r, "crosses the boundary">>
    /\ UNCHANGED <<liars, lost, vouched, votes, damaged, missigned>>

---------------------------------------------------------------------------
(* Faults *)

(* At most f members of an era are faulty. For the old era, this holds only until the last correct member of the new *)
(* era has crossed the boundary. After that, the keys of removed replicas are useless to an attacker. *)
Allowed(faulty) ==
    /\ Cardinality(faulty \cap Members(1)) <= F
    /\ \/ Cardinality(faulty \cap Members(0)) <= F
       \/ \A r \in Members(1) \ faulty : era[r] = 1
       \/ Mistake = "old-key-leaks-early" /\ \E r \in Members(1) \ faulty : era[r] = 1

Corrupt(r) ==
    /\ r \notin Faulty /\ Allowed(Faulty \cup {r})
    /\ liars' = liars \cup {r}
    \* It can resend its earlier votes at any time.
    /\ votes' = {v \in votes : v.by /= r}
    /\ era' = [era EXCEPT ![r] = 0]
    /\ executed' = [executed EXCEPT ![r] = 0]
    /\ vouched' = [vouched EXCEPT ![r] = 0]
    /\ compared' = compared \ {r} /\ diverged' = diverged \ {r}
    /\ step' = <<r, IF r = old THEN "has a key that others know" ELSE "is Byzantine from now on">>
    /\ UNCHANGED <<lost, damaged, missigned>>

LoseDisk(r) ==
    /\ "disk" \in Accidents
    /\ r \notin Faulty /\ Allowed(Faulty \cup {r})
    /\ lost' = lost \cup {r}
    /\ era' = [era EXCEPT ![r] = 0]
    /\ executed' = [executed EXCEPT ![r] = 0]
    /\ step' = <<r, "loses its disk">>
    /\ UNCHANGED <<liars, vouched, votes, damaged, compared, diverged, missigned>>

(* The journal and its votes remain intact. *)
DamageState(r) ==
    /\ "state" \in Accidents
    /\ r \notin Faulty /\ damaged = {} /\ executed[r] > 0
    /\ damaged' = {r}
    /\ executed' = [executed EXCEPT ![r] = 0]
    /\ step' = <<r, "finds its state damaged">>
    /\ UNCHANGED <<liars, lost, era, vouched, votes, compared, diverged, missigned>>

(* The replica has run a different version of the application. Null requests follow the checkpoint before the *)
(* boundary, so a state that was compared there cannot diverge. One replica has diverged at a time. *)
Diverge(r) ==
    /\ InLastInterval(r) /\ r \notin compared /\ vouched[r] < Boundary /\ diverged = {}
    /\ diverged' = {r}
    /\ step' = <<r, "has a diverged state">>
    /\ UNCHANGED <<liars, lost, era, executed, vouched, votes, damaged, compared, missigned>>

BoundaryInit ==
    /\ liars = {} /\ lost = {} /\ votes = {} /\ damaged = {}
    /\ compared = {} /\ diverged = {} /\ missigned = {}
    /\ era = [r \in Replicas |-> 0]
    /\ executed = [r \in Replicas |-> 0]
    /\ vouched = [r \in Replicas |-> 0]
    /\ step = <<"all is quiet">>

BoundaryNext == \E r \in Replicas :
    \/ \E n \in Seqs, d \in Batches : Vote(r, n, d)
    \/ \E n \in Checkpoints \ {0} : Execute(r, n) \/ Install(r, n)
    \/ Compare(r) \/ RollBack(r) \/ Sign(r) \/ EnterEra(r)
    \/ Corrupt(r) \/ LoseDisk(r) \/ DamageState(r) \/ Diverge(r)

Symmetry == Permutations({r0, r1, r2}) \cup Permutations({a, b})
State == vars

---------------------------------------------------------------------------
(* Invariants *)

(* No sequence number is decided twice: in the new era, across both eras, or in the old era while it is still *)
(* trusted. *)
Agreement == \A n \in Seqs : \A d, e \in Batches :
    /\ Decided(1, n, d) /\ Decided(1, n, e) => d = e
    /\ Decided(0, n, d) /\ Decided(1, n, e) => d = e
    /\ Decided(0, n, d) /\ Decided(0, n, e) /\ (\E r \in Members(1) \ Faulty : era[r] = 0) => d = e

(* A correct replica never equivocates within an era. *)
OneVote == \A v, w \in votes : v.by = w.by /\ v.era = w.era /\ v.seq = w.seq => v = w

HasBegun == \E d \in Batches : Decided(1, Boundary + 1, d)

(* The old era decides nothing above the boundary, so no rollback is needed. *)
EndsAtTheBoundary == \A d \in Batches : ~Decided(0, Boundary + 1, d)

(* The new era's initial state was agreed on in the old era. *)
ExecutedIsCommitted ==
    \A r \in Replicas \ Faulty : executed[r] >= Boundary => \E d \in Batches : Decided(0, Boundary, d)

(* A replica that takes part in a decision of the new era has all decisions of the old era. *)
AnsweredStays ==
    HasBegun => Cardinality({r \in Members(1) : r \in Faulty \cup damaged \/ executed[r] >= Boundary}) >= Quorum

(* No correct replica spends its only signature for the boundary on a diverged state. *)
SignsCertifiedState == missigned = {}

(* An unordered read needs a quorum of matching replies. Once the new era has made a decision, the old era cannot *)
(* form such a quorum, because a replica accepts no read at the boundary or after it has signed the boundary. *)
(* [ReadHandler.onRead, ReplicaState.mayEraHaveEnded] *)
Answers(r) ==
    /\ r \notin lost /\ era[r] = 0
    /\ \/ executed[r] < Boundary /\ (vouched[r] < Boundary \/ Mistake = "reads-after-rollback")
       \/ Mistake = "reads-at-the-boundary"
ReadsAreFresh == HasBegun => Cardinality({r \in Members(0) : r \in liars \/ Answers(r)}) < Quorum
=============================================================================
