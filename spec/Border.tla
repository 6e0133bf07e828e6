------------------------------- MODULE Border -------------------------------
(* Where one era ends and the next begins, with another member (docs/how-to/reconfigure.md). Pbft.tla is about what    *)
(* happens within an era; here a vote stands for the COMMIT and all that it rests on, and views are left out.         *)
EXTENDS Integers, FiniteSets, TLC

CONSTANTS
    r0, r1, r2,     \* members of both eras
    old, new,       \* who leaves, and who comes in its place
    a, b,           \* batches
    Accidents,      \* "disk": one may be lost; "state": one may be damaged
    Mistake

VARIABLES
    liars,          \* who is Byzantine, or whose key somebody else has
    lost,           \* who lost its disk; it votes again far beyond these few numbers
    era,            \* [replica -> the era that it is in: 0 or 1]
    executed,       \* [replica -> the last number whose state it has]
    vouched,        \* [replica -> the last number for which it has said CHECKPOINT in era 0]
    votes,          \* what correct replicas have said: by, era, seq, batch
    damaged,        \* who found its state damaged
    step

vars == <<liars, lost, era, executed, vouched, votes, damaged>>

Replicas == {r0, r1, r2, old, new}
Members(e) == {r0, r1, r2, IF e = 0 THEN old ELSE new}
F == 1
Quorum == 3
Weak == 2
Faulty == liars \cup lost
Max(x, y) == IF x > y THEN x ELSE y

(* The plan was adopted at the first number, and a window has two. [core.Plans.adopt] *)
Adopted == 1
Window == 2
Border == IF Mistake = "border-at-the-next-checkpoint" THEN Adopted ELSE Adopted + Window

(* Votes are looked at where the eras meet. What comes before is agreed on as ever, and given here. A checkpoint       *)
(* stands at each number; the last one before the border does for all between the plan and that.                     *)
Seqs == {Border, Border + 1}
Checkpoints == {0, Border - 1, Border}
Batches == {a, b}

---------------------------------------------------------------------------
(* A quorum of one era's members, by signatures that cover the era's id [protocol.Era.scope]. *)
Decided(e, n, d) ==
    LET mixed == e = 1 /\ Mistake = "eras-not-told-apart"
        said(r) == \E v \in votes : v.by = r /\ v.seq = n /\ v.batch = d /\ (v.era = e \/ mixed)
    IN  Cardinality({r \in IF mixed THEN Replicas ELSE Members(e) : r \in liars \/ said(r)}) >= Quorum

Certified(n, enough) == n = 0 \/ Cardinality({r \in Members(0) : r \in liars \/ vouched[r] >= n}) >= enough

(* What proves that the era is over, and what the next one is: a quorum at the border [protocol.Link]. *)
Linked == Certified(Border, IF Mistake = "crosses-before-it-is-certified" THEN F ELSE Quorum)

HasVoted(r, n) == \E v \in votes : v.by = r /\ v.era = era[r] /\ v.seq = n

(* Within the window of a stable checkpoint, and not beyond the border, if the state or that checkpoint names one    *)
(* [ReplicaState.inWindow, .border]. *)
MayVoteBefore(r, n) == \E c \in Checkpoints :
    /\ Certified(c, Quorum) /\ n <= c + Window
    /\ LET named == executed[r] >= Adopted \/ (c >= Adopted /\ Mistake /= "border-in-the-state-alone")
       IN  named => n <= Border

(* Only with the state that the era begins with [ReplicaState.lacksBase]. *)
MayVoteAfter(r, n) == n = Border + 1 /\ (executed[r] >= Border \/ Mistake = "votes-without-the-state")

Vote(r, n, d) ==
    /\ r \in Members(era[r]) \ liars
    /\ IF r \in lost THEN Mistake = "border-gives-votes-back" /\ era[r] = 1 ELSE ~HasVoted(r, n)
    /\ IF era[r] = 0 THEN MayVoteBefore(r, n) ELSE MayVoteAfter(r, n)
    /\ votes' = votes \cup {[by |-> r, era |-> era[r], seq |-> n, batch |-> d]}
    /\ step' = <<r, "votes in era", era[r], "at", n, "for", d>>
    /\ UNCHANGED <<liars, lost, era, executed, vouched, damaged>>

