package io.pbft.replica.core.state;

import io.pbft.protocol.MessageType;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.Quorum;
import io.pbft.protocol.Statement;
import io.pbft.protocol.membership.Members;
import io.pbft.protocol.message.Checkpoint;
import io.pbft.protocol.message.Checkpoint.Boundary;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.NewView;
import io.pbft.protocol.message.PrePrepare;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.client.Request;
import io.pbft.protocol.repair.RepairFile;
import io.pbft.replica.core.Config;
import io.pbft.replica.core.CoreEvent;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Effects;
import io.pbft.replica.core.ExecutionParameters;
import io.pbft.replica.core.IgnoreReason;
import io.pbft.replica.core.Input;
import io.pbft.replica.core.InvariantViolation;
import io.pbft.replica.core.Recovered;
import io.pbft.replica.core.ReplicaReport;
import io.pbft.replica.core.Reservation;
import io.pbft.replica.core.replicated.ClientTable;
import io.pbft.replica.core.replicated.EventLog;
import io.pbft.replica.core.replicated.RegistryView;
import java.util.EnumMap;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * The state that the components of the core share: the replica's view, its stable checkpoint and the position of
 * execution. Other classes change these only through transitions, which halt the replica if their preconditions do not
 * hold. No message from a peer may be able to violate a precondition. {@link Invariants} lists the conditions that hold
 * between two steps.
 *
 * <pre>
 * low water mark (h)   lastExecuted           h + L
 * |----- executed -----|--- being ordered ----|
 * ^ slots start above h                       ^ nothing is accepted above this
 * </pre>
 *
 * <p>A replica that lost its journal but kept its state restarts with h at the start of the era. Until it adopts a
 * stable checkpoint from its peers, {@code lastExecuted} may therefore be any distance above h + L.
 *
 * <p>Not thread-safe.
 */
public final class ReplicaState {
    public final Config config;
    public final int self;
    public final Quorum quorum;
    public final Members members;
    public final ProtocolParameters parameters;

    public final RegistryView registry;
    public final ClientTable clientTable;
    public final EventLog eventLog;
    public final RequestQueue queue;
    public final ClientPacing pacing;
    public final SpreadRequests spreadRequests = new SpreadRequests(this);
    public final HeldReports heldReports = new HeldReports();
    public final MessageLog log;
    public final OutcomeLog outcomes;
    public final JarChangeBarrier jarBarrier = new JarChangeBarrier(this);
    public final LocalCheckpoints localCheckpoints = new LocalCheckpoints();
    public final ViewProgress progress = new ViewProgress(this);
    public final Connections connections = new Connections(this);
    public final PeerArrivals arrivals;

    /** Whether the replica started without a complete journal. */
    private final boolean lostDisk;

    /** The range in which an earlier process may have sent votes that are not in the journal. */
    private final Reservation reservation;

    private final @Nullable RepairFile repair;

    private ReplicaReport.Status status;
    private long statusChangedTick;
    private long view;
    private @Nullable Signed<NewView> newView;
    private long viewsEntered;
    private long rejoinBound = -1;

    private CheckpointCertificate stableCheckpoint;
    private long highestKnownStableSeq;
    private boolean signedEraBoundary;
    private boolean statesDiffer;
    private @Nullable CheckpointCertificate transferTarget;

    private long lastExecuted;
    private long executedBeforeRollback;
    private long lastAdminSeq;
    private long agreedTimeMillis;
    private long nextTimerMillis = Input.Executed.NO_TIMER;

    private long tick;
    private long wallMillis;

    private final TreeMap<String, Long> ignoredMessages = new TreeMap<>();

    /** The view in which evidence was last recorded, for each replica and type of statement. */
    private final TreeMap<NodeId, EnumMap<MessageType, Long>> lastEvidenceViews = new TreeMap<>();

