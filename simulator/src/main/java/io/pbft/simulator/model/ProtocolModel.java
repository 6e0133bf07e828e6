package io.pbft.simulator.model;

import io.pbft.protocol.Quorum;
import io.pbft.protocol.membership.Members;
import io.pbft.simulator.model.SentMessages.SlotId;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * A Java implementation of {@code spec/Pbft.tla}, for checking thousands of runs, which would take TLC too long. Each
 * action has the same name and preconditions as in the specification. {@code SpecificationTest} keeps the two in sync
 * by exploring the same scopes with both.
 *
 * <p>No precondition requires that a peer has <em>not</em> sent a message. A step can therefore be applied as soon as
 * the messages that it depends on were sent, so {@link MergedTraceCheck} needs no common clock. Not thread-safe.
 */
final class ProtocolModel {
    enum Status {
        NORMAL,
        CHANGING
    }

    /** The state of one replica. */
    record ReplicaState(
            long view,
            Status status,
            long enteredView,
            ModelStep.ViewPlan viewPlan,
            long stableSeq,
            long executedSeq,
            long reservedView,
            long reservedUpTo,
            int checkpointInterval,
            int window) {
        static ReplicaState initial(long view, long base, int interval, int window) {
            ModelStep.ViewPlan nothing = new ModelStep.ViewPlan(base, List.of());
            return new ReplicaState(view, Status.NORMAL, view, nothing, base, base, 0, 0, interval, window);
        }

        ReplicaState withExecuted(long other) {
            return new ReplicaState(
                    view,
                    status,
                    enteredView,
                    viewPlan,
                    stableSeq,
                    other,
                    reservedView,
                    reservedUpTo,
                    checkpointInterval,
                    window);
        }

        ReplicaState withStable(long other) {
            return new ReplicaState(
                    view,
                    status,
                    enteredView,
                    viewPlan,
                    other,
                    executedSeq,
                    reservedView,
                    reservedUpTo,
                    checkpointInterval,
                    window);
        }

        /** Returns the batch that the current view's NEW-VIEW proposes for {@code seq}, or null if there is none. */
        @Nullable
        String reproposedBatch(long seq) {
            boolean isPlanned = enteredView == view && seq > viewPlan.stable() && seq <= viewPlan.lastSeq();
            return isPlanned ? viewPlan.batches().get((int) (seq - viewPlan.stable() - 1)) : null;
        }

        boolean mayHaveVoted(long seq) {
            return reservedView == view && seq <= reservedUpTo;
        }
    }

    private final Members members;
    private final Quorum quorum;

    /** The initial checkpoint. It needs no proof, and a replica must have its state before voting. */
    private final long baseSeq;

    private final String nullBatchId;
    private final ReplicaState[] replicaStates;
    final SentMessages sentMessages;

    /** The decided batches, each with the lowest view that decided it. Used by {@link #violatedInvariant}. */
    private final TreeMap<Long, Map<String, Long>> decidedBatches = new TreeMap<>();

    /**
     * The highest sequence number that each replica has undone in a rollback. Its disk may since lack the checkpoints that
     * it signed up to there. The specification expresses such a restart as Restart followed by Install, so this history
     * is not part of the model's state.
     */
    private final Map<Integer, Long> undoneSeqs = new TreeMap<>();

    private final Set<Long> jarCheckpoints = new HashSet<>();

    /** The last sequence number that replicas may vote on, once the era boundary is known. */
    private long boundarySeq = Long.MAX_VALUE;

    /** @param byzantine the Byzantine replicas, which may send anything that they can sign */
    ProtocolModel(Quorum quorum, int interval, int window, String nullBatchId, Set<Integer> byzantine) {
        this(Members.initial(quorum.replicas()), 0, 0, interval, window, nullBatchId, byzantine);
    }

    /** @param view the initial view */
    ProtocolModel(
            Members members,
            long view,
            long baseSeq,
            int interval,
            int window,
            String nullBatchId,
            Set<Integer> byzantine) {
        this(
                members,
                baseSeq,
                nullBatchId,
                new ReplicaState[members.idLimit()],
                new SentMessages(members, baseSeq, byzantine));
        java.util.Arrays.fill(replicaStates, ReplicaState.initial(view, baseSeq, interval, window));
    }

