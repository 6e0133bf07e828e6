package io.pbft.replica.core.ordering;

import io.pbft.crypto.Digest;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.codec.Codec;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.Commit;
import io.pbft.protocol.message.CommitCertificate;
import io.pbft.protocol.message.PrePrepare;
import io.pbft.protocol.message.Prepare;
import io.pbft.protocol.message.PreparedCertificate;
import io.pbft.protocol.message.ProposedBatch;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.Vote;
import io.pbft.protocol.message.client.Refusal;
import io.pbft.protocol.message.client.Request;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Effects;
import io.pbft.replica.core.IgnoreReason;
import io.pbft.replica.core.InvariantViolation;
import io.pbft.replica.core.Promise;
import io.pbft.replica.core.monitor.SlowPrimaryDetector;
import io.pbft.replica.core.state.ClockEstimator;
import io.pbft.replica.core.state.ReplicaState;
import io.pbft.replica.core.state.RequestQueue;
import io.pbft.replica.core.state.Slot;
import java.util.List;
import java.util.Optional;

/**
 * Implements the normal case (OSDI'99, section 4.2; TOCS'02, sections 4.2 and 4.3). The methods follow a request
 * through the phases:
 *
 * <pre>
 * REQUEST       every replica queues the request     onRequest
 * PRE-PREPARE   the primary assigns a number         sendPrePrepare, onPrePrepare
 * PREPARE       the backups confirm the assignment   acceptPrePrepare, onPrepare
 * COMMIT        prepared replicas confirm again      sendCommitIfPrepared, onCommit
 * </pre>
 *
 * <p>Several sequence numbers can be in flight at once. {@link Proposer} decides which batches the primary proposes. A
 * replica's own message returns to the same handler as a peer's once the driver has signed and journaled it. Not
 * thread-safe.
 */
public final class Agreement {
    private final ReplicaState state;
    private final ClockEstimator clockEstimator;
    private final SlowPrimaryDetector slowPrimaryDetector;
    private final RequestForwarder forwarder;
    private final PendingPrePrepares pendingPrePrepares;
    private final DeferredPrePrepares deferredPrePrepares;
    private final EquivocationDetector equivocation;

    public Agreement(
            ReplicaState state,
            ClockEstimator clockEstimator,
            SlowPrimaryDetector slowPrimaryDetector,
            RequestForwarder forwarder,
            PendingPrePrepares pendingPrePrepares,
            DeferredPrePrepares deferredPrePrepares,
            EquivocationDetector equivocation) {
        this.state = state;
        this.clockEstimator = clockEstimator;
        this.slowPrimaryDetector = slowPrimaryDetector;
        this.forwarder = forwarder;
        this.pendingPrePrepares = pendingPrePrepares;
        this.deferredPrePrepares = deferredPrePrepares;
        this.equivocation = equivocation;
    }

    /**
     * Handles an unsettled request that came from its client or was forwarded by a peer.
     *
     * @return whether the request was added to the queue
     */
    public boolean onRequest(NodeId from, Signed<Request> request, Effects out) {
        Request statement = request.statement();
        int source = from.isReplica() ? from.index() : RequestQueue.FROM_CLIENT;
        RequestQueue.OfferResult offer = state.queue.offer(request, source, state.currentTick());
        switch (offer) {
            case DUPLICATE -> state.countIgnored(IgnoreReason.REQUEST_ALREADY_QUEUED);
            case CONFLICT -> state.reportConflictingRequest(statement, out);
            case REJECTED -> rejectRequest(from, statement, Refusal.Reason.OVERLOADED, out);
            case ADDED -> {}
        }
        // A backup sets a deadline for a request when the client's own copy arrives, even if the request is already
        // queued. If only newly queued requests counted, a faulty primary could relay each request to the backups
        // first. The client's copy would be ignored as a duplicate, and no backup would measure the primary's delay.
        if (from.isClient() && state.queue.markReceivedFromClient(statement)) {
            forwarder.onClientRequest(request, out);
        }
        return offer == RequestQueue.OfferResult.ADDED;
    }