    public ReplicaState(Config config, Recovered recovered, RegistryView registry) {
        InvariantViolation.check(
                config.era().members().has(config.self()), "the replica is not a member of the era that it started in");
        this.config = config;
        this.pacing = new ClientPacing(config.parameters().tickMillis());
        this.queue = new RequestQueue(pacing, config.heap().requests());
        this.self = config.self();
        this.quorum = config.quorum();
        this.members = config.era().members();
        this.parameters = config.parameters();
        this.registry = registry;
        this.clientTable = new ClientTable(ExecutionParameters.activeAt(config.terms(), recovered.stateSeq() + 1));
        this.eventLog = new EventLog();
        this.lostDisk = recovered.rejoining();
        this.status = lostDisk || lacksInitialState(config, recovered)
                ? ReplicaReport.Status.REJOINING
                : ReplicaReport.Status.NORMAL;
        if (!lostDisk && status == ReplicaReport.Status.REJOINING) {
            // The journal is complete, so the replica can vote as soon as it has the state.
            this.rejoinBound = config.era().base().seq();
        }
        this.repair = recovered.repair().orElse(null);
        if (repair != null) {
            // The replica accepted the repair because it lists every batch that the replica has voted for so far. A
            // further vote could commit a batch that is not listed, which the repair would then silently discard. The
            // replica therefore abstains like a rejoining one (rule: no votes during a repair).
            this.status = ReplicaReport.Status.REJOINING;
            this.rejoinBound = repair.repair().resumeSeq();
        }
        this.view = config.era().firstView();
        this.reservation = recovered.reserved();
        this.stableCheckpoint = recovered.stable();
        this.highestKnownStableSeq = stableCheckpoint.seq();
        this.lastExecuted = recovered.stateSeq();
        this.log = new MessageLog(this, reservation);
        this.outcomes = new OutcomeLog(log.logSize());
        recovered.outcomes().records().forEach(outcomes::add);
        if (repair != null) {
            repair.outcomes().certifiedRecords().forEach(outcomes::add);
        }
        this.arrivals = new PeerArrivals(members.idLimit(), quorum);
    }

    /**
     * Returns whether the replica lacks the era's initial state and any later state. It must not vote in that case,
     * because every voter in an era must have all decisions of the previous era.
     */
    private static boolean lacksInitialState(Config config, Recovered recovered) {
        CheckpointCertificate base = config.era().base();
        return recovered.stateSeq() < base.seq()
                || (base.seq() > 0
                        && recovered.stateSeq() == base.seq()
                        && !recovered.stateRoot().equals(base.state()));
    }

    // The view

    public long view() {
        return view;
    }

    public ReplicaReport.Status status() {
        return status;
    }

    public boolean isNormal() {
        return status == ReplicaReport.Status.NORMAL;
    }

    public int primary() {
        return members.primary(view);
    }

    public boolean isPrimary() {
        return isNormal() && primary() == self;
    }

    /** Returns the NEW-VIEW of the last view that the replica entered, or null in the first view of an era. */
    public @Nullable Signed<NewView> newView() {
        return newView;
    }

    /** Returns the number of views that the replica has entered since startup. */
    public long viewsEntered() {
        return viewsEntered;
    }

    /**
     * Returns the PRE-PREPARE for {@code seq} in the current view's NEW-VIEW, or null. A replica that crashed after it
     * entered the view, but before it voted, has no accepted PRE-PREPARE in that slot. It must still reject any other
     * batch there. Otherwise, a faulty primary could replace a batch that committed in an earlier view.
     */
    public @Nullable Signed<PrePrepare> newViewPrePrepare(long seq) {
        Signed<NewView> entered = newView;
        if (entered == null || entered.statement().view() != view) {
            return null;
        }
        for (Signed<PrePrepare> prePrepare : entered.statement().prePrepares()) {
            if (prePrepare.statement().seq() == seq) {
                return prePrepare;
            }
        }
        return null;
    }

    /** Leaves the current view and waits for the NEW-VIEW of {@code target}. */
    public void startViewChange(long target, String reason, Effects out) {
        InvariantViolation.check(target > view, "the target of a view change is not above the current view");
        InvariantViolation.check(!isRejoining(), "a rejoining replica tried to start a view change");
        setStatus(ReplicaReport.Status.VIEW_CHANGE, target, reason, out);
    }

    /** Enters the view of an accepted NEW-VIEW. A rejoining replica follows the view but still cannot vote. */
    public void enterView(Signed<NewView> message, Effects out) {
        long target = message.statement().view();
        InvariantViolation.check(
                target != view || status == ReplicaReport.Status.VIEW_CHANGE,
                "the replica tried to enter the same view twice");
        setStatus(isRejoining() ? status : ReplicaReport.Status.NORMAL, target, "NEW-VIEW", out);
        newView = message;
        viewsEntered++;
    }

    /** Returns to the view of the journaled NEW-VIEW at startup. */
    public void restoreView(Signed<NewView> message, String reason, Effects out) {
        InvariantViolation.check(newView == null, "the view was restored after a view had been entered");
        setStatus(status, message.statement().view(), reason, out);
        newView = message;
    }