    private ProtocolModel(
            Members members,
            long baseSeq,
            String nullBatchId,
            ReplicaState[] replicaStates,
            SentMessages sentMessages) {
        this.members = members;
        this.quorum = members.quorum();
        this.baseSeq = baseSeq;
        this.nullBatchId = nullBatchId;
        this.replicaStates = replicaStates;
        this.sentMessages = sentMessages;
    }

    ProtocolModel copy() {
        ProtocolModel copy =
                new ProtocolModel(members, baseSeq, nullBatchId, replicaStates.clone(), sentMessages.copy());
        copy.boundarySeq = boundarySeq;
        copy.jarCheckpoints.addAll(jarCheckpoints);
        decidedBatches.forEach((seq, batches) -> copy.decidedBatches.put(seq, new HashMap<>(batches)));
        return copy;
    }

    /** Returns a value that is equal for equal model states. */
    List<Object> stateKey() {
        return List.of(List.of(replicaStates), sentMessages.stateKey());
    }

    ReplicaState replicaState(int replica) {
        return replicaStates[replica];
    }

    /**
     * Applies a step if the model allows it.
     *
     * @return null on success, or the reason for the rejection. A rejected step changes nothing, and may become valid
     *     after a step of a different replica.
     */
    @Nullable
    String apply(ModelStep step) {
        if (sentMessages.byzantineReplicas.contains(step.by())) {
            return null;
        }
        return switch (step) {
            case ModelStep.Propose s -> propose(s, new SlotId(s.view(), s.seq()));
            case ModelStep.Prepare s -> prepare(s, new SlotId(s.view(), s.seq()));
            case ModelStep.Commit s -> commit(s, new SlotId(s.view(), s.seq()));
            case ModelStep.Execute s -> execute(s);
            case ModelStep.SendCheckpoint s -> sendCheckpoint(s);
            case ModelStep.AwaitJarChange s -> awaitJarChange(s);
            case ModelStep.Stabilize s -> stabilize(s);
            case ModelStep.Install s -> install(s);
            case ModelStep.LeaveView s -> leaveView(s.change());
            case ModelStep.SendNewView s -> sendNewView(s);
            case ModelStep.EnterView s -> enterView(s);
            case ModelStep.Restart s -> restart(s);
            case ModelStep.LoseDisk s -> {
                sentMessages.byzantineReplicas.add(s.by());
                sentMessages.allCommits().forEach(this::recordIfCommitted);
                yield null;
            }
            case ModelStep.EnterEra _ ->
                throw new IllegalStateException("a step that the model does not know: " + step);
        };
    }

    private @Nullable String propose(ModelStep.Propose s, SlotId slotId) {
        ReplicaState r = replicaStates[s.by()];
        if (s.batch().equals(sentMessages.prePrepares.get(slotId))) {
            return null;
        } else if (r.status != Status.NORMAL || r.view != s.view()) {
            return "it is not in that view";
        } else if (members.primary(s.view()) != s.by()) {
            return "it is not the primary";
        } else if (r.mayHaveVoted(s.seq())) {
            return "it may have proposed a different batch before it crashed";
        } else if (checkInEra(r, s.seq()) != null) {
            return checkInEra(r, s.seq());
        } else if (sentMessages.prePrepares.containsKey(slotId)) {
            return "it has already proposed batch " + sentMessages.prePrepares.get(slotId);
        } else if (s.seq() <= r.viewPlan.lastSeq()) {
            return "its NEW-VIEW already covers that sequence number";
        } else if (s.seq() > r.stableSeq + r.window - (s.batch().equals(nullBatchId) ? 0 : r.checkpointInterval)) {
            return "that sequence number is beyond the part of the log window that a primary may use";
        }
        sentMessages.prePrepares.put(slotId, s.batch());
        return null;
    }

    /** Returns the reason why the replica may not vote on {@code seq} in this era, or null if it may. */
    private @Nullable String checkInEra(ReplicaState r, long seq) {
        if (r.executedSeq < baseSeq) {
            return "it lacks the state at sequence number " + baseSeq + ", where the era starts";
        }
        return seq > boundarySeq ? "the era ends at sequence number " + boundarySeq : null;
    }

