package io.pbft.replica.core.engine;

import io.pbft.crypto.Digest;
import io.pbft.protocol.Era;
import io.pbft.protocol.Link;
import io.pbft.protocol.codec.Codec;
import io.pbft.protocol.message.AwaitedField;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.BatchBody;
import io.pbft.protocol.message.BatchFetch;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.Commit;
import io.pbft.protocol.message.CommitCertificate;
import io.pbft.protocol.message.Decision;
import io.pbft.protocol.message.NewView;
import io.pbft.protocol.message.Prepare;
import io.pbft.protocol.message.ProposedBatch;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.StableProof;
import io.pbft.protocol.message.Status;
import io.pbft.protocol.message.ViewChange;
import io.pbft.replica.core.CoreEvent;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Effects;
import io.pbft.replica.core.IgnoreReason;
import io.pbft.replica.core.Input;
import io.pbft.replica.core.ReplicaReport;
import io.pbft.replica.core.checkpoint.Checkpoints;
import io.pbft.replica.core.checkpoint.IdleCheckpointTrigger;
import io.pbft.replica.core.monitor.Complaints;
import io.pbft.replica.core.monitor.PreferredPrimary;
import io.pbft.replica.core.ordering.RequestForwarder;
import io.pbft.replica.core.state.BatchFetchRound;
import io.pbft.replica.core.state.ClockEstimator;
import io.pbft.replica.core.state.LogSize;
import io.pbft.replica.core.state.PeerProgress;
import io.pbft.replica.core.state.ReplicaState;
import io.pbft.replica.core.state.ResponseQuota;
import io.pbft.replica.core.state.Slot;
import io.pbft.replica.core.viewchange.ViewChanger;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Helps lagging replicas catch up. Replicas periodically broadcast their
 * progress in a STATUS. A lagging replica queries its peers in round-robin order and receives decisions with their
 * certificates, or the proof of a stable checkpoint if the decisions were discarded. A replica in a lower view receives
 * the NEW-VIEW. If execution stalls, every replica resends its votes for unexecuted sequence numbers. Not thread-safe.
 */
final class CatchUp {
    static final int DECISIONS_PER_RESPONSE = Input.DecisionsWanted.RESPONSE_MAX;

    /** The approximate size of a signed vote. */
    private static final long VOTE_BYTES = 114;

    /** The maximum number of slots whose votes are resent in one round. */
    static final int RESENT_SLOTS_MAX = 16;

    /** The maximum number of queued requests that are forwarded to the primary again in one round. */
    static final int RESENT_REQUESTS_MAX = 16;

    private static final class Peer {
        long newViewSentTick = Long.MIN_VALUE / 2;
        long stableProofSentTick = Long.MIN_VALUE / 2;
        long transitionProofSentTick = Long.MIN_VALUE / 2;
        long lastResponseTick = Long.MIN_VALUE / 2;
        int responsesThisTick;

        /** The last sequence number that was sent to the peer, and when. */
        long lastSentSeq = -1;

        long lastSentSeqTick = Long.MIN_VALUE / 2;

        /** The batches that the peer fetched by digest, each with the tick at which it may fetch the batch again. */
        final TreeMap<Digest, Long> batchResendAllowedTicks = new TreeMap<>();

        /** The highest stable checkpoint that the peer has proven. It determines the rejoin bound. */
        long provenStableSeq = -1;
    }

    /** The maximum number of catch-up requests from one peer that are served per tick. */
    private static final int RESPONSES_PER_TICK = 4;

    private final ReplicaState state;
    private final PeerProgress peerStatuses;
    private final ClockEstimator clocks;
    private final VoteRetransmitter retransmitter;
    private final DecisionRequester decisionRequester;
    private final Checkpoints checkpoints;
    private final ViewChanger viewChanger;
    private final RequestForwarder forwarder;
    private final Complaints complaints;
    private final PreferredPrimary preferredPrimary;
    private final IdleCheckpointTrigger idleCheckpoints;
    private final Peer[] peers;
    private final ResponseQuota responseQuota;
    private final int statusIntervalTicks;