    private void setStatus(ReplicaReport.Status next, long nextView, String reason, Effects out) {
        InvariantViolation.check(nextView >= view, "the replica tried to move to an earlier view");
        if (nextView > view) {
            progress.onViewChanged();
            log.logSize().onViewStarted();
        }
        status = next;
        view = nextView;
        statusChangedTick = currentTick();
        progress.restartRequestTimer();
        reportEvent(out, CoreEvent.STATUS_CHANGED, lastExecuted, next + ": " + reason);
    }

    /**
     * Returns whether the VIEW-CHANGE or NEW-VIEW that led to the current status may still be in transit. A second copy
     * would then only delay the messages behind it (rule: distant sites).
     */
    public boolean isViewMessageInTransit() {
        return currentTick() - statusChangedTick < connections.transitTicks();
    }

    // Rejoining after the loss of the journal, and restarting within a reserved range

    public boolean isRejoining() {
        return status == ReplicaReport.Status.REJOINING;
    }

    /** Returns the accepted repair until the replica has a certified state at or after its end, and otherwise null. */
    public @Nullable RepairFile pendingRepair() {
        return isRejoining() ? repair : null;
    }

    public boolean isRepairing() {
        return pendingRepair() != null;
    }

    /** Returns whether a pending repair ends at {@code seq}, which is then the only checkpoint that the replica signs. */
    public boolean isEndOfRepair(long seq) {
        return isRepairing() && seq == rejoinBound;
    }

    /** Returns the stable checkpoint that a rejoining replica must reach before it votes, or -1 while it is unknown. */
    public long rejoinBound() {
        return rejoinBound;
    }

    public void setRejoinBound(long bound) {
        InvariantViolation.check(
                isRejoining() && rejoinBound < 0, "the rejoin bound was set twice, or while not rejoining");
        rejoinBound = bound;
    }

    /** Returns whether a rejoining replica has passed every sequence number that it could have voted on. */
    public boolean hasReachedRejoinBound() {
        // A replica with a complete journal is rejoining only because it needs a certain state, such as the era's
        // initial state. Its own state can have the right sequence number but the wrong contents, so it must also wait
        // for the running state transfer.
        boolean lacksState = !lostDisk && isTransferringState();
        return rejoinBound >= 0 && !lacksState && stableCheckpoint.seq() >= rejoinBound && lastExecuted >= rejoinBound;
    }

    /** Resumes voting, either in the current view or in the view change to a higher {@code target}. */
    public void finishRejoining(long target, String reason, Effects out) {
        InvariantViolation.check(
                isRejoining() && hasReachedRejoinBound(),
                "the replica tried to finish rejoining before its bound, or while not rejoining");
        setStatus(target > view ? ReplicaReport.Status.VIEW_CHANGE : ReplicaReport.Status.NORMAL, target, reason, out);
    }

    /**
     * Returns the last sequence number of the reserved range if that range still restricts this replica, and otherwise
     * 0. A crash may have erased votes in the range ({@link Reservation}), so the replica sends no PRE-PREPARE or
     * PREPARE there until it has executed the whole range or the view has changed.
     */
    public long abstainsUpToSeq() {
        return reservation.covers(view, lastExecuted + 1) ? reservation.upTo() : 0;
    }

    /** Returns whether this primary may have proposed batches above {@code last} in this view that a crash erased. */
    public boolean mayHaveProposedBeyond(long last) {
        return isPrimary() && reservation.covers(view, last + 1);
    }

    // Checkpoints and the window

    public CheckpointCertificate stableCheckpoint() {
        return stableCheckpoint;
    }

    /** Returns h, the sequence number of the stable checkpoint. */
    public long lowWaterMark() {
        return stableCheckpoint.seq();
    }

    /** Returns the highest checkpoint known to be stable, whether or not its state is available locally. */
    public long highestKnownStableSeq() {
        return highestKnownStableSeq;
    }

    /** Records that a checkpoint above the low water mark is stable, without moving the window. */
    public void learnStableCheckpoint(CheckpointCertificate certificate) {
        InvariantViolation.check(
                certificate.seq() > stableCheckpoint.seq(), "a new stable checkpoint is not above the low water mark");
        highestKnownStableSeq = Math.max(highestKnownStableSeq, certificate.seq());
    }