    public void rejectRequest(NodeId from, Request request, Refusal.Reason reason, Effects out) {
        state.countIgnored(
                reason == Refusal.Reason.OVERLOADED
                        ? IgnoreReason.REQUEST_QUEUE_FULL
                        : IgnoreReason.REQUEST_SESSION_EXPIRED);
        if (from.isClient()) {
            out.add(new Effect.Send(from, new Refusal(request.epoch(), request.firstNumber(), reason)));
        }
    }

    /** Assigns {@code seq} to a batch, as the primary. */
    void sendPrePrepare(long seq, Batch batch, Effects out) {
        InvariantViolation.check(state.isPrimary(), "a backup tried to send a PRE-PREPARE");
        PrePrepare prePrepare = new PrePrepare(state.view(), seq, Codec.digest(batch), state.self);
        state.log.getOrCreateSlot(seq).recordPrePrepareSent(state.view());
        pendingPrePrepares.add(seq, batch);
        out.add(new Effect.JournalAndSend(
                new Promise.SendPrePrepare(prePrepare, batch, state.heldReports.heldRequestsByBackup(batch))));
    }

    /**
     * Accepts a PRE-PREPARE if it is for the current view, lies between the water marks and does not conflict with an
     * earlier one. Beyond the paper's conditions, its batch must fit into the log and have a plausible timestamp.
     */
    public void onPrePrepare(ProposedBatch proposed, Effects out) {
        PrePrepare prePrepare = proposed.prePrepare().statement();
        pendingPrePrepares.onDelivered(prePrepare);
        if (!state.isNormal() || prePrepare.view() != state.view()) {
            state.countIgnored(IgnoreReason.PRE_PREPARE_VIEW_NOT_ACTIVE);
            return;
        }
        if (!state.inWindow(prePrepare.seq())) {
            state.countIgnored(IgnoreReason.PRE_PREPARE_OUTSIDE_WINDOW);
            return;
        }
        Slot slot = state.log.getOrCreateSlot(prePrepare.seq());
        Signed<PrePrepare> accepted = slot.prePrepareAcceptedIn(state.view());
        Signed<PrePrepare> inNewView = state.newViewPrePrepare(prePrepare.seq());
        Signed<PrePrepare> earlier = accepted == null ? inNewView : accepted;
        if (earlier != null && !earlier.statement().digest().equals(prePrepare.digest())) {
            state.reportEquivocation(earlier, proposed.prePrepare(), out);
        } else if (accepted != null) {
            state.countIgnored(IgnoreReason.PRE_PREPARE_DUPLICATE);
        } else if (inNewView != null) {
            // A re-proposed batch passed the remaining checks when it was first prepared.
            acceptPrePrepare(slot, proposed, out);
        } else if (!state.log.logSize().hasCapacity(proposed.batch())) {
            state.countIgnored(IgnoreReason.PRE_PREPARE_LOG_FULL);
        } else if (deferredPrePrepares.mustDefer(proposed)) {
            slot.storeUnacceptedBatch(prePrepare.digest(), proposed.batch());
            deferredPrePrepares.add(proposed);
            state.countIgnored(IgnoreReason.PRE_PREPARE_DEFERRED);
        } else if (!hasAcceptableTime(proposed)) {
            slot.storeUnacceptedBatch(prePrepare.digest(), proposed.batch());
            state.countIgnored(IgnoreReason.PRE_PREPARE_CLOCK_SKEW);
        } else {
            acceptPrePrepare(slot, proposed, out);
        }
    }

    /** Returns whether the proposed timestamp is acceptable. A primary always accepts its own. */
    private boolean hasAcceptableTime(ProposedBatch proposed) {
        long time = proposed.batch().timeMillis();
        return time == 0
                || proposed.prePrepare().statement().replica() == state.self
                || clockEstimator.isAcceptableTime(time);
    }

    /** Accepts a PRE-PREPARE of the current view. A backup also votes for it with a PREPARE. */
    public void acceptPrePrepare(Slot slot, ProposedBatch proposed, Effects out) {
        slot.accept(proposed);
        state.spreadRequests.removeProposed(proposed.batch());
        if (slot.seq > state.lastExecuted()) {
            // This call marks the batch's queued requests as in flight. A new view can re-propose a batch that this
            // replica has already executed and will not execute again. If one of its requests has been queued again
            // since, that request needs a new batch. Marking it would keep it from being proposed or forwarded.
            slowPrimaryDetector.onProposed(slot.seq, proposed.batch());
        }
        PrePrepare prePrepare = proposed.prePrepare().statement();
        if (prePrepare.replica() != state.self) {
            sendPrepare(slot, proposed, out);
        }
        for (Vote vote : slot.votesIn(prePrepare.view())) {
            equivocation.sendEvidenceIfVoteDiffers(slot, vote, out);
        }
        sendCommitIfPrepared(slot, out);
    }