    /** When each learner's STATUS was last handled. */
    private final TreeMap<Integer, Long> learnerStatusTicks = new TreeMap<>();

    private final TreeMap<Integer, Peer> learners = new TreeMap<>();

    private long lastIntervalExecutedSeq;

    /**
     * Selects the peer from which missing batches are fetched next. Requests for decisions rotate with a separate
     * counter. If both advanced the same counter in each interval, each kind of request could reach only every second
     * peer, and might never reach the peer that has the data.
     */
    private int fetchRounds;

    CatchUp(
            ReplicaState state,
            PeerProgress peerStatuses,
            ClockEstimator clocks,
            Checkpoints checkpoints,
            ViewChanger viewChanger,
            RequestForwarder forwarder,
            Complaints complaints,
            PreferredPrimary preferredPrimary,
            IdleCheckpointTrigger idleCheckpoints) {
        this.state = state;
        this.peerStatuses = peerStatuses;
        this.clocks = clocks;
        this.retransmitter = new VoteRetransmitter(state);
        this.decisionRequester = new DecisionRequester(state, peerStatuses, () -> localStatus(false));
        this.checkpoints = checkpoints;
        this.viewChanger = viewChanger;
        this.forwarder = forwarder;
        this.complaints = complaints;
        this.preferredPrimary = preferredPrimary;
        this.idleCheckpoints = idleCheckpoints;
        this.statusIntervalTicks = state.toTicks(state.parameters.statusIntervalMillis());
        this.responseQuota = new ResponseQuota(state);
        this.peers = new Peer[state.members.idLimit()];
        for (int i = 0; i < peers.length; i++) {
            peers[i] = new Peer();
        }
    }

    void tick(Effects out) {
        idleCheckpoints.tick();
        // Stagger the replicas' STATUS messages across ticks.
        if ((state.currentTick() + state.self) % statusIntervalTicks != 0) {
            return;
        }
        if (complaints.shouldComplain()) {
            // A complaint is a STATUS with a marker in the field for the awaited checkpoint. A replica of an older
            // release does not know the marker, and takes it for a checkpoint. Send the complaint first, so that the
            // ordinary STATUS below overwrites that value.
            out.add(new Effect.Broadcast(localStatus(true).asSlowPrimaryReport()));
            complaints.add(state.self, state.view());
        }
        out.add(new Effect.Broadcast(localStatus(true)));
        boolean stuck = state.lastExecuted() == lastIntervalExecutedSeq;
        lastIntervalExecutedSeq = state.lastExecuted();
        if (stuck) {
            retransmitter.retransmit(RESENT_SLOTS_MAX, out);
            checkpoints.resendCheckpoints(out);
            fetchCommittedBatches(out);
        }
        boolean starved = decisionRequester.onStatusInterval(stuck, out);
        checkpoints.replacement.onStatusInterval(stuck, starved, peerStatuses.isAheadOfSelf(), out);
        idleCheckpoints.setAwaitedSeq(state.self, awaitedCheckpointSeq(0));
        viewChanger.resendViewChange(out);
        long overdueTicks = 2L * statusIntervalTicks;
        forwarder.forwardAgain(
                state.queue.overdueRequests(state.currentTick(), overdueTicks, RESENT_REQUESTS_MAX), overdueTicks, out);
    }

    private Status localStatus(boolean isResponse) {
        // A rejoining replica needs proofs of its peers' stable checkpoints to compute when it may vote again. A peer
        // sends its proof only to a replica that reports an earlier checkpoint, so report 0 until enough proofs have
        // arrived.
        boolean rejoining = state.isRejoining();
        boolean needsProofs = rejoining && state.rejoinBound() < 0;
        long awaitedSeq = rejoining ? Math.max(0, state.rejoinBound()) : awaitedCheckpointSeq(state.abstainsUpToSeq());
        return new Status(
                state.view(),
                state.status() == ReplicaReport.Status.VIEW_CHANGE,
                state.lastExecuted(),
                needsProofs ? 0 : state.lowWaterMark(),
                isResponse,
                clocks.nextAwaitedField(awaitedSeq).encode());
    }

