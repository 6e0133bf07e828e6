-------------------------------- MODULE Pbft --------------------------------
(* Specifies the safety-relevant part of the protocol (spec/rules.md): which messages a replica may send, given the *)
(* messages sent so far. See spec/model.md. Names in brackets refer to the Java code. *)
(*                                                                                                                 *)
(* A batch is represented by its digest. Signatures are modeled by restricting senders: a correct replica sends only *)
(* the messages that its actions allow. A Byzantine replica (in `liars') may send anything that it can sign, at any *)
(* time, so its messages are not recorded but assumed to exist whenever they are needed (`Voters', `Lies'). *)
(* The network is the growing set of sent messages. Acting on a message models its delivery, and never acting on it *)
(* models its loss. No action requires the absence of a peer's message, so the order of two replicas' actions matters *)
(* only if one depends on the other's message. This allows checking traces of processes without a common clock. *)
EXTENDS Integers, FiniteSets, Sequences

CONSTANTS
    Replicas,       \* the set of replicas
    Primaries,      \* the primary of each view, starting at view 0; this also bounds the views
    Batches, Null,  \* the digests of client batches, and of the null request
    LastSeq,        \* sequence numbers are 1 .. LastSeq
    Interval,       \* the checkpoint interval
    Window,         \* the log window above the stable checkpoint
    Restarts,       \* the maximum number of crashes
    Losses,         \* whether disks may be lost
    Mistake         \* "none", or the name of an injected bug

VARIABLES
    liars,          \* the Byzantine replicas
    view,           \* [replica -> its current view, or the view it is changing to]
    status,         \* [replica -> "normal", "changing" (between two views) or "rejoining" (its disk was lost)]
    begun,          \* [replica -> the start of the last view it entered: view, stable, batches (O)]
    stable,         \* [replica -> the low end of its window]
    executed,       \* [replica -> the last number that it has executed]
    reserved,       \* [replica -> view and upTo: the range in which a crash may have lost its votes]
    awaited,        \* [replica -> the stable checkpoint it needs before it votes again after a disk loss]
    prePrepares,      \* PRE-PREPAREs
    prepares, commits, checkpoints, changes, newViews,
    restarts,
    step            \* the last action, shown in counterexamples; ignored when states are compared

replicaState == <<view, status, begun, stable, executed, reserved, awaited>>
said == <<prePrepares, prepares, commits, checkpoints, changes, newViews>>
vars == <<liars, replicaState, said, restarts>>

---------------------------------------------------------------------------
(* Quorums [protocol.Quorum], views and certificates *)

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

(* The members of `group' that have a matching vote in `votes', or are Byzantine and could send one. *)
Voters(votes, group, v, n, d) ==
    {r \in group : r \in liars \/ [by |-> r, view |-> v, seq |-> n, batch |-> d] \in votes}

Proposed(v, n, d) == Primary(v) \in liars \/ [view |-> v, seq |-> n, batch |-> d] \in prePrepares

(* prepared(m, v, n): the PRE-PREPARE and matching PREPAREs of enough backups [Agreement.checkPrepared]. *)
Prepared(v, n, d) ==
    /\ Proposed(v, n, d)
    /\ Cardinality(Voters(prepares, Replicas \ {Primary(v)}, v, n, d)) >= Prepares

(* A quorum of matching COMMITs is final, regardless of the view. [Agreement.onCommit, CatchUp.onDecision] *)
CommittedIn(v, n, d) == Cardinality(Voters(commits, Replicas, v, n, d)) >= Quorum
Committed(n, d) == \E v \in Views : CommittedIn(v, n, d)

(* A checkpoint certificate. Correct replicas have the same state at the same sequence number. *)
(* [CheckpointVotes.certificate] *)
Certified(n, enough) ==
    n = 0 \/ Cardinality({r \in Replicas : r \in liars \/ [by |-> r, seq |-> n] \in checkpoints}) >= enough

Checkpoints == {n \in 0 .. LastSeq : n % Interval = 0}

---------------------------------------------------------------------------
(* The start of a view: the VIEW-CHANGE set V, and the PRE-PREPAREs O computed from it. [NewViewPlan.of] *)

(* For each sequence number above `low' that `shown' covers, selects the certificate of the highest view. *)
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

(* Every VIEW-CHANGE for `w' that `r' can sign and that passes verification, which requires proofs for its stable *)
(* checkpoint and its prepared batches. [protocol.Rules, Verifier] *)
Lies(r, w) ==
    LET certificates(n) == {[seq |-> n, view |-> v, batch |-> d] : v \in {u \in Views : u < w}, d \in Batches \cup {Null}}
        proven(n) == {c \in certificates(n) : Prepared(c.view, c.seq, c.batch)}
        \* At most one certificate per sequence number.
        shows(s) == {P \in SUBSET UNION {proven(n) : n \in {m \in Seqs : m > s /\ m <= s + Window}} :
                        \A p, q \in P : p.seq = q.seq => p = q}
    IN  UNION {{[by |-> r, view |-> w, stable |-> s, prepared |-> P] : P \in shows(s)} :
                    s \in {c \in Checkpoints : Certified(c, Quorum)}}

ChangesOf(r, w) == IF r \in liars THEN Lies(r, w) ELSE {c \in changes : c.by = r /\ c.view = w}

(* Every start of view `w' that some quorum of VIEW-CHANGEs can produce. *)
RECURSIVE Vs(_, _)
Vs(group, w) ==
    IF group = {} THEN {{}}
    ELSE LET r == CHOOSE x \in group : TRUE
         IN  {V \cup {c} : V \in Vs(group \ {r}, w), c \in ChangesOf(r, w)}

Plans(w) ==
    LET ready == {r \in Replicas : r \in liars \/ \E c \in changes : c.by = r /\ c.view = w}
    IN  UNION {{PlanOf(V) : V \in Vs(Q, w)} : Q \in {G \in SUBSET ready : Cardinality(G) = Quorum}}

(* The possible contents of a NEW-VIEW for `w'. Backups recompute O from V, so a Byzantine primary can only choose V. *)
(* [ViewChanger.matchesPlan] *)
AnyPlan == {[stable |-> 0, batches |-> <<d>>] : d \in Batches \cup {Null}}
NewViewsFor(w) ==
    IF Primary(w) \notin liars THEN {[stable |-> m.stable, batches |-> m.batches] : m \in {x \in newViews : x.view = w}}
    ELSE IF Mistake = "pre-prepares-not-recomputed" /\ Plans(w) /= {} THEN Plans(w) \cup AnyPlan
    ELSE Plans(w)

(* The digest that the NEW-VIEW of r's view carries over at `n', or {} if the primary is free to choose. *)
(* [carriedOver] *)
Carried(r, n) ==
    IF begun[r].view = view[r] /\ n > begun[r].stable /\ n <= begun[r].stable + Len(begun[r].batches)
    THEN {begun[r].batches[n - begun[r].stable]} ELSE {}

---------------------------------------------------------------------------
(* Voting restrictions *)

(* A replica votes above the start of its view and within the window of its last stable checkpoint. Votes below that *)
(* checkpoint may still be in flight when it becomes stable. [ReplicaState.inWindow] *)
InWindow(r, n) == n > begun[r].stable /\ n <= stable[r] + Window

(* A replica never votes in a range in which a crash may have lost a vote [Reservation]. After a disk loss, this *)
(* applies in all views up to the awaited sequence number [CatchUp.rejoinBound]. *)
MayHaveVoted(r, n) == n <= awaited[r] \/ (reserved[r].view = view[r] /\ n <= reserved[r].upTo)
Spent(r, n, known) ==
    IF MayHaveVoted(r, n) THEN Mistake \notin {"votes-in-what-was-reserved", "rejoins-at-once"} ELSE known

---------------------------------------------------------------------------
(* The normal case *)

(* Sends a PRE-PREPARE for a new batch. Concurrent PRE-PREPAREs may be sent out of order. *)
(* [Agreement.sendPrePrepare, Promise.SendPrePrepare] *)
Propose(r, n, d) ==
    /\ status[r] = "normal" /\ Primary(view[r]) = r
    /\ n > begun[r].stable + Len(begun[r].batches)
    \* This range fits every window. Null requests may be needed beyond it to reach a stable checkpoint.
    /\ n <= stable[r] + Window - (IF d = Null THEN 0 ELSE Interval)
    /\ ~Spent(r, n, \E p \in prePrepares : p.view = view[r] /\ p.seq = n)
    /\ prePrepares' = prePrepares \cup {[view |-> view[r], seq |-> n, batch |-> d]}
    /\ step' = <<r, "PRE-PREPARE", view[r], n, d>>
    /\ UNCHANGED <<liars, replicaState, prepares, commits, checkpoints, changes, newViews, restarts>>

(* Sends a PREPARE for at most one PRE-PREPARE per view and sequence number. [Agreement.sendPrepare, Promise.SendPrepare] *)
Prepare(r, n, d) ==
    /\ status[r] = "normal" /\ Primary(view[r]) /= r
    /\ InWindow(r, n)
    /\ Proposed(view[r], n, d)
    /\ Carried(r, n) \subseteq {d}
    /\ ~Spent(r, n, \E p \in prepares : p.by = r /\ p.view = view[r] /\ p.seq = n)
    /\ prepares' = prepares \cup {[by |-> r, view |-> view[r], seq |-> n, batch |-> d]}
    /\ step' = <<r, "PREPARE", view[r], n, d>>
    /\ UNCHANGED <<liars, replicaState, prePrepares, commits, checkpoints, changes, newViews, restarts>>

(* Sends a COMMIT for a locally prepared batch. [Agreement.checkPrepared, Promise.SendCommit] *)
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
    /\ UNCHANGED <<liars, replicaState, prePrepares, prepares, checkpoints, changes, newViews, restarts>>

(* Executes the next sequence number once a quorum has committed it. [Execution.runNext] *)
Execute(r) ==
    LET n == executed[r] + 1
    IN  /\ n \in Seqs /\ n > stable[r] /\ n <= stable[r] + Window
        /\ \E d \in Batches \cup {Null} : Committed(n, d)
        /\ executed' = [executed EXCEPT ![r] = n]
        /\ step' = <<r, "executes", n>>
        /\ UNCHANGED <<liars, view, status, begun, stable, reserved, awaited, said, restarts>>

---------------------------------------------------------------------------
(* Checkpoints *)

(* Sends a CHECKPOINT once the state at `n' is durable. [CheckpointSigner.signCheckpoint, Promise.SendCheckpoint] *)
SendCheckpoint(r, n) ==
    /\ status[r] /= "rejoining"
    /\ n \in Checkpoints \ {0} /\ n <= executed[r]
    /\ [by |-> r, seq |-> n] \notin checkpoints
    /\ checkpoints' = checkpoints \cup {[by |-> r, seq |-> n]}
    /\ step' = <<r, "CHECKPOINT", n>>
    /\ UNCHANGED <<liars, replicaState, prePrepares, prepares, commits, changes, newViews, restarts>>

(* Advances the window when a quorum has signed the checkpoint at `n', even if the replica lacks that state. *)
(* [Checkpoints.moveWindow] *)
Stabilize(r, n) ==
    /\ n \in Checkpoints /\ n > stable[r]
    /\ Certified(n, IF Mistake = "stable-with-weak-quorum" THEN Weak ELSE Quorum)
    /\ stable' = [stable EXCEPT ![r] = n]
    /\ step' = <<r, "has the stable checkpoint", n>>
    /\ UNCHANGED <<liars, view, status, begun, executed, reserved, awaited, said, restarts>>

(* Replaces the local state with the state at `n' by state transfer [StateReplacement.onStateInstalled]. At least one of *)
(* its f + 1 signers is correct. The window may already have advanced further [StateSync]. *)
Install(r, n) ==
    /\ n \in Checkpoints /\ n /= executed[r]
    /\ n >= stable[r] \/ n > executed[r]
    /\ Certified(n, IF Mistake = "state-of-anybody" THEN F ELSE Weak)
    /\ executed' = [executed EXCEPT ![r] = n]
    /\ step' = <<r, "installs the state at", n>>
    /\ UNCHANGED <<liars, view, status, begun, stable, reserved, awaited, said, restarts>>

---------------------------------------------------------------------------
(* View changes *)

(* A timeout leads only to the next view. A replica skips views only to join f + 1 peers, or after an invalid *)
(* NEW-VIEW whose V shows that a quorum has reached that view. [ViewChanger.leaveView, .joinLaterView] *)
Wanting(r, w) == {o \in Replicas \ {r} : o \in liars \/ \E c \in changes : c.by = o /\ c.view >= w}
MayLeaveFor(r, w) ==
    \/ w = view[r] + 1
    \/ w > view[r] /\ (Cardinality(Wanting(r, w)) >= Weak \/ Cardinality(Wanting(r, w - 1)) >= Quorum - 1)

(* The certificate of the highest view for each sequence number above `s' that r has prepared. *)
(* [ViewChanger.buildViewChange] *)
Shown(r, s) ==
    LET own == {c \in commits : c.by = r /\ c.seq > s /\ c.seq > awaited[r]}
    IN  IF Mistake = "prepared-forgotten" /\ restarts > 0 THEN {}
        ELSE {[seq |-> c.seq, view |-> c.view, batch |-> c.batch] :
                    c \in {x \in own : \A y \in own : y.seq = x.seq => y.view <= x.view}}

(* Sends a VIEW-CHANGE. The replica no longer votes in lower views. [Promise.SendViewChange] *)
LeaveView(r, w) ==
    /\ status[r] /= "rejoining"
    /\ w \in Views /\ MayLeaveFor(r, w)
    /\ view' = [view EXCEPT ![r] = w]
    /\ status' = [status EXCEPT ![r] = "changing"]
    /\ changes' = changes \cup {[by |-> r, view |-> w, stable |-> stable[r], prepared |-> Shown(r, stable[r])]}
    /\ step' = <<r, "VIEW-CHANGE", w, stable[r], Shown(r, stable[r])>>
    /\ UNCHANGED <<liars, begun, stable, executed, reserved, awaited, prePrepares, prepares, commits, checkpoints,
                   newViews, restarts>>

Enter(r, w, plan) ==
    /\ view' = [view EXCEPT ![r] = w]
    /\ status' = [status EXCEPT ![r] = IF @ = "rejoining" THEN @ ELSE "normal"]
    /\ begun' = [begun EXCEPT ![r] = [view |-> w, stable |-> plan.stable, batches |-> plan.batches]]
    /\ stable' = [stable EXCEPT ![r] = Max({@, plan.stable})]

(* Sends a NEW-VIEW with the PRE-PREPAREs of O and enters the view. *)
(* [ViewChanger.trySendNewView, Promise.SendNewView] *)
SendNewView(r, plan) ==
    LET w == view[r]
    IN  /\ status[r] = "changing" /\ Primary(w) = r
        /\ ~\E m \in newViews : m.view = w
        /\ \E c \in changes : c.by = r /\ c.view = w
        /\ plan \in Plans(w)
        /\ Enter(r, w, plan)
        /\ newViews' = newViews \cup {[view |-> w, stable |-> plan.stable, batches |-> plan.batches]}
        /\ prePrepares' = prePrepares \cup
                {[view |-> w, seq |-> plan.stable + i, batch |-> plan.batches[i]] : i \in 1 .. Len(plan.batches)}
        /\ step' = <<r, "NEW-VIEW", w, plan.stable, plan.batches>>
        /\ UNCHANGED <<liars, executed, reserved, awaited, prepares, commits, checkpoints, changes, restarts>>

(* A backup accepts a NEW-VIEW and enters its view. [ViewChanger.onNewView, Promise.EnterView] *)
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
        \cup (IF Primary(view[r]) = r THEN {p.seq : p \in {x \in prePrepares : x.view = view[r]}} ELSE {})

(* A replica crashes and recovers from its disk. All messages are durable except PREPAREs and PRE-PREPAREs, which may *)
(* be sent before they are written. The disk contains some of those (`kept') and a reserved range up to `u' that *)
(* covers the rest [ReservedVotes, Replica.recover]. The recovered window (`s') may be an earlier one, but no *)
(* journaled message lies beyond it [Effect.PersistStableProof]. The recovered state (`e') is a durable checkpoint that is at *)
(* least as recent as the last one that the replica signed. *)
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

(* An existing reservation in this view persists, even after a graceful shutdown. *)
Found(r) == IF reserved[r].view = view[r] THEN reserved[r].upTo ELSE 0

(* Replica `r' loses its disk and counts as faulty until it votes again. It resumes voting only beyond every sequence *)
(* number that it may have voted on: two windows above the highest checkpoint that a quorum of its peers has proven. *)
(* Byzantine peers may withhold their proofs. [CatchUp.rejoinBound] *)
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

(* [Replica.finishRejoinIfReady, ViewChanger.resumeVoting] *)
VoteAgain(r) ==
    /\ status[r] = "rejoining"
    /\ (stable[r] >= awaited[r] /\ executed[r] >= awaited[r]) \/ Mistake = "rejoins-at-once"
    /\ status' = [status EXCEPT ![r] = "normal"]
    /\ step' = <<r, "votes again">>
    /\ UNCHANGED <<liars, view, begun, stable, executed, reserved, awaited, said, restarts>>

(* A replica becomes Byzantine, if the fault bound allows one more. *)
Corrupt(r) ==
    /\ Losses /\ r \notin liars /\ status[r] /= "rejoining"
    /\ Cardinality(liars) + Cardinality({o \in Replicas : status[o] = "rejoining"}) < F
    /\ liars' = liars \cup {r}
    /\ step' = <<r, "is Byzantine from now on">>
    /\ UNCHANGED <<replicaState, said, restarts>>

---------------------------------------------------------------------------
(* The complete specification *)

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
    /\ prePrepares = {} /\ prepares = {} /\ commits = {} /\ checkpoints = {} /\ changes = {} /\ newViews = {}
    /\ restarts = 0
    /\ step = <<"all is quiet">>

(* Two batches suffice for equivocation, so a Byzantine primary gains nothing from an unneeded null request. *)
Agree(r) == \E n \in Seqs :
    \/ \E d \in Batches : Propose(r, n, d)
    \/ \E d \in Batches \cup Carried(r, n) : Prepare(r, n, d) \/ Commit(r, n, d)
Keep(r) == Execute(r) \/ \E n \in Checkpoints : SendCheckpoint(r, n) \/ Stabilize(r, n) \/ Install(r, n)
Change(r) ==
    \/ \E w \in Views : LeaveView(r, w)
    \/ \E w \in Views : \E plan \in NewViewsFor(w) : EnterView(r, w, plan)
    \/ status[r] = "changing" /\ Primary(view[r]) = r /\ \E plan \in Plans(view[r]) : SendNewView(r, plan)
Fail(r) ==
    \/ \E e, s \in Checkpoints :
            Restart(r, e, s, Found(r), Own(r)) \/ Restart(r, e, s, Max({Found(r)} \cup Own(r)), {})
Lose(r) ==
    \/ \E others \in SUBSET (Replicas \ {r}) : LoseDisk(r, others)
    \/ VoteAgain(r)
    \/ Corrupt(r)

---------------------------------------------------------------------------
(* Invariants *)

(* No sequence number has two different decisions, within or across views, so a client's result is final. *)
Agreement == \A n \in Seqs : \A d, e \in Digests : Committed(n, d) /\ Committed(n, e) => d = e

(* A correct replica never equivocates. *)
OneVote ==
    /\ \A p, q \in prepares : p.by = q.by /\ p.view = q.view /\ p.seq = q.seq => p = q
    /\ \A p, q \in commits : p.by = q.by /\ p.view = q.view /\ p.seq = q.seq => p = q
    /\ \A p, q \in prePrepares : p.view = q.view /\ p.seq = q.seq => p = q
    /\ \A p, q \in changes : p.by = q.by /\ p.view = q.view => p = q

(* Every later view of a correct replica starts above a decided batch or proposes it again. *)
AnsweredStays ==
    \A r \in Correct : \A v \in {u \in Views : u < begun[r].view} : \A n \in Seqs, d \in Digests :
        CommittedIn(v, n, d) =>
            \/ n <= begun[r].stable
            \/ n <= begun[r].stable + Len(begun[r].batches) /\ begun[r].batches[n - begun[r].stable] = d

(* A replica's state contains only decided sequence numbers. *)
ExecutedIsCommitted == \A r \in Correct : \A n \in 1 .. executed[r] : \E d \in Digests : Committed(n, d)
=============================================================================