(* Executes up to the checkpoint at `n', and says CHECKPOINT. *)
Execute(r, n) ==
    /\ r \in Members(0) \ Faulty /\ era[r] = 0
    /\ IF n = Border THEN executed[r] = Border - 1 /\ \E d \in Batches : Decided(0, n, d) ELSE n > executed[r]
    /\ executed' = [executed EXCEPT ![r] = n]
    /\ vouched' = [vouched EXCEPT ![r] = Max(@, n)]
    /\ step' = <<r, "executes up to", n>>
    /\ UNCHANGED <<liars, lost, era, votes, damaged>>

(* A state that a correct replica vouches for; after the border, the one that the era begins with. *)
Install(r, n) ==
    /\ r \notin Faulty /\ n > executed[r]
    /\ IF era[r] = 1 THEN n = Border ELSE r \in Members(0) /\ Certified(n, Weak)
    /\ executed' = [executed EXCEPT ![r] = n]
    /\ vouched' = IF era[r] = 1 THEN vouched ELSE [vouched EXCEPT ![r] = Max(@, n)]
    /\ step' = <<r, "installs the state at", n>>
    /\ UNCHANGED <<liars, lost, era, votes, damaged>>

(* From here on it gives no vote in the old era, also after a restart [Checkpoints.crossBorder, .onLink, KeptEras]. *)
Cross(r) ==
    /\ r \in Members(1) \ liars /\ era[r] = 0 /\ Linked
    /\ r \in lost => Mistake = "border-gives-votes-back"
    /\ era' = [era EXCEPT ![r] = 1]
    /\ executed' = IF r \in lost THEN [executed EXCEPT ![r] = Border] ELSE executed
    /\ step' = <<r, "crosses the border">>
    /\ UNCHANGED <<liars, lost, vouched, votes, damaged>>

---------------------------------------------------------------------------
(* Faults *)

(* At most f of an era's members are faulty: of the first until the last correct member of the next has crossed, and *)
(* not longer. Then the keys of those who left are worth nothing. *)
Allowed(faulty) ==
    /\ Cardinality(faulty \cap Members(1)) <= F
    /\ \/ Cardinality(faulty \cap Members(0)) <= F
       \/ \A r \in Members(1) \ faulty : era[r] = 1
       \/ Mistake = "old-key-leaks-early" /\ \E r \in Members(1) \ faulty : era[r] = 1

Corrupt(r) ==
    /\ r \notin Faulty /\ Allowed(Faulty \cup {r})
    /\ liars' = liars \cup {r}
    \* What it said before, it may say at any time.
    /\ votes' = {v \in votes : v.by /= r}
    /\ era' = [era EXCEPT ![r] = 0]
    /\ executed' = [executed EXCEPT ![r] = 0]
    /\ vouched' = [vouched EXCEPT ![r] = 0]
    /\ step' = <<r, IF r = old THEN "has a key that others know" ELSE "is Byzantine from now on">>
    /\ UNCHANGED <<lost, damaged>>

LoseDisk(r) ==
    /\ "disk" \in Accidents
    /\ r \notin Faulty /\ Allowed(Faulty \cup {r})
    /\ lost' = lost \cup {r}
    /\ era' = [era EXCEPT ![r] = 0]
    /\ executed' = [executed EXCEPT ![r] = 0]
    /\ step' = <<r, "loses its disk">>
    /\ UNCHANGED <<liars, vouched, votes, damaged>>

(* The journal, with all votes, is whole. *)
DamageState(r) ==
    /\ "state" \in Accidents
    /\ r \notin Faulty /\ damaged = {} /\ executed[r] > 0
    /\ damaged' = {r}
    /\ executed' = [executed EXCEPT ![r] = 0]
    /\ step' = <<r, "finds its state damaged">>
    /\ UNCHANGED <<liars, lost, era, vouched, votes>>

BorderInit ==
    /\ liars = {} /\ lost = {} /\ votes = {} /\ damaged = {}
    /\ era = [r \in Replicas |-> 0]
    /\ executed = [r \in Replicas |-> 0]
    /\ vouched = [r \in Replicas |-> 0]
    /\ step = <<"all is quiet">>

BorderNext == \E r \in Replicas :
    \/ \E n \in Seqs, d \in Batches : Vote(r, n, d)
    \/ \E n \in Checkpoints \ {0} : Execute(r, n) \/ Install(r, n)
    \/ Cross(r) \/ Corrupt(r) \/ LoseDisk(r) \/ DamageState(r)

Symmetry == Permutations({r0, r1, r2}) \cup Permutations({a, b})
State == vars

---------------------------------------------------------------------------
(* What must hold *)

(* No number is decided twice: not in the new era, not in both, and not in the old one while somebody listens to it. *)
Agreement == \A n \in Seqs : \A d, e \in Batches :
    /\ Decided(1, n, d) /\ Decided(1, n, e) => d = e
    /\ Decided(0, n, d) /\ Decided(1, n, e) => d = e
    /\ Decided(0, n, d) /\ Decided(0, n, e) /\ (\E r \in Members(1) \ Faulty : era[r] = 0) => d = e

(* No correct replica says two things in one place of an era. *)
OneVote == \A v, w \in votes : v.by = w.by /\ v.era = w.era /\ v.seq = w.seq => v = w

HasBegun == \E d \in Batches : Decided(1, Border + 1, d)

(* Nothing above the border is decided in the old era, so nothing has to be undone there. *)
EndsAtTheBorder == \A d \in Batches : ~Decided(0, Border + 1, d)

(* The state that the new era begins with was agreed on in the old one. *)
ExecutedIsCommitted ==
    \A r \in Replicas \ Faulty : executed[r] >= Border => \E d \in Batches : Decided(0, Border, d)

(* Whoever decided something in the new era had all that was decided in the old one. *)
AnsweredStays ==
    HasBegun => Cardinality({r \in Members(1) : r \in Faulty \cup damaged \/ executed[r] >= Border}) >= Quorum

(* A read outside of the order needs a quorum of equal answers. Once the new era has decided something, the old one    *)
(* has no such quorum any more: nobody answers at the border, or before it has executed what it voted for            *)
(* [Execution.answerRead, ReplicaState.isAtBorder]. *)
Answers(r) ==
    /\ r \notin lost /\ era[r] = 0
    /\ executed[r] < Border \/ Mistake = "reads-at-the-border"
    /\ \A v \in votes : v.by = r => v.seq <= executed[r]
ReadsAreFresh == HasBegun => Cardinality({r \in Members(0) : r \in liars \/ Answers(r)}) < Quorum
=============================================================================
