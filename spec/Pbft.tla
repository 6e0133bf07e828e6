-------------------------------- MODULE Pbft --------------------------------
(* The protocol of docs/explanation/protocol.md, as far as agreement rests on it: what a replica may say, given what was said  *)
(* before. docs/contributing/model.md explains how to read this file. Names in brackets are the places in the code.             *)
(*                                                                                                                 *)
(* - A batch is its digest. A signature is the rule who may say what: a correct replica says what its actions below *)
(*   allow; one of `liars' may say whatever its key can sign, at any time, to anybody. So its statements are never  *)
(*   written down: they count as said wherever they would help (`Voters', `Lies').                                 *)
(* - The network is what was said: statements are only added. Who acts on one has received it; who never does has  *)
(*   lost it. No action asks that something was not said by others, so the order in which two replicas act matters *)
(*   only where one needs the other's word. The traces of processes without a common clock are checked by this.    *)
EXTENDS Integers, FiniteSets, Sequences

CONSTANTS
    Replicas,       \* who they are
    Primaries,      \* the primary of each view, from view 0 on; there are no views beyond
    Batches, Null,  \* digests: what clients ask for, and the null request
    LastSeq,        \* sequence numbers are 1 .. LastSeq
    Interval,       \* a checkpoint stands at each multiple of it
    Window,         \* how far beyond the stable checkpoint votes may be
    Restarts,       \* how many crashes there are, at most
    Losses,         \* whether disks may be lost
    Mistake         \* "none", or one that was planted: each is named where it is made

VARIABLES
    liars,          \* who is Byzantine
    view,           \* [replica -> view it is in, or wants]
    status,         \* [replica -> "normal", "changing" (between two views) or "rejoining" (its disk was lost)]
    begun,          \* [replica -> what the last view that it entered began with: view, stable, batches (O)]
    stable,         \* [replica -> the low end of its window]
    executed,       \* [replica -> the last number that it has executed]
    reserved,       \* [replica -> view and upTo: where it may have voted before a crash, and does not know]
    awaited,        \* [replica -> how far a stable checkpoint must lie for one that lost its disk to vote again]
    proposals,      \* PRE-PREPAREs
    prepares, commits, checkpoints, changes, newViews,
    restarts,
    step            \* the last action, for those who read a counter-example; no part of the state

replicaState == <<view, status, begun, stable, executed, reserved, awaited>>
said == <<proposals, prepares, commits, checkpoints, changes, newViews>>
vars == <<liars, replicaState, said, restarts>>

---------------------------------------------------------------------------
(* Quorums [protocol.Quorum], views, and what is proven *)

N == Cardinality(Replicas)
F == (N - 1) \div 3
Quorum == ((N + F + 2) \div 2) - (IF Mistake = "quorum-one-less" THEN 1 ELSE 0)
Prepares == Quorum - (IF Mistake = "prepares-one-less" THEN 2 ELSE 1)
Weak == F + 1

Views == 0 .. Len(Primaries) - 1
Seqs == 1 .. LastSeq
Primary(v) == Primaries[v + 1]
Max(S) == CHOOSE x \in S : \A y \in S : y <= x
Correct == Replicas \ liars

(* Those of `group' who said, or may say, the vote that `votes' holds for them. *)
Voters(votes, group, v, n, d) ==
    {r \in group : r \in liars \/ [by |-> r, view |-> v, seq |-> n, batch |-> d] \in votes}

Proposed(v, n, d) == Primary(v) \in liars \/ [view |-> v, seq |-> n, batch |-> d] \in proposals

(* prepared(m, v, n): the PRE-PREPARE and matching PREPAREs of enough backups [Agreement.checkPrepared]. *)
Prepared(v, n, d) ==
    /\ Proposed(v, n, d)
    /\ Cardinality(Voters(prepares, Replicas \ {Primary(v)}, v, n, d)) >= Prepares

(* A quorum of equal COMMITs is final, whatever the view [Agreement.onCommit, CatchUp.onDecision]. *)
CommittedIn(v, n, d) == Cardinality(Voters(commits, Replicas, v, n, d)) >= Quorum
Committed(n, d) == \E v \in Views : CommittedIn(v, n, d)

(* Enough equal CHECKPOINTs [CheckpointVotes.certificate]. Correct replicas that executed as far have one state. *)
Certified(n, enough) ==
    n = 0 \/ Cardinality({r \in Replicas : r \in liars \/ [by |-> r, seq |-> n] \in checkpoints}) >= enough

Checkpoints == {n \in 0 .. LastSeq : n % Interval = 0}

---------------------------------------------------------------------------
(* What a view begins with: V, and O as it follows from V [NewViewPlan.of]. *)

(* The certificate of the highest view for each number above `low' that one of `shown' is for. *)
Chosen(shown, n) ==
    LET here == {c \in shown : c.seq = n}
    IN  IF here = {} THEN Null
        ELSE LET best == IF Mistake = "lowest-view-chosen"
                         THEN CHOOSE c \in here : \A other \in here : c.view <= other.view
                         ELSE CHOOSE c \in here : \A other \in here : other.view <= c.view
             IN best.batch

PlanOf(V) ==
    LET low == IF Mistake = "begins-at-lowest-checkpoint"
               THEN CHOOSE s \in {c.stable : c \in V} : \A c \in V : s <= c.stable
               ELSE Max({c.stable : c \in V})
        shown == {p \in UNION {c.prepared : c \in V} : p.seq > low}
        high == Max({low} \cup {p.seq : p \in shown})
    IN  [stable |-> low, batches |-> [i \in 1 .. high - low |-> Chosen(shown, low + i)]]

(* Every VIEW-CHANGE for `w' that the key of `r' can sign, and that others take for whole: its stable checkpoint is *)
(* proven, and so is what it shows [protocol.Rules, Verifier]. *)
Lies(r, w) ==
    LET certificates(n) == {[seq |-> n, view |-> v, batch |-> d] : v \in {u \in Views : u < w}, d \in Batches \cup {Null}}
        proven(n) == {c \in certificates(n) : Prepared(c.view, c.seq, c.batch)}
        \* One certificate for each number, or none.
        shows(s) == {P \in SUBSET UNION {proven(n) : n \in {m \in Seqs : m > s /\ m <= s + Window}} :
                        \A p, q \in P : p.seq = q.seq => p = q}
    IN  UNION {{[by |-> r, view |-> w, stable |-> s, prepared |-> P] : P \in shows(s)} :
                    s \in {c \in Checkpoints : Certified(c, Quorum)}}

ChangesOf(r, w) == IF r \in liars THEN Lies(r, w) ELSE {c \in changes : c.by = r /\ c.view = w}

(* All that a quorum of VIEW-CHANGEs can demand of view `w'. *)
RECURSIVE Vs(_, _)
Vs(group, w) ==
    IF group = {} THEN {{}}
    ELSE LET r == CHOOSE x \in group : TRUE
         IN  {V \cup {c} : V \in Vs(group \ {r}, w), c \in ChangesOf(r, w)}

Plans(w) ==
    LET ready == {r \in Replicas : r \in liars \/ \E c \in changes : c.by = r /\ c.view = w}
    IN  UNION {{PlanOf(V) : V \in Vs(Q, w)} : Q \in {G \in SUBSET ready : Cardinality(G) = Quorum}}

(* What the NEW-VIEWs for `w' may hold. A backup computes O anew from V [ViewChanger.proposes], so a lying primary  *)
(* chooses V, and nothing else. *)
AnyPlan == {[stable |-> 0, batches |-> <<d>>] : d \in Batches \cup {Null}}
NewViewsFor(w) ==
    IF Primary(w) \notin liars THEN {[stable |-> m.stable, batches |-> m.batches] : m \in {x \in newViews : x.view = w}}
    ELSE IF Mistake = "proposals-not-recomputed" /\ Plans(w) /= {} THEN Plans(w) \cup AnyPlan
    ELSE Plans(w)

(* What binds the primary of r's view at `n': the digest that the NEW-VIEW carries over, or {} [carriedOver]. *)
Carried(r, n) ==
    IF begun[r].view = view[r] /\ n > begun[r].stable /\ n <= begun[r].stable + Len(begun[r].batches)
    THEN {begun[r].batches[n - begun[r].stable]} ELSE {}

---------------------------------------------------------------------------
(* Where a replica may vote *)

(* Above what its view began with, and within the window of its last stable checkpoint [ReplicaState.inWindow].     *)
(* Votes below that checkpoint may still be on their way when it becomes stable.                                   *)
InWindow(r, n) == n > begun[r].stable /\ n <= stable[r] + Window

(* A vote that a crash has taken is not contradicted: none is given where there may have been one [Reservation].    *)
(* After the loss of a disk that is so in all views, up to the number that is waited for [CatchUp.rejoinBound]. *)
MayHaveVoted(r, n) == n <= awaited[r] \/ (reserved[r].view = view[r] /\ n <= reserved[r].upTo)
Spent(r, n, known) ==
    IF MayHaveVoted(r, n) THEN Mistake \notin {"votes-in-what-was-reserved", "rejoins-at-once"} ELSE known

---------------------------------------------------------------------------
(* The normal case *)

(* PRE-PREPARE of a new batch. Of several that are on their way a later number may leave first                     *)
(* [Agreement.propose, Promise.Propose]. *)
Propose(r, n, d) ==
    /\ status[r] = "normal" /\ Primary(view[r]) = r
    /\ n > begun[r].stable + Len(begun[r].batches)
    \* All have room up to here; null requests may be needed beyond, to reach a checkpoint that all agree on.
    /\ n <= stable[r] + Window - (IF d = Null THEN 0 ELSE Interval)
    /\ ~Spent(r, n, \E p \in proposals : p.view = view[r] /\ p.seq = n)
    /\ proposals' = proposals \cup {[view |-> view[r], seq |-> n, batch |-> d]}
    /\ step' = <<r, "PRE-PREPARE", view[r], n, d>>
    /\ UNCHANGED <<liars, replicaState, prepares, commits, checkpoints, changes, newViews, restarts>>

(* PREPARE for the one PRE-PREPARE of this view and number [Agreement.accept, Promise.AgreeTo]. *)
Prepare(r, n, d) ==
    /\ status[r] = "normal" /\ Primary(view[r]) /= r
    /\ InWindow(r, n)
    /\ Proposed(view[r], n, d)
    /\ Carried(r, n) \subseteq {d}
    /\ ~Spent(r, n, \E p \in prepares : p.by = r /\ p.view = view[r] /\ p.seq = n)
    /\ prepares' = prepares \cup {[by |-> r, view |-> view[r], seq |-> n, batch |-> d]}
    /\ step' = <<r, "PREPARE", view[r], n, d>>
    /\ UNCHANGED <<liars, replicaState, proposals, commits, checkpoints, changes, newViews, restarts>>

(* COMMIT for what has prepared here [Agreement.checkPrepared, Promise.CommitTo]. *)
Commit(r, n, d) ==
    /\ status[r] = "normal"
    /\ InWindow(r, n)
    /\ Prepared(view[r], n, d)
    /\ Carried(r, n) \subseteq {d}
    /\ \/ Primary(view[r]) = r \/ MayHaveVoted(r, n)
       \/ [by |-> r, view |-> view[r], seq |-> n, batch |-> d] \in prepares
    /\ n > awaited[r] \/ Mistake = "rejoins-at-once"
    /\ ~\E c \in commits : c.by = r /\ c.view = view[r] /\ c.seq = n /\ n > awaited[r]
    /\ commits' = commits \cup {[by |-> r, view |-> view[r], seq |-> n, batch |-> d]}
    /\ step' = <<r, "COMMIT", view[r], n, d>>
    /\ UNCHANGED <<liars, replicaState, proposals, prepares, checkpoints, changes, newViews, restarts>>

(* The next number, once a quorum has committed to it [Execution.runNext]. *)
Execute(r) ==
    LET n == executed[r] + 1
    IN  /\ n \in Seqs /\ n > stable[r] /\ n <= stable[r] + Window
        /\ \E d \in Batches \cup {Null} : Committed(n, d)
        /\ executed' = [executed EXCEPT ![r] = n]
        /\ step' = <<r, "executes", n>>
        /\ UNCHANGED <<liars, view, status, begun, stable, reserved, awaited, said, restarts>>

---------------------------------------------------------------------------
(* Checkpoints *)

(* CHECKPOINT: the state at `n' is durable here [Checkpoints.vouch, Promise.Vouch]. *)
Vouch(r, n) ==
    /\ status[r] /= "rejoining"
    /\ n \in Checkpoints \ {0} /\ n <= executed[r]
    /\ [by |-> r, seq |-> n] \notin checkpoints
    /\ checkpoints' = checkpoints \cup {[by |-> r, seq |-> n]}
    /\ step' = <<r, "CHECKPOINT", n>>
    /\ UNCHANGED <<liars, replicaState, proposals, prepares, commits, changes, newViews, restarts>>

(* A quorum vouches for the state at `n': the window moves, whether or not that state is here [Checkpoints.moveWindow]. *)
Stabilize(r, n) ==
    /\ n \in Checkpoints /\ n > stable[r]
    /\ Certified(n, IF Mistake = "stable-with-weak-quorum" THEN Weak ELSE Quorum)
    /\ stable' = [stable EXCEPT ![r] = n]
    /\ step' = <<r, "has the stable checkpoint", n>>
    /\ UNCHANGED <<liars, view, status, begun, executed, reserved, awaited, said, restarts>>

(* The state at `n' comes from others, and takes the place of what is here [Checkpoints.onStateInstalled]. Of f + 1   *)
(* who vouch for it one is correct. It may be a step on the way to a window that has moved on meanwhile [StateSync]. *)
Install(r, n) ==
    /\ n \in Checkpoints /\ n /= executed[r]
    /\ n >= stable[r] \/ n > executed[r]
    /\ Certified(n, IF Mistake = "state-of-anybody" THEN F ELSE Weak)
    /\ executed' = [executed EXCEPT ![r] = n]
    /\ step' = <<r, "installs the state at", n>>
    /\ UNCHANGED <<liars, view, status, begun, stable, reserved, awaited, said, restarts>>

---------------------------------------------------------------------------
(* Changing views *)

(* Own patience leads to the next view; further only together with f + 1 others, or after a wrong NEW-VIEW, whose   *)
(* V shows that a quorum has gone that far [ViewChanger.leaveView, .joinOthers]. *)
Wanting(r, w) == {o \in Replicas \ {r} : o \in liars \/ \E c \in changes : c.by = o /\ c.view >= w}
MayLeaveFor(r, w) ==
    \/ w = view[r] + 1
    \/ w > view[r] /\ (Cardinality(Wanting(r, w)) >= Weak \/ Cardinality(Wanting(r, w - 1)) >= Quorum - 1)

(* What r has prepared above `s': the certificate of the highest view for each number [ViewChanger.leaving]. *)
Shown(r, s) ==
    LET own == {c \in commits : c.by = r /\ c.seq > s /\ c.seq > awaited[r]}
    IN  IF Mistake = "prepared-forgotten" /\ restarts > 0 THEN {}
        ELSE {[seq |-> c.seq, view |-> c.view, batch |-> c.batch] :
                    c \in {x \in own : \A y \in own : y.seq = x.seq => y.view <= x.view}}

(* VIEW-CHANGE: from now on no vote in a lower view [Promise.LeaveView]. *)
LeaveView(r, w) ==
    /\ status[r] /= "rejoining"
    /\ w \in Views /\ MayLeaveFor(r, w)
    /\ view' = [view EXCEPT ![r] = w]
    /\ status' = [status EXCEPT ![r] = "changing"]
    /\ changes' = changes \cup {[by |-> r, view |-> w, stable |-> stable[r], prepared |-> Shown(r, stable[r])]}
    /\ step' = <<r, "VIEW-CHANGE", w, stable[r], Shown(r, stable[r])>>
    /\ UNCHANGED <<liars, begun, stable, executed, reserved, awaited, proposals, prepares, commits, checkpoints,
                   newViews, restarts>>

Enter(r, w, plan) ==
    /\ view' = [view EXCEPT ![r] = w]
    /\ status' = [status EXCEPT ![r] = IF @ = "rejoining" THEN @ ELSE "normal"]
    /\ begun' = [begun EXCEPT ![r] = [view |-> w, stable |-> plan.stable, batches |-> plan.batches]]
    /\ stable' = [stable EXCEPT ![r] = Max({@, plan.stable})]

(* NEW-VIEW, with the PRE-PREPAREs of O; its sender enters with it [ViewChanger.lead, Promise.LeadView]. *)
LeadView(r, plan) ==
    LET w == view[r]
    IN  /\ status[r] = "changing" /\ Primary(w) = r
        /\ ~\E m \in newViews : m.view = w
        /\ \E c \in changes : c.by = r /\ c.view = w
        /\ plan \in Plans(w)
        /\ Enter(r, w, plan)
        /\ newViews' = newViews \cup {[view |-> w, stable |-> plan.stable, batches |-> plan.batches]}
        /\ proposals' = proposals \cup
                {[view |-> w, seq |-> plan.stable + i, batch |-> plan.batches[i]] : i \in 1 .. Len(plan.batches)}
        /\ step' = <<r, "NEW-VIEW", w, plan.stable, plan.batches>>
        /\ UNCHANGED <<liars, executed, reserved, awaited, prepares, commits, checkpoints, changes, restarts>>

(* A backup enters the view that a NEW-VIEW begins [ViewChanger.onNewView, Promise.EnterView]. *)
EnterView(r, w, plan) ==
    /\ Primary(w) /= r
    /\ w > view[r] \/ (w = view[r] /\ status[r] /= "normal" /\ begun[r].view < w)
    /\ plan \in NewViewsFor(w)
    /\ Enter(r, w, plan)
    /\ step' = <<r, "enters the view", w, plan.stable, plan.batches>>
    /\ UNCHANGED <<liars, executed, reserved, awaited, said, restarts>>

---------------------------------------------------------------------------
(* Crashes *)

Own(r) ==
    {p.seq : p \in {x \in prepares : x.by = r /\ x.view = view[r]}}
        \cup (IF Primary(view[r]) = r THEN {p.seq : p \in {x \in proposals : x.view = view[r]}} ELSE {})

(* A process ends, and another begins with what the disk holds. All promises are there but PREPAREs and             *)
(* PRE-PREPAREs, which need not be durable when they leave: the disk holds some of them (`kept'), and the range      *)
(* that all others lie in, up to `u' [ReservedVotes, Replica.recover]. The window may be an earlier one, but none    *)
(* that a promise lies beyond (`s') [Effect.KeepProof]; the state is a durable checkpoint, at least the last that    *)
(* this replica vouched for (`e'). *)
Restart(r, e, s, u, kept) ==
    /\ restarts < Restarts
    /\ {n \in Own(r) : n > s /\ n > u} \subseteq kept
    /\ e \in Checkpoints /\ e <= executed[r]
    /\ \A c \in checkpoints : c.by = r => c.seq <= e
    /\ s \in Checkpoints /\ s <= stable[r] /\ s >= begun[r].stable
    /\ \A c \in changes : c.by = r => c.stable <= s
    /\ \A c \in commits : c.by = r => c.seq <= s + Window
    /\ restarts' = restarts + 1
    /\ executed' = [executed EXCEPT ![r] = e]
    /\ stable' = [stable EXCEPT ![r] = s]
    /\ reserved' = [reserved EXCEPT ![r] = [view |-> view[r], upTo |-> u]]
    /\ IF Mistake = "view-change-forgotten"
       THEN view' = [view EXCEPT ![r] = begun[r].view] /\ status' = [status EXCEPT ![r] = "normal"]
       ELSE UNCHANGED <<view, status>>
    /\ step' = <<r, "dies, and starts again at", e, s, "with no vote up to", u>>
    /\ UNCHANGED <<liars, begun, awaited, said>>

(* What it has reserved in this view already stays reserved, also after an orderly end. *)
Found(r) == IF reserved[r].view = view[r] THEN reserved[r].upTo ELSE 0

(* The disk of `r' is lost. It counts as faulty until it votes again, and that it does beyond everything that it may *)
(* have voted for: two windows above the highest checkpoint that a quorum of the others has proven                  *)
(* [CatchUp.rejoinBound]. Those of them that lie prove nothing. *)
LoseDisk(r, others) ==
    /\ Losses /\ status[r] /= "rejoining" /\ awaited[r] = 0
    /\ Cardinality(liars) < F
    /\ Cardinality(others) = Quorum /\ r \notin others
    /\ status' = [status EXCEPT ![r] = "rejoining"]
    /\ view' = [view EXCEPT ![r] = 0]
    /\ begun' = [begun EXCEPT ![r] = [view |-> 0, stable |-> 0, batches |-> <<>>]]
    /\ stable' = [stable EXCEPT ![r] = 0]
    /\ executed' = [executed EXCEPT ![r] = 0]
    /\ reserved' = [reserved EXCEPT ![r] = [view |-> 0, upTo |-> 0]]
    /\ awaited' = [awaited EXCEPT ![r] = Max({0} \cup {stable[o] : o \in others \ liars}) + 2 * Window]
    /\ step' = <<r, "loses its disk">>
    /\ UNCHANGED <<liars, said, restarts>>

(* [Replica.rejoin, ViewChanger.voteAgain] *)
VoteAgain(r) ==
    /\ status[r] = "rejoining"
    /\ (stable[r] >= awaited[r] /\ executed[r] >= awaited[r]) \/ Mistake = "rejoins-at-once"
    /\ status' = [status EXCEPT ![r] = "normal"]
    /\ step' = <<r, "votes again">>
    /\ UNCHANGED <<liars, view, begun, stable, executed, reserved, awaited, said, restarts>>

(* Somebody is Byzantine from now on, where the model allows for one more. *)
Corrupt(r) ==
    /\ Losses /\ r \notin liars /\ status[r] /= "rejoining"
    /\ Cardinality(liars) + Cardinality({o \in Replicas : status[o] = "rejoining"}) < F
    /\ liars' = liars \cup {r}
    /\ step' = <<r, "is Byzantine from now on">>
    /\ UNCHANGED <<replicaState, said, restarts>>

---------------------------------------------------------------------------
(* Everything together *)

Digests == Batches \cup {Null}

Init(faulty) ==
    /\ liars = faulty
    /\ view = [r \in Replicas |-> 0]
    /\ status = [r \in Replicas |-> "normal"]
    /\ begun = [r \in Replicas |-> [view |-> 0, stable |-> 0, batches |-> <<>>]]
    /\ stable = [r \in Replicas |-> 0]
    /\ executed = [r \in Replicas |-> 0]
    /\ reserved = [r \in Replicas |-> [view |-> 0, upTo |-> 0]]
    /\ awaited = [r \in Replicas |-> 0]
    /\ proposals = {} /\ prepares = {} /\ commits = {} /\ checkpoints = {} /\ changes = {} /\ newViews = {}
    /\ restarts = 0
    /\ step = <<"all is quiet">>

(* A lying primary gains nothing from a null request that nobody asks for: two batches are enough to contradict. *)
Agree(r) == \E n \in Seqs :
    \/ \E d \in Batches : Propose(r, n, d)
    \/ \E d \in Batches \cup Carried(r, n) : Prepare(r, n, d) \/ Commit(r, n, d)
Keep(r) == Execute(r) \/ \E n \in Checkpoints : Vouch(r, n) \/ Stabilize(r, n) \/ Install(r, n)
Change(r) ==
    \/ \E w \in Views : LeaveView(r, w)
    \/ \E w \in Views : \E plan \in NewViewsFor(w) : EnterView(r, w, plan)
    \/ status[r] = "changing" /\ Primary(view[r]) = r /\ \E plan \in Plans(view[r]) : LeadView(r, plan)
Fail(r) ==
    \/ \E e, s \in Checkpoints :
            Restart(r, e, s, Found(r), Own(r)) \/ Restart(r, e, s, Max({Found(r)} \cup Own(r)), {})
Lose(r) ==
    \/ \E others \in SUBSET (Replicas \ {r}) : LoseDisk(r, others)
    \/ VoteAgain(r)
    \/ Corrupt(r)

---------------------------------------------------------------------------
(* What must hold *)

(* No number is decided twice: not in two views, not by two quorums. So what a client was told stays. *)
Agreement == \A n \in Seqs : \A d, e \in Digests : Committed(n, d) /\ Committed(n, e) => d = e

(* No correct replica says two things in one place. *)
OneVote ==
    /\ \A p, q \in prepares : p.by = q.by /\ p.view = q.view /\ p.seq = q.seq => p = q
    /\ \A p, q \in commits : p.by = q.by /\ p.view = q.view /\ p.seq = q.seq => p = q
    /\ \A p, q \in proposals : p.view = q.view /\ p.seq = q.seq => p = q
    /\ \A p, q \in changes : p.by = q.by /\ p.view = q.view => p = q

(* Every later view of a correct replica begins above what was answered, or proposes it again. *)
AnsweredStays ==
    \A r \in Correct : \A v \in {u \in Views : u < begun[r].view} : \A n \in Seqs, d \in Digests :
        CommittedIn(v, n, d) =>
            \/ n <= begun[r].stable
            \/ n <= begun[r].stable + Len(begun[r].batches) /\ begun[r].batches[n - begun[r].stable] = d

(* A state that is here was agreed on, number by number. *)
ExecutedIsCommitted == \A r \in Correct : \A n \in 1 .. executed[r] : \E d \in Digests : Committed(n, d)
=============================================================================