    /** Returns whether {@code seq} is above the view's initial checkpoint and within the log window. */
    private boolean inWindow(ReplicaState r, long seq) {
        return seq > r.viewPlan.stable() && seq <= r.stableSeq + r.window;
    }

    /**
     * Ends the era after {@code seq}.
     *
     * @return null on success, or the reason why the era cannot end there
     */
    @Nullable
    String endEraAt(long seq) {
        SlotId beyond = sentMessages.anyVotedSlotAbove(seq);
        if (boundarySeq != Long.MAX_VALUE) {
            return boundarySeq == seq ? null : "the previous era ends at sequence number " + boundarySeq;
        } else if (!sentMessages.isCheckpointCertified(seq, quorum.quorum())) {
            return "no quorum has sent CHECKPOINTs for the era boundary at sequence number " + seq;
        } else if (beyond != null) {
            return "a replica has voted for sequence number " + beyond.seq() + ", beyond the end of its era";
        }
        boundarySeq = seq;
        return null;
    }

    private @Nullable String checkMayVote(ReplicaState r, SlotId slotId, String batch) {
        String carried = r.reproposedBatch(slotId.seq());
        if (r.status != Status.NORMAL || r.view != slotId.view()) {
            return "it is not in that view";
        } else if (checkInEra(r, slotId.seq()) != null) {
            return checkInEra(r, slotId.seq());
        } else if (!inWindow(r, slotId.seq())) {
            return "that sequence number is outside its log window";
        } else if (carried != null && !carried.equals(batch)) {
            return "the NEW-VIEW assigns batch " + carried + " to that sequence number";
        }
        return null;
    }

    private @Nullable String prepare(ModelStep.Prepare s, SlotId slotId) {
        ReplicaState r = replicaStates[s.by()];
        String before = sentMessages.prepares.votedBatch(s.by(), slotId);
        if (s.batch().equals(before)) {
            return null;
        }
        String refused = checkMayVote(r, slotId, s.batch());
        if (refused != null) {
            return refused;
        } else if (members.primary(s.view()) == s.by()) {
            return "a primary sends no PREPARE";
        } else if (r.mayHaveVoted(s.seq())) {
            return "it may have voted for a different batch before it crashed";
        } else if (before != null) {
            return "it has already sent a PREPARE for batch " + before;
        } else if (!sentMessages.isProposed(slotId, s.batch())) {
            return "the primary has not sent a PRE-PREPARE for that batch";
        }
        sentMessages.prepares.add(s.by(), slotId, s.batch());
        return null;
    }

    private @Nullable String commit(ModelStep.Commit s, SlotId slotId) {
        ReplicaState r = replicaStates[s.by()];
        String before = sentMessages.commits.votedBatch(s.by(), slotId);
        if (s.batch().equals(before)) {
            return null;
        }
        String refused = checkMayVote(r, slotId, s.batch());
        boolean agreed = members.primary(s.view()) == s.by()
                || r.mayHaveVoted(s.seq())
                || s.batch().equals(sentMessages.prepares.votedBatch(s.by(), slotId));
        if (refused != null) {
            return refused;
        } else if (before != null) {
            return "it has already sent a COMMIT for batch " + before;
        } else if (!agreed) {
            return "it has not sent a PREPARE for that batch";
        } else if (!sentMessages.prepared(slotId, s.batch())) {
            return "the batch is not prepared";
        }
        sentMessages.addCommit(s.by(), slotId, s.batch());
        recordIfCommitted(new ModelStep.Certificate(s.seq(), s.view(), s.batch()));
        return null;
    }

    /** Records a decision if there is a quorum of matching COMMITs. */
    private void recordIfCommitted(ModelStep.Certificate committed) {
        if (sentMessages.isCommitted(new SlotId(committed.view(), committed.seq()), committed.batch())) {
            decidedBatches
                    .computeIfAbsent(committed.seq(), none -> new TreeMap<>())
                    .merge(committed.batch(), committed.view(), Math::min);
        }
    }