    /** Moves the window to a higher stable checkpoint, and discards the log below it (OSDI'99, section 4.3). */
    public void advanceLowWaterMark(CheckpointCertificate certificate) {
        learnStableCheckpoint(certificate);
        stableCheckpoint = certificate;
        log.discardUpTo(certificate.seq());
        outcomes.discardUpTo(certificate.seq());
    }

    /** Returns whether diverged states prevent checkpoints from becoming stable. See {@link DivergenceRecovery}. */
    public boolean statesDiffer() {
        return statesDiffer;
    }

    /**
     * Updates {@link #statesDiffer} after a status interval. Votes in flight can briefly look like a divergence, so
     * conflicting CHECKPOINTs count only after an idle interval, by which those votes have arrived.
     */
    public void updateDivergence(boolean checkpointsConflict, boolean idle) {
        statesDiffer = checkpointsConflict && (idle || statesDiffer);
    }

    public boolean inWindow(long seq) {
        return seq > stableCheckpoint.seq()
                && seq <= Math.min(stableCheckpoint.seq() + parameters.window(), eraBoundary());
    }

    /**
     * Returns the last sequence number of this era, or {@link Long#MAX_VALUE} if no reconfiguration is adopted. A
     * stable checkpoint supplies the boundary even before its state is installed. See {@code
     * ReconfigurationState}.
     */
    public long eraBoundary() {
        Optional<Boundary> named = stableCheckpoint.boundary();
        return named.isPresent() ? named.get().seq() : registry.boundarySeq();
    }

    /** Returns whether the era boundary is fixed. */
    boolean hasEraBoundary() {
        return eraBoundary() != Long.MAX_VALUE;
    }

    /**
     * Returns whether all replicas are waiting for a sequence number that null requests can reach. This is either the
     * era boundary or the activation of the registry, before which administrators' requests are ignored.
     */
    public boolean needsNullRequests() {
        return hasEraBoundary() || registry.pendingActivationSeq(lastExecuted) > 0;
    }

    /** Returns whether every sequence number of this era is executed. */
    public boolean isAtEraBoundary() {
        return lastExecuted >= eraBoundary();
    }

    /** Records that this replica has promised a CHECKPOINT, now or before a restart. */
    public void recordCheckpointSigned(Checkpoint checkpoint) {
        signedEraBoundary |= checkpoint
                .boundary()
                .filter(boundary -> boundary.seq() == checkpoint.seq())
                .isPresent();
    }

    /**
     * Returns whether this replica must assume that the next era has started, and must therefore reject reads. Unlike
     * {@link #isAtEraBoundary}, this stays true if a replica that signed the boundary rolls back, restarts or loses its
     * state, because its signature remains valid (rule: no reads after the boundary).
     */
    public boolean mayEraHaveEnded() {
        return isAtEraBoundary() || signedEraBoundary || stableCheckpoint.isEraBoundary();
    }

    // Execution and state transfer

    public long lastExecuted() {
        return lastExecuted;
    }

    /** Returns the highest sequence number that this process has executed, even if it has since rolled back. */
    public long highestExecuted() {
        return Math.max(lastExecuted, executedBeforeRollback);
    }

    /**
     * Records that the running batch has an administrative request, which may change jars, settings or permissions. See
     * {@link #oldestReadableSeq}.
     */
    public void markAdminBatch() {
        lastAdminSeq = lastExecuted + 1;
    }

    /**
     * Returns the earliest state from which a stale read may be answered. While batches are unconfirmed, the driver
     * answers stale reads from the state before them, by retaining the values that they have overwritten. It cannot go
     * back beyond an administrative batch, because it retains no old jars, settings or permissions. Nor may it use a
     * state below the point that execution had reached before a rollback, because clients may have seen that later
     * state.
     */
    public long oldestReadableSeq() {
        return Math.max(lastAdminSeq, executedBeforeRollback);
    }

    public long agreedTimeMillis() {
        return agreedTimeMillis;
    }

    /** Applies the timestamp of the next batch. A null request or an earlier timestamp leaves the time unchanged. */
    public void advanceAgreedTime(long proposedMillis) {
        InvariantViolation.check(!isTransferringState(), "a batch started during a state transfer");
        agreedTimeMillis = Math.max(agreedTimeMillis, proposedMillis);
    }

    /** Records the earliest deadline among the timers of the executed state. */
    public void setNextTimerMillis(long millis) {
        nextTimerMillis = millis;
    }

    public boolean hasTimer() {
        return nextTimerMillis != Input.Executed.NO_TIMER;
    }