    /**
     * Returns the sequence number that this replica wants an idle primary to reach with null requests, or 0 for none.
     *
     * @param abstainsUpToSeq the end of the range in which this replica cannot vote, or 0
     */
    private long awaitedCheckpointSeq(long abstainsUpToSeq) {
        if (checkpoints.awaited.divergenceCheckpointSeq() > 0) {
            // The replicas' states differ, and this replica needs an extra checkpoint to test whether they agree again.
            // It may lie in the last interval of the window. There, the primary proposes a null request only if a
            // replica names exactly that sequence number. Taking the maximum with the numbers below could hide it, and
            // those checkpoints cannot become stable anyway until the states agree.
            return checkpoints.awaited.divergenceCheckpointSeq();
        }
        long toCopy = state.registry.awaitedCheckpoint(state.lastExecuted(), state.lowWaterMark());
        return Math.max(
                Math.max(abstainsUpToSeq, toCopy),
                Math.max(
                        checkpoints.awaited.awaitedCheckpointSeq(),
                        state.registry.pendingActivationSeq(state.lastExecuted())));
    }

    void onConnectionChanged(int replica, boolean up, Effects out) {
        if (replica == state.self) {
            return;
        }
        if (up) {
            state.connections.markOpen(replica);
            if (state.config.era().number() == 0) {
                state.arrivals.onArrival(replica, state.currentTick());
            }
            out.add(new Effect.Send(ReplicaState.replicaNode(replica), localStatus(true)));
        } else if (state.connections.markClosed(replica)) {
            state.heldReports.removeBackup(replica);
        }
    }

    /**
     * Handles a message from a different era. A sender in an earlier era receives only the transition proof that it
     * lacks. A sender in a later era receives this replica's STATUS, to which it responds with the proof.
     */
    void onOtherEraMessage(int from, long era, Effects out) {
        state.countIgnored(IgnoreReason.DIFFERENT_ERA);
        Peer peer = peers[from];
        if (state.currentTick() - peer.transitionProofSentTick < statusIntervalTicks) {
            return;
        }
        peer.transitionProofSentTick = state.currentTick();
        if (era > state.config.era().number()) {
            out.add(new Effect.Send(ReplicaState.replicaNode(from), localStatus(true)));
            return;
        }
        sendTransitionProof(from, era, out);
    }

    void onStatus(int from, Status status, Effects out) {
        switch (status.awaited()) {
            case AwaitedField.ClockReading(long millis) -> clocks.onClockReading(from, millis, out);
            case AwaitedField.Checkpoint(long seq) -> clocks.onAwaitedCheckpoint(from, seq);
            case AwaitedField.SlowPrimaryReport _ -> {
                complaints.add(from, status.view());
                return;
            }
        }
        Peer peer = peers[from];
        peerStatuses.onStatus(from, status);
        long awaitedSeq = clocks.awaitedSeq(from);
        idleCheckpoints.setAwaitedSeq(from, awaitedSeq);
        preferredPrimary.onStatus(from, status, awaitedSeq);
        if (status.stableSeq() <= state.config.era().base().seq()) {
            // The checkpoint that the era starts from needs no proof.
            peer.provenStableSeq =
                    Math.max(peer.provenStableSeq, state.config.era().base().seq());
        }
        boolean missesView = status.view() < state.view() || (status.view() == state.view() && status.changingView());
        if (state.isNormal()
                && state.newView() != null
                && missesView
                && !state.isViewMessageInTransit()
                && state.currentTick() - peer.newViewSentTick >= statusIntervalTicks
                && responseQuota.hasCapacity(from)) {
            peer.newViewSentTick = state.currentTick();
            responseQuota.charge(from, estimateNewViewBytes(state.newView().statement()));
            out.add(new Effect.Send(ReplicaState.replicaNode(from), state.newView()));
        }
        if (status.stableSeq() < state.lowWaterMark()
                && state.currentTick() - peer.stableProofSentTick >= statusIntervalTicks) {
            peer.stableProofSentTick = state.currentTick();
            out.add(new Effect.Send(ReplicaState.replicaNode(from), new StableProof(state.stableCheckpoint())));
        }
        if (!status.isResponse()) {
            sendDecisions(from, peer, status, out);
        }
    }