    private @Nullable String execute(ModelStep.Execute s) {
        ReplicaState r = replicaStates[s.by()];
        if (s.seq() != r.executedSeq + 1) {
            return "its last executed sequence number is " + r.executedSeq;
        } else if (s.seq() <= r.stableSeq || s.seq() > r.stableSeq + r.window) {
            return "that sequence number is outside its log window";
        } else if (!isDecided(s.seq(), s.batch())) {
            return "no quorum has sent COMMITs for that batch";
        }
        replicaStates[s.by()] = r.withExecuted(s.seq());
        return null;
    }

    /** Returns whether a quorum has committed the batch in any view. */
    private boolean isDecided(long seq, String batch) {
        return decidedBatches.getOrDefault(seq, Map.of()).containsKey(batch);
    }

    /**
     * Checkpoints are allowed at multiples of the interval, before jar changes and at null requests. Replicas whose states
     * differ use null requests beyond the usual end of a window or era to try to agree on a state again.
     */
    private boolean mayHaveCheckpoint(ReplicaState r, long seq) {
        return (seq - baseSeq) % r.checkpointInterval == 0
                || isDecided(seq, nullBatchId)
                || jarCheckpoints.contains(seq);
    }

    private @Nullable String awaitJarChange(ModelStep.AwaitJarChange s) {
        if (!mayHaveCheckpoint(replicaStates[s.by()], s.seq()) && !decidedBatches.containsKey(s.seq() + 1)) {
            return "the next batch has not committed";
        }
        jarCheckpoints.add(s.seq());
        return null;
    }

    private @Nullable String sendCheckpoint(ModelStep.SendCheckpoint s) {
        ReplicaState r = replicaStates[s.by()];
        if (sentMessages.checkpointSenders.getOrDefault(s.seq(), Set.of()).contains(s.by())) {
            return null;
        } else if (!mayHaveCheckpoint(r, s.seq())) {
            return "no checkpoint is due at that sequence number";
        } else if (s.seq() > r.executedSeq) {
            return "its last executed sequence number is " + r.executedSeq;
        }
        sentMessages
                .checkpointSenders
                .computeIfAbsent(s.seq(), none -> new HashSet<>())
                .add(s.by());
        return null;
    }

    private @Nullable String stabilize(ModelStep.Stabilize s) {
        ReplicaState r = replicaStates[s.by()];
        if (s.seq() <= r.stableSeq) {
            return null;
        } else if (!sentMessages.isCheckpointCertified(s.seq(), quorum.quorum())) {
            return "no quorum has sent CHECKPOINTs for it";
        }
        replicaStates[s.by()] = r.withStable(s.seq());
        return null;
    }

    private @Nullable String install(ModelStep.Install s) {
        ReplicaState r = replicaStates[s.by()];
        if (s.seq() == r.executedSeq) {
            return null;
        } else if (s.seq() < r.stableSeq && s.seq() < r.executedSeq) {
            return "that is before its stable checkpoint " + r.stableSeq;
        } else if (!sentMessages.isCheckpointCertified(s.seq(), quorum.weak())) {
            return "fewer than f + 1 replicas have sent CHECKPOINTs for it";
        }
        if (s.seq() < r.executedSeq) {
            undoneSeqs.merge(s.by(), r.executedSeq, Math::max);
        }
        replicaStates[s.by()] = r.withExecuted(s.seq());
        return null;
    }

    private @Nullable String leaveView(ModelStep.ViewChangeSummary change) {
        ReplicaState r = replicaStates[change.by()];
        ModelStep.ViewChangeSummary before = sentMessages.viewChange(change.by(), change.view());
        if (change.equals(before)) {
            return null;
        } else if (before != null) {
            return "it has already sent a different VIEW-CHANGE for that view";
        } else if (!mayLeaveForView(change.by(), change.view())) {
            return "it is in view " + r.view + ", and too few peers have requested the later view";
        } else if (change.stable() > r.stableSeq || change.stable() < lowestClaimableStableSeq(change.by())) {
            return "its stable checkpoint is " + r.stableSeq + ", not " + change.stable();
        }
        if (!includesAllPrepared(change, r.stableSeq)) {
            return "the certificates differ from the batches that it prepared at sequence numbers "
                    + highestCertificates(change.by(), change.stable()).stream()
                            .map(ModelStep.Certificate::seq)
                            .toList();
        }
        replicaStates[change.by()] = new ReplicaState(
                change.view(),
                Status.CHANGING,
                r.enteredView,
                r.viewPlan,
                r.stableSeq,
                r.executedSeq,
                r.reservedView,
                r.reservedUpTo,
                r.checkpointInterval,
                r.window);
        sentMessages
                .viewChanges
                .computeIfAbsent(change.by(), none -> new TreeMap<>())
                .put(change.view(), change);
        return null;
    }

