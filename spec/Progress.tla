------------------------------ MODULE Progress ------------------------------
(* Checks that every request is eventually executed. Byzantine replicas may cooperate or stay silent, messages *)
(* between correct replicas are eventually delivered, and a timer expires only if nothing else can happen. No action *)
(* can be undone, so every run is finite. The invariant `GoesOn' requires that no run ends with a request pending. *)
(* This is equivalent to liveness under fairness and much cheaper to check. *)
EXTENDS Scopes

VARIABLE unproven    \* [replica -> the sequence number up to which a restart lost its certificates]

everything == <<vars, unproven>>

(* The same rules with all Byzantine replicas silent. An action that is enabled here eventually happens. *)
Alone == INSTANCE Pbft WITH liars <- {}

Waits(r) == executed[r] < LastSeq
(* The scope has so few sequence numbers that state transfer is never needed. *)
Done == \A r \in Correct : ~Waits(r)

(* Fetches a decision and its proof from a peer that has both. [CatchUp.onDecision] *)
CanLearn(r) == \E o \in Correct : executed[o] > executed[r] /\ executed[r] >= unproven[o]
Learn(r) ==
    /\ CanLearn(r)
    /\ executed' = [executed EXCEPT ![r] = @ + 1]
    /\ step' = <<r, "learns the decision at", executed[r] + 1>>
    /\ UNCHANGED <<liars, view, status, begun, stable, reserved, awaited, said, restarts>>

(* Joins a view change if f + 1 replicas request a later view or the primary leaves its view. *)
(* [ViewChanger.joinLaterView, .followResigningPrimary] *)
Follows(r, w, wanting) ==
    \/ w > view[r] /\ Cardinality(wanting) >= Weak
    \/ /\ w = view[r] + 1 /\ status[r] = "normal" /\ Primary(view[r]) /= r
       /\ \E c \in changes : c.by = Primary(view[r]) /\ c.view = w

(* Peers have executed more, or claim so. This extends the timeout, but not indefinitely. [PrimaryMonitor] *)
Late(r) == Cardinality({o \in Replicas \ {r} : o \in liars \/ executed[o] > executed[r]}) >= Weak

(* A timer runs while a replica waits for its primary, or for a NEW-VIEW once a quorum requests that view or a later *)
(* one. *)
TimerRuns(r, others) ==
    /\ view[r] + 1 \in Views
    /\ IF status[r] = "normal" THEN Waits(r) /\ ~(Mistake = "lateness-excuses-for-ever" /\ Late(r))
       ELSE Cardinality(others) >= Quorum - 1

(* The actions that eventually happen without Byzantine help, excluding timeouts. *)
Possible(r) ==
    \/ ENABLED Alone!Agree(r)
    \/ ENABLED Alone!Execute(r)
    \/ \E w \in Views : \E plan \in Alone!NewViewsFor(w) : ENABLED EnterView(r, w, plan)
    \/ /\ status[r] = "changing" /\ Primary(view[r]) = r /\ Alone!Plans(view[r]) /= {}
       /\ ~\E m \in newViews : m.view = view[r]
    \/ CanLearn(r)
    \/ \E w \in Views : Follows(r, w, Alone!Wanting(r, w))
Quiet == \A r \in Correct : ~Possible(r)

ProgressInit == LiarLeadsFirst /\ unproven = [r \in Replicas |-> 0]

ProgressNext == \E r \in Correct :
    \/ /\ \/ Agree(r) \/ Execute(r) \/ Learn(r)
          \/ \E w \in Views : \E plan \in NewViewsFor(w) : EnterView(r, w, plan)
          \/ status[r] = "changing" /\ Primary(view[r]) = r /\ \E plan \in Plans(view[r]) : SendNewView(r, plan)
          \/ \E w \in Views : Follows(r, w, Wanting(r, w)) /\ LeaveView(r, w)
          \/ TimerRuns(r, Wanting(r, view[r])) /\ Quiet /\ LeaveView(r, view[r] + 1)
       /\ UNCHANGED unproven
    \/ Fail(r) /\ unproven' = [unproven EXCEPT ![r] = executed'[r]]

GoesOn == Done \/ ~Quiet \/ \E r \in Correct : TimerRuns(r, Alone!Wanting(r, view[r]))
=============================================================================