    /** Sends a PREPARE, unless this replica may have sent one before it restarted (rule: reserved votes). */
    private void sendPrepare(Slot slot, ProposedBatch proposed, Effects out) {
        PrePrepare prePrepare = proposed.prePrepare().statement();
        if (!slot.mayPrepareIn(prePrepare.view())) {
            slot.abstain(prePrepare.view());
            return;
        }
        slot.recordPrepareSent(prePrepare.view());
        Prepare prepare = new Prepare(prePrepare.view(), slot.seq, prePrepare.digest(), state.self);
        out.add(new Effect.JournalAndSend(new Promise.SendPrepare(prepare, proposed)));
    }

    public void onPrepare(Signed<Prepare> vote, Effects out) {
        Prepare prepare = vote.statement();
        if (!state.inWindow(prepare.seq())) {
            state.countIgnored(IgnoreReason.PREPARE_OUTSIDE_WINDOW);
        } else if (prepare.view() < state.view()) {
            state.countIgnored(IgnoreReason.PREPARE_EARLIER_VIEW);
        } else {
            Slot slot = state.log.getOrCreateSlot(prepare.seq());
            Signed<Prepare> earlier = slot.addPrepare(vote);
            if (earlier != null) {
                state.reportEquivocation(earlier, vote, out);
            } else {
                equivocation.sendEvidenceIfVoteDiffers(slot, prepare, out);
                sendCommitIfPrepared(slot, out);
            }
        }
    }

    /**
     * Sends a COMMIT once prepared(m, v, n, i) is true, which requires the PRE-PREPARE and matching PREPAREs from
     * enough backups (TOCS'02, section 4.3).
     */
    private void sendCommitIfPrepared(Slot slot, Effects out) {
        Signed<PrePrepare> accepted = slot.prePrepareAcceptedIn(state.view());
        if (!state.isNormal() || accepted == null || slot.lastCommitView() >= state.view()) {
            return;
        }
        Digest digest = accepted.statement().digest();
        List<Signed<Prepare>> prepares = slot.prepares.matching(state.view(), digest, state.quorum.prepares());
        if (prepares.size() < state.quorum.prepares()) {
            return;
        }
        PreparedCertificate certificate = new PreparedCertificate(accepted, prepares);
        state.log.recordCommitSent(certificate);
        Commit commit = new Commit(state.view(), slot.seq, digest, state.self);
        Optional<ProposedBatch> unjournaled =
                slot.hasAbstained() ? Optional.of(slot.proposedBatch(accepted)) : Optional.empty();
        out.add(new Effect.JournalAndSend(new Promise.SendCommit(commit, certificate, unjournaled)));
    }

    /**
     * Marks the batch as committed once a quorum of COMMITs match. Such a quorum is final, so COMMITs from any view
     * count. {@link io.pbft.replica.core.execution.Execution} then executes the batch in order and replies.
     */
    public void onCommit(Signed<Commit> vote, Effects out) {
        Commit commit = vote.statement();
        if (!state.inWindow(commit.seq())) {
            state.countIgnored(IgnoreReason.COMMIT_OUTSIDE_WINDOW);
            return;
        }
        Slot slot = state.log.getOrCreateSlot(commit.seq());
        Signed<Commit> earlier = slot.addCommit(vote);
        if (earlier != null) {
            state.reportEquivocation(earlier, vote, out);
            return;
        }
        equivocation.sendEvidenceIfVoteDiffers(slot, commit, out);
        if (slot.commitCertificate() == null
                && slot.commits.count(commit.view(), commit.digest()) >= state.quorum.quorum()) {
            slot.markCommitted(new CommitCertificate(
                    commit.view(),
                    commit.seq(),
                    commit.digest(),
                    slot.commits.matching(commit.view(), commit.digest(), state.quorum.quorum())));
        }
    }
}