    /**
     * Returns whether a VIEW-CHANGE contains everything that its sender prepared. A slow disk may delay the message,
     * and earlier COMMITs, until a later checkpoint is stable. COMMITs up to that checkpoint are then never sent,
     * although their batches were prepared.
     */
    private boolean includesAllPrepared(ModelStep.ViewChangeSummary change, long stable) {
        List<ModelStep.Certificate> ownCertificates = highestCertificates(change.by(), change.stable());
        return ownCertificates.equals(change.prepared())
                || (change.prepared().containsAll(ownCertificates)
                        && change.prepared().stream()
                                .allMatch(claimed -> ownCertificates.contains(claimed)
                                        || (claimed.seq() <= stable
                                                && sentMessages.prepared(
                                                        new SlotId(claimed.view(), claimed.seq()), claimed.batch()))));
    }

    /**
     * Returns the lowest checkpoint that a replica's VIEW-CHANGE may contain. A slow disk can delay a primary's
     * NEW-VIEW, and behind it the VIEW-CHANGE with which it abandoned that view before the view started. That
     * VIEW-CHANGE contains the checkpoint that was stable at the time.
     */
    private long lowestClaimableStableSeq(int replica) {
        ReplicaState r = replicaStates[replica];
        boolean neverVotedThere = members.primary(r.enteredView) == replica
                && sentMessages.prepared(replica).values().stream()
                        .noneMatch(certificate -> certificate.view() == r.enteredView);
        return neverVotedThere ? baseSeq : r.viewPlan.stable();
    }

    boolean mayLeaveForView(int replica, long view) {
        long current = replicaStates[replica].view;
        return view == current + 1
                || (view > current
                        && (viewChangeSenderCount(replica, view) >= quorum.weak()
                                || viewChangeSenderCount(replica, view - 1) >= quorum.quorum() - 1));
    }

    private int viewChangeSenderCount(int without, long view) {
        int count = 0;
        for (int other : members.ids()) {
            TreeMap<Long, ModelStep.ViewChangeSummary> sent = sentMessages.viewChanges.get(other);
            boolean wants = sentMessages.byzantineReplicas.contains(other) || (sent != null && sent.lastKey() >= view);
            count += other != without && wants ? 1 : 0;
        }
        return count;
    }

    /** Returns the highest-view certificate of {@code replica} for each sequence number above {@code low}. */
    List<ModelStep.Certificate> highestCertificates(int replica, long low) {
        return List.copyOf(sentMessages.prepared(replica).tailMap(low, false).values());
    }

    /** Computes the set O from the set V. */
    ModelStep.ViewPlan computeViewPlan(List<ModelStep.ViewChangeSummary> viewChanges) {
        long low = 0;
        for (ModelStep.ViewChangeSummary change : viewChanges) {
            low = Math.max(low, change.stable());
        }
        TreeMap<Long, ModelStep.Certificate> chosen = new TreeMap<>();
        for (ModelStep.ViewChangeSummary change : viewChanges) {
            for (ModelStep.Certificate claimed : change.prepared()) {
                ModelStep.Certificate known = chosen.get(claimed.seq());
                if (claimed.seq() > low && (known == null || known.view() < claimed.view())) {
                    chosen.put(claimed.seq(), claimed);
                }
            }
        }
        List<String> batches = new ArrayList<>();
        for (long seq = low + 1; !chosen.isEmpty() && seq <= chosen.lastKey(); seq++) {
            ModelStep.Certificate certificate = chosen.get(seq);
            batches.add(certificate == null ? nullBatchId : certificate.batch());
        }
        return new ModelStep.ViewPlan(low, batches);
    }