    /**
     * Sends decisions to a lagging replica. A small request can cause megabytes of response, so responses are limited
     * per tick, and the same decisions are not sent twice within half a status interval. If they are lost, the replica
     * asks a different peer one interval later.
     */
    private void sendDecisions(int from, Peer peer, Status status, Effects out) {
        if (peer.lastResponseTick != state.currentTick()) {
            peer.lastResponseTick = state.currentTick();
            peer.responsesThisTick = 0;
        }
        if (peer.responsesThisTick++ >= RESPONSES_PER_TICK) {
            state.countIgnored(IgnoreReason.STATUS_RATE_LIMITED);
            return;
        }
        long seq = status.lastExecuted() + 1;
        if (seq <= peer.lastSentSeq && state.currentTick() - peer.lastSentSeqTick < statusIntervalTicks / 2) {
            state.countIgnored(IgnoreReason.STATUS_REPEATED);
            return;
        }
        for (int i = 0; i < DECISIONS_PER_RESPONSE && responseQuota.hasCapacity(from); i++, seq++) {
            Decision decision = findDecision(seq);
            if (decision != null) {
                responseQuota.charge(from, LogSize.batchBytes(decision.batch()) + VOTE_BYTES * state.quorum.quorum());
                out.add(new Effect.Send(ReplicaState.replicaNode(from), decision));
            } else if (!sendOwnVotes(from, seq, out)) {
                return;
            }
            peer.lastSentSeq = seq;
            peer.lastSentSeqTick = state.currentTick();
        }
    }

    /**
     * Sends this replica's PREPARE and COMMIT for {@code seq}, and returns false if it has no COMMIT. A restarted
     * replica has no commit certificates for the batches that it executed before. The lagging replica rebuilds them by
     * asking each peer in turn. It needs the COMMITs to execute the batch, and the PREPAREs to cast its own COMMIT if
     * that one is missing.
     */
    private boolean sendOwnVotes(int to, long seq, Effects out) {
        Slot slot = state.log.find(seq);
        Signed<Commit> commit = slot == null ? null : slot.commits.voteOf(state.self, slot.lastCommitView());
        // Never resend a PREPARE from a view that this replica has left, even if it is in the journal.
        Signed<Prepare> prepare =
                slot == null || !state.isNormal() ? null : slot.prepares.voteOf(state.self, state.view());
        if (commit == null) {
            return false;
        }
        if (prepare != null) {
            out.add(new Effect.Send(ReplicaState.replicaNode(to), prepare));
        }
        out.add(new Effect.Send(ReplicaState.replicaNode(to), commit));
        return true;
    }

    private @Nullable Decision findDecision(long seq) {
        Decision executed = state.log.archive().decision(seq);
        if (executed != null) {
            return executed;
        }
        Slot slot = state.log.find(seq);
        Batch batch = slot == null ? null : slot.executableBatch();
        CommitCertificate committed = slot == null ? null : slot.commitCertificate();
        return batch != null && committed != null ? new Decision(committed, batch) : null;
    }