    /** Returns whether a timer fires if the next batch has this timestamp. */
    public boolean isTimerDue(long proposedMillis) {
        return hasTimer() && nextTimerMillis <= Math.max(agreedTimeMillis, proposedMillis);
    }

    public void markExecuted(long seq) {
        InvariantViolation.check(seq == lastExecuted + 1, "a batch was executed out of order");
        InvariantViolation.check(!isTransferringState(), "a batch finished during a state transfer");
        lastExecuted = seq;
        log.archive(seq);
    }

    /** Continues execution from a checkpoint, which may be above or below the last executed batch. */
    public void resumeFromCheckpoint(long seq, long timeMillis) {
        InvariantViolation.check(!isTransferringState(), "execution resumed during a state transfer");
        executedBeforeRollback = highestExecuted();
        lastExecuted = seq;
        agreedTimeMillis = timeMillis;
        progress.restartRequestTimer();
    }

    /** Returns whether a state transfer is running. Execution is paused in the meantime. */
    public boolean isTransferringState() {
        return transferTarget != null;
    }

    /** Returns the checkpoint that the running state transfer fetches, or null. */
    public @Nullable CheckpointCertificate transferTarget() {
        return transferTarget;
    }

    /** Starts a state transfer, or changes the target of the running one. */
    public void startStateTransfer(CheckpointCertificate target) {
        transferTarget = target;
    }

    public void finishStateTransfer(long seq) {
        InvariantViolation.check(
                transferTarget != null && transferTarget.seq() == seq,
                "a state transfer finished at a checkpoint that is not its target");
        transferTarget = null;
    }

    /** Returns whether a message of this size is so slow to transmit that it should be resent only on demand. */
    public boolean isLargeMessage(long bytes) {
        return bytes > parameters.batchBytesMax() / 16;
    }

    /** Returns whether all correct replicas understand the messages that were added after version 1. */
    public boolean supportsProtocolVersion2() {
        return registry.isActiveAt(lastExecuted + 1);
    }

    // Time

    /** Returns the ticks since startup. All timers use this clock. */
    public long currentTick() {
        return tick;
    }

    public void advanceTick() {
        tick++;
    }

    /** Returns the last reading of the wall clock, or 0 before the first one. It may move backward. */
    public long wallMillis() {
        return wallMillis;
    }

    /** Estimates the agreed time of the next batch, which does not follow a clock that is set back. */
    public long nextBatchMillis() {
        return Math.max(wallMillis, agreedTimeMillis());
    }

    public void setWallClock(long millis) {
        wallMillis = millis;
    }

    public int toTicks(int millis) {
        return Math.max(1, (millis + parameters.tickMillis() - 1) / parameters.tickMillis());
    }

    // Reports

    public void countIgnored(IgnoreReason reason) {
        ignoredMessages.merge(reason.label(), 1L, Long::sum);
    }

    public void countIgnored(IgnoreReason reason, MessageType type) {
        ignoredMessages.merge(reason.label(type), 1L, Long::sum);
    }

    public Map<String, Long> ignoredMessages() {
        return new TreeMap<>(ignoredMessages);
    }

    public void reportEvent(Effects out, CoreEvent event, long seq, String detail) {
        out.add(new Effect.ReportEvent(event, view, seq, detail));
    }

    /**
     * Records evidence that a replica signed two conflicting statements. At most one proof is recorded per replica,
     * statement type and view, so that continuous equivocation cannot overload this replica.
     */
    public void reportEquivocation(Signed<? extends Statement> first, Signed<? extends Statement> second, Effects out) {
        countIgnored(IgnoreReason.EQUIVOCATION);
        Long before = lastEvidenceViews
                .computeIfAbsent(second.statement().signer(), node -> new EnumMap<>(MessageType.class))
                .put(second.type(), view);
        if (before != null && before == view) {
            return;
        }
        out.add(new Effect.StoreEvidence(first, second));
        reportEvent(
                out, CoreEvent.EQUIVOCATION, lastExecuted, second.statement().signer() + ": " + second.type());
    }

    /**
     * Reports that the client of {@code request} signed a different request with the same number, which a correct
     * client never does. Both requests were verified with the client's key, so no replica or other client can frame it
     * (rule: one request for a number).
     */
    public void reportConflictingRequest(Request request, Effects out) {
        countIgnored(IgnoreReason.REQUEST_CONFLICT);
        out.add(new Effect.ReportClientConflict(request.client()));
    }

    public static NodeId replicaNode(int replica) {
        return NodeId.replica(replica);
    }
}