    private @Nullable String checkNewView(
            long view, List<ModelStep.ViewChangeSummary> viewChanges, ModelStep.ViewPlan begins) {
        Set<Integer> senders = new HashSet<>();
        for (ModelStep.ViewChangeSummary change : viewChanges) {
            senders.add(change.by());
            boolean whole = sentMessages.byzantineReplicas.contains(change.by())
                    ? isProvable(change)
                    : change.equals(sentMessages.viewChange(change.by(), change.view()));
            if (change.view() != view || !whole) {
                return "the NEW-VIEW contains a VIEW-CHANGE that replica " + change.by() + " cannot have sent for it";
            }
        }
        if (senders.size() != quorum.quorum()) {
            return "the VIEW-CHANGEs are from replicas " + senders + ", which is not exactly a quorum";
        }
        ModelStep.ViewPlan plan = computeViewPlan(viewChanges);
        return plan.equals(begins)
                ? null
                : "the VIEW-CHANGEs require batches " + plan.batches() + " after checkpoint " + plan.stable();
    }

    /** Returns whether every part of a VIEW-CHANGE is provable, as even a Byzantine sender needs it to be. */
    private boolean isProvable(ModelStep.ViewChangeSummary change) {
        for (ModelStep.Certificate certificate : change.prepared()) {
            if (certificate.view() >= change.view()
                    || !sentMessages.prepared(new SlotId(certificate.view(), certificate.seq()), certificate.batch())) {
                return false;
            }
        }
        return sentMessages.isCheckpointCertified(change.stable(), quorum.quorum());
    }

    private @Nullable String sendNewView(ModelStep.SendNewView s) {
        ReplicaState r = replicaStates[s.by()];
        if (s.begins().equals(sentMessages.newViews.get(s.view()))) {
            return null;
        } else if (r.status != Status.CHANGING || r.view != s.view() || members.primary(s.view()) != s.by()) {
            return "it is not a primary that is changing to that view";
        } else if (sentMessages.newViews.containsKey(s.view())) {
            return "it has already sent a different NEW-VIEW for that view";
        }
        String refused = checkNewView(s.view(), s.viewChanges(), s.begins());
        if (refused != null) {
            return refused;
        }
        sentMessages.newViews.put(s.view(), s.begins());
        for (int i = 0; i < s.begins().batches().size(); i++) {
            SlotId slotId = new SlotId(s.view(), s.begins().stable() + 1 + i);
            sentMessages.prePrepares.put(slotId, s.begins().batches().get(i));
        }
        setEnteredView(s.by(), s.view(), s.begins());
        return null;
    }

    private @Nullable String enterView(ModelStep.EnterView s) {
        ReplicaState r = replicaStates[s.by()];
        int primary = members.primary(s.view());
        if (s.view() == r.enteredView && s.begins().equals(r.viewPlan)) {
            return null;
        } else if (primary == s.by()) {
            return "it is the primary of that view";
        } else if (s.view() < r.view || (s.view() == r.view && r.status == Status.NORMAL)) {
            return "it has already moved to view " + r.view;
        } else if (!sentMessages.byzantineReplicas.contains(primary)
                && !s.begins().equals(sentMessages.newViews.get(s.view()))) {
            return "the primary has not sent that NEW-VIEW";
        }
        String refused = checkNewView(s.view(), s.viewChanges(), s.begins());
        if (refused == null) {
            setEnteredView(s.by(), s.view(), s.begins());
        }
        return refused;
    }

    private void setEnteredView(int replica, long view, ModelStep.ViewPlan begins) {
        ReplicaState r = replicaStates[replica];
        replicaStates[replica] = new ReplicaState(
                view,
                Status.NORMAL,
                view,
                begins,
                Math.max(r.stableSeq, begins.stable()),
                r.executedSeq,
                r.reservedView,
                r.reservedUpTo,
                r.checkpointInterval,
                r.window);
    }