    void onDecision(int from, Decision decision, Effects out) {
        CommitCertificate certificate = decision.certificate();
        decisionRequester.onDecision(from, certificate.seq());
        if (certificate.seq() <= state.lastExecuted() || !state.inWindow(certificate.seq())) {
            state.countIgnored(IgnoreReason.DECISION_NOT_NEEDED);
            return;
        }
        Slot slot = state.log.getOrCreateSlot(certificate.seq());
        if (slot.commitCertificate() == null) {
            slot.markCommitted(certificate);
            state.reportEvent(out, CoreEvent.DECISION_LEARNED, certificate.seq(), "from replica " + from);
        }
        slot.offerBatch(certificate.digest(), decision.batch());
    }

    void onPrePrepare(int from, ProposedBatch proposed) {
        decisionRequester.onPrePrepare(from, proposed.prePrepare().statement().seq());
    }

    /**
     * Requests decisions for a state transfer. A STATUS can name them only by claiming that the earlier ones are executed,
     * so the true STATUS follows immediately.
     */
    void requestDecisionsForTransfer(Input.DecisionsWanted wanted, Effects out) {
        Status own = localStatus(true);
        Status request =
                new Status(own.view(), own.changingView(), wanted.afterSeq(), own.stableSeq(), false, own.awaitedSeq());
        out.add(new Effect.Send(ReplicaState.replicaNode(wanted.peer()), request));
        out.add(new Effect.Send(ReplicaState.replicaNode(wanted.peer()), own));
    }

    void requestMoreDecisionsIfDue(Effects out) {
        decisionRequester.requestMoreIfDue(out);
    }

    /**
     * Handles a learner's STATUS. The learner receives the decisions that it requests for its state transfer. At most once
     * per status interval, it also receives the proof of a checkpoint to copy or an era transition proof.
     */
    void onLearnerStatus(int from, Status status, Effects out) {
        if (!status.isResponse() && Era.of(status.view()) == state.config.era().number()) {
            sendDecisions(from, learners.computeIfAbsent(from, learner -> new Peer()), status, out);
            return;
        }
        Long last = learnerStatusTicks.get(from);
        if (last != null && state.currentTick() - last < statusIntervalTicks) {
            return;
        }
        learnerStatusTicks.put(from, state.currentTick());
        long era = Era.of(status.view());
        if (era != state.config.era().number()) {
            sendTransitionProof(from, era, out);
        } else if (status.stableSeq() < state.lowWaterMark()
                && state.lowWaterMark() > state.config.era().base().seq()) {
            out.add(new Effect.Send(ReplicaState.replicaNode(from), new StableProof(state.stableCheckpoint())));
        }
    }

    private void sendTransitionProof(int to, long era, Effects out) {
        for (Link proof : state.config.links()) {
            if (proof.plan().plan().era() == era + 1) {
                out.add(new Effect.Send(ReplicaState.replicaNode(to), proof));
            }
        }
    }

    void onStableProof(int from, CheckpointCertificate certificate, Effects out) {
        peers[from].provenStableSeq = Math.max(peers[from].provenStableSeq, certificate.seq());
        checkpoints.onCertificate(certificate, out);
    }

    /** Fetches committed batches that are missing locally from the replicas that signed their commit certificates. */
    private void fetchCommittedBatches(Effects out) {
        BatchFetchRound fetchRound = new BatchFetchRound(state, fetchRounds);
        for (Slot slot : state.log.unexecutedSlots()) {
            CommitCertificate committed = slot.commitCertificate();
            if (committed == null || slot.isExecutable()) {
                continue;
            }
            Batch elsewhere = findBatch(committed.digest());
            if (elsewhere != null) {
                slot.offerBatch(committed.digest(), elsewhere);
                continue;
            }
            List<Integer> holders = new ArrayList<>();
            for (Signed<Commit> vote : committed.commits()) {
                if (vote.statement().replica() != state.self) {
                    holders.add(vote.statement().replica());
                }
            }
            fetchRound.add(committed.digest(), holders);
        }
        fetchRounds++;
        fetchRound.send(RESENT_SLOTS_MAX, 0, out);
    }