    private @Nullable String restart(ModelStep.Restart s) {
        ReplicaState r = replicaStates[s.by()];
        String refused = checkRestart(s, r);
        if (refused != null) {
            return refused;
        }
        for (long seq = s.stable() + 1; seq <= r.stableSeq + r.window; seq++) {
            SlotId slotId = new SlotId(r.view, seq);
            boolean voted = sentMessages.prepares.votedBatch(s.by(), slotId) != null
                    || (members.primary(r.view) == s.by() && sentMessages.prePrepares.containsKey(slotId));
            boolean covered = s.reservedView() == r.view && seq <= s.reservedUpTo();
            if (voted && !covered && !s.kept().contains(seq)) {
                return "it has lost its vote for sequence number " + seq + " in view " + r.view
                        + ", which no reservation covers";
            }
        }
        replicaStates[s.by()] = new ReplicaState(
                r.view,
                r.status,
                r.enteredView,
                r.viewPlan,
                s.stable(),
                s.executed(),
                s.reservedView(),
                s.reservedUpTo(),
                s.interval(),
                s.window());
        return null;
    }

    private @Nullable String checkRestart(ModelStep.Restart s, ReplicaState r) {
        TreeMap<Long, ModelStep.Certificate> commits = sentMessages.prepared(s.by());
        if (s.executed() > r.executedSeq || (s.executed() > baseSeq && !mayHaveCheckpoint(r, s.executed()))) {
            return "it cannot have that checkpoint after executing up to sequence number " + r.executedSeq;
        } else if (s.stable() > r.stableSeq || s.stable() < r.viewPlan.stable()) {
            return "its stable checkpoint was " + r.stableSeq + ", and its view started at checkpoint "
                    + r.viewPlan.stable();
        } else if (!commits.isEmpty() && commits.lastKey() > s.stable() + r.window) {
            return "it has sent a COMMIT for sequence number " + commits.lastKey() + ", beyond its restored log window";
        }
        for (Map.Entry<Long, Set<Integer>> attested : sentMessages.checkpointSenders.entrySet()) {
            if (attested.getValue().contains(s.by())
                    && attested.getKey() > Math.max(s.executed(), undoneSeqs.getOrDefault(s.by(), 0L))) {
                return "it has sent a CHECKPOINT for sequence number " + attested.getKey();
            }
        }
        for (ModelStep.ViewChangeSummary change :
                sentMessages.viewChanges.getOrDefault(s.by(), new TreeMap<>()).values()) {
            if (change.stable() > s.stable()) {
                return "its VIEW-CHANGE has proven the stable checkpoint " + change.stable();
            }
        }
        return null;
    }

    /**
     * Returns a description of a violated invariant, or null. No sequence number may have two decisions, and every
     * later view must preserve each decision.
     */
    @Nullable
    String violatedInvariant(ModelStep last) {
        if (last instanceof ModelStep.Commit s
                && decidedBatches.getOrDefault(s.seq(), Map.of()).size() > 1) {
            return "the conflicting batches "
                    + decidedBatches.getOrDefault(s.seq(), Map.of()).keySet() + " are now committed at sequence number "
                    + s.seq();
        }
        for (int replica : members.ids()) {
            if (sentMessages.byzantineReplicas.contains(replica)
                    || !(last instanceof ModelStep.Commit || last.by() == replica)) {
                continue;
            }
            ReplicaState r = replicaStates[replica];
            for (Map.Entry<Long, Map<String, Long>> decidedSlot :
                    decidedBatches.tailMap(r.viewPlan.stable(), false).entrySet()) {
                for (Map.Entry<String, Long> batch : decidedSlot.getValue().entrySet()) {
                    if (batch.getValue() < r.enteredView && !isProposedAgain(r, decidedSlot.getKey(), batch.getKey())) {
                        return "replica " + replica + " entered view " + r.enteredView
                                + " without the batch that was committed at sequence number " + decidedSlot.getKey();
                    }
                }
            }
        }
        return null;
    }

    private static boolean isProposedAgain(ReplicaState r, long seq, String batch) {
        return seq <= r.viewPlan.lastSeq()
                && r.viewPlan
                        .batches()
                        .get((int) (seq - r.viewPlan.stable() - 1))
                        .equals(batch);
    }
}