    void onBatchFetch(int from, BatchFetch fetch, Effects out) {
        Peer peer = peers[from];
        if (peer.lastResponseTick != state.currentTick()) {
            peer.lastResponseTick = state.currentTick();
            peer.responsesThisTick = 0;
        }
        if (peer.responsesThisTick++ >= RESPONSES_PER_TICK) {
            state.countIgnored(IgnoreReason.BATCH_FETCH_RATE_LIMITED);
            return;
        }
        // Do not send a peer the same batch twice in quick succession. If the batch was lost, a correct peer tries a
        // different replica first, and repeats its request here after one status interval at the earliest. A large
        // batch may still be in transit by then, and a second copy would slow the link further, so it is blocked for a
        // whole request timeout (rule: slow links).
        peer.batchResendAllowedTicks.values().removeIf(againTick -> state.currentTick() >= againTick);
        for (Digest digest : fetch.digests()) {
            if (peer.batchResendAllowedTicks.containsKey(digest)) {
                state.countIgnored(IgnoreReason.BATCH_FETCH_REPEATED);
                continue;
            }
            Batch batch = responseQuota.hasCapacity(from) ? findBatch(digest) : null;
            if (batch != null) {
                int largeTicks = state.isLargeMessage(LogSize.batchBytes(batch))
                        ? state.toTicks(state.parameters.requestTimeoutMillis())
                        : 0;
                peer.batchResendAllowedTicks.put(
                        digest, state.currentTick() + Math.max(statusIntervalTicks / 2, largeTicks));
                responseQuota.charge(from, LogSize.batchBytes(batch));
                out.add(new Effect.Send(ReplicaState.replicaNode(from), new BatchBody(batch)));
            }
        }
    }

    /** Estimates the encoded size of a NEW-VIEW. */
    private long estimateNewViewBytes(NewView newView) {
        long votes = newView.prePrepares().size();
        for (Signed<ViewChange> viewChange : newView.viewChanges()) {
            votes += 2L * state.quorum.quorum();
            votes += (long) viewChange.statement().prepared().size() * state.quorum.quorum();
        }
        return votes * VOTE_BYTES;
    }

    private @Nullable Batch findBatch(Digest digest) {
        Batch batch = state.log.findBatch(digest);
        return batch != null ? batch : viewChanger.fetchedBatch(digest);
    }

    void onBatchBody(Batch batch, Effects out) {
        Digest digest = Codec.digest(batch);
        boolean wanted = viewChanger.offerBatch(digest, batch, out);
        for (Slot slot : state.log.unexecutedSlots()) {
            CommitCertificate committed = slot.commitCertificate();
            if (committed != null && committed.digest().equals(digest) && !slot.isExecutable()) {
                wanted |= slot.offerBatch(digest, batch);
                state.reportEvent(out, CoreEvent.BATCH_FETCHED, slot.seq, digest.toString());
            }
        }
        if (!wanted) {
            state.countIgnored(IgnoreReason.BATCH_BODY_NOT_NEEDED);
        }
    }

    /**
     * Returns the stable checkpoint that a replica must reach before it votes again after losing its disk, or -1 until
     * a quorum of peers has proven their stable checkpoints.
     *
     * <p>The bound must cover every sequence number on which the replica may have voted, because it could otherwise
     * contradict a vote that it has forgotten. Those votes are at most one window above the checkpoint that was stable
     * on this replica. A quorum signed that checkpoint, so one of the peers that have sent a proof is a correct signer.
     * That peer signed within its own window, so its stable checkpoint is at most one window lower. Two windows above
     * the highest proof therefore cover every earlier vote.
     */
    long computeRejoinBound() {
        int proven = 0;
        long highest = 0;
        for (Peer peer : peers) {
            if (peer.provenStableSeq >= 0) {
                proven++;
                highest = Math.max(highest, peer.provenStableSeq);
            }
        }
        return proven >= state.quorum.quorum() ? highest + 2L * state.parameters.window() : -1;
    }
}
