package io.pbft.replica.core.engine;

import io.pbft.crypto.Digest;
import io.pbft.protocol.Era;
import io.pbft.protocol.Link;
import io.pbft.protocol.codec.Codec;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.BatchBody;
import io.pbft.protocol.message.BatchFetch;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.Commit;
import io.pbft.protocol.message.CommitCertificate;
import io.pbft.protocol.message.Decision;
import io.pbft.protocol.message.NewView;
import io.pbft.protocol.message.Prepare;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.StableProof;
import io.pbft.protocol.message.Status;
import io.pbft.protocol.message.ViewChange;
import io.pbft.replica.core.CoreEvent;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Effects;
import io.pbft.replica.core.IgnoreReason;
import io.pbft.replica.core.ReplicaReport;
import io.pbft.replica.core.checkpoint.Checkpoints;
import io.pbft.replica.core.checkpoint.IdleCheckpointTrigger;
import io.pbft.replica.core.monitor.Complaints;
import io.pbft.replica.core.ordering.RequestForwarder;
import io.pbft.replica.core.state.AnswerQuota;
import io.pbft.replica.core.state.BatchQuestions;
import io.pbft.replica.core.state.Clocks;
import io.pbft.replica.core.state.LogSize;
import io.pbft.replica.core.state.Peers;
import io.pbft.replica.core.state.ReplicaState;
import io.pbft.replica.core.state.Slot;
import io.pbft.replica.core.viewchange.ViewChanger;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Helps lagging replicas catch up (TOCS'02, section 5.2, on status messages). Replicas periodically broadcast their
 * progress in a STATUS. A lagging replica queries its peers in round-robin order and receives decisions with their
 * certificates, or the proof of a stable checkpoint if the decisions were discarded. A replica in a lower view receives
 * the NEW-VIEW. If execution stalls, every replica resends its votes for unexecuted sequence numbers. Not thread-safe.
 */
final class CatchUp {
    /** The maximum number of decisions in one response. */
    static final int DECISIONS_PER_ANSWER = 64;

    /** The approximate size of a signed vote. */
    private static final long VOTE_BYTES = 114;

    /** The maximum number of slots whose votes are resent in one round. */
    static final int REPEATED_SLOTS_MAX = 16;

    /** The maximum number of queued requests that are forwarded to the primary again in one round. */
    static final int REPEATED_REQUESTS_MAX = 16;

    private static final class Peer {
        long newViewSentTick = Long.MIN_VALUE / 2;
        long proofSentTick = Long.MIN_VALUE / 2;
        long linkSentTick = Long.MIN_VALUE / 2;
        long answeredTick = Long.MIN_VALUE / 2;
        int answersThisTick;

        /** The last sequence number that was sent to the peer, and when. */
        long answeredSeq = -1;

        long answeredSeqTick = Long.MIN_VALUE / 2;

        /** The batches that the peer fetched by digest, each with the tick at which it may fetch the batch again. */
        final TreeMap<Digest, Long> batchesSent = new TreeMap<>();

        /** The highest stable checkpoint that the peer has proven. It determines the rejoin bound. */
        long provenStable = -1;
    }

    /** The maximum number of catch-up requests from one peer that are served per tick. */
    private static final int ANSWERS_PER_TICK = 4;

    private final ReplicaState state;
    private final Peers peerStatuses;
    private final Clocks clocks;
    private final VoteRetransmitter retransmitter;
    private final Checkpoints checkpoints;
    private final ViewChanger viewChanger;
    private final RequestForwarder forwarder;
    private final Complaints complaints;
    private final IdleCheckpointTrigger idleCheckpoints;
    private final Peer[] peers;
    private final AnswerQuota quota;
    private final int intervalTicks;

    /** When each learner's STATUS was last handled. */
    private final TreeMap<Integer, Long> learnersShown = new TreeMap<>();

    private long executedAtLastInterval;
    private int nextHelper;

    /** Separate from {@link #nextHelper}, because a shared counter could skip the same replica forever. */
    private int fetchRounds;

    private int decisionsSinceQuestion;

    /** The next catch-up request is sent as soon as this sequence number is executed. */
    private long askAgainAfter = Long.MAX_VALUE;

    CatchUp(
            ReplicaState state,
            Peers peerStatuses,
            Clocks clocks,
            Checkpoints checkpoints,
            ViewChanger viewChanger,
            RequestForwarder forwarder,
            Complaints complaints,
            IdleCheckpointTrigger idleCheckpoints) {
        this.state = state;
        this.peerStatuses = peerStatuses;
        this.clocks = clocks;
        this.retransmitter = new VoteRetransmitter(state);
        this.checkpoints = checkpoints;
        this.viewChanger = viewChanger;
        this.forwarder = forwarder;
        this.complaints = complaints;
        this.idleCheckpoints = idleCheckpoints;
        this.intervalTicks = state.ticks(state.parameters.statusIntervalMillis());
        this.quota = new AnswerQuota(state);
        this.peers = new Peer[state.members.end()];
        for (int i = 0; i < peers.length; i++) {
            peers[i] = new Peer();
        }
    }

    void tick(Effects out) {
        idleCheckpoints.tick();
        // Stagger the replicas' STATUS messages across ticks.
        if ((state.tick() + state.self) % intervalTicks != 0) {
            return;
        }
        if (complaints.hasOwn()) {
            // Send the complaint first. An older replica reads it as an ordinary STATUS and uses the awaited checkpoint
            // of the last STATUS that it received.
            out.add(new Effect.Broadcast(own(true).asComplaint()));
            complaints.add(state.self, state.view());
        }
        out.add(new Effect.Broadcast(own(true)));
        boolean stuck = state.lastExecuted() == executedAtLastInterval;
        executedAtLastInterval = state.lastExecuted();
        if (stuck) {
            retransmitter.retransmit(REPEATED_SLOTS_MAX, out);
            checkpoints.repeatOwn(out);
            fetchCommitted(out);
            ask(out);
        }
        checkpoints.interval(stuck, peerStatuses.areAhead(), out);
        idleCheckpoints.awaits(state.self, awaited());
        viewChanger.repeatOpen(out);
        long overdueTicks = 2L * intervalTicks;
        forwarder.forwardAgain(
                state.queue.overdue(state.tick(), overdueTicks, REPEATED_REQUESTS_MAX), overdueTicks, out);
    }

    private Status own(boolean answer) {
        // A rejoining replica needs a checkpoint proof from its peers, so it claims to have no stable checkpoint.
        boolean rejoining = state.isRejoining();
        boolean asksForProofs = rejoining && state.rejoinBound() < 0;
        return new Status(
                state.view(),
                state.status() == ReplicaReport.Status.VIEW_CHANGE,
                state.lastExecuted(),
                asksForProofs ? 0 : state.lowWaterMark(),
                answer,
                clocks.awaitedField(
                        rejoining ? Math.max(0, state.rejoinBound()) : Math.max(state.abstainsUpTo(), awaited())));
    }

    /**
     * Returns the sequence number that this replica wants an idle primary to reach with null requests, or 0 for none.
     */
    private long awaited() {
        long toCopy = state.registry.plans().awaitedCheckpoint(state.lastExecuted(), state.lowWaterMark());
        return Math.max(toCopy, Math.max(checkpoints.awaited(), state.registry.awaited(state.lastExecuted())));
    }

    /** Requests decisions from the next peer that is ahead of this replica. */
    private void ask(Effects out) {
        for (int i = 0; i < peers.length; i++) {
            int candidate = (nextHelper + i) % peers.length;
            Status status = peerStatuses.lastStatus(candidate);
            boolean ahead = status != null
                    && (status.lastExecuted() > state.lastExecuted() || status.stable() > state.lowWaterMark());
            if (candidate != state.self && ahead) {
                nextHelper = candidate + 1;
                decisionsSinceQuestion = 0;
                out.add(new Effect.Send(ReplicaState.to(candidate), own(false)));
                return;
            }
        }
    }

    void onConnection(int replica, boolean up, Effects out) {
        if (replica == state.self) {
            return;
        }
        if (up) {
            state.connections.markOpen(replica);
            if (state.config.era().number() == 0) {
                state.arrivals.onArrival(replica, state.tick());
            }
            out.add(new Effect.Send(ReplicaState.to(replica), own(true)));
        } else if (state.connections.markClosed(replica)) {
            state.holders.forget(replica);
        }
    }

    /**
     * Handles a message from a different era. A sender in an earlier era receives only the transition proof that it
     * lacks. A sender in a later era receives this replica's STATUS, to which it responds with the proof.
     */
    void onOtherEra(int from, long era, Effects out) {
        state.ignore(IgnoreReason.DIFFERENT_ERA);
        Peer peer = peers[from];
        if (state.tick() - peer.linkSentTick < intervalTicks) {
            return;
        }
        peer.linkSentTick = state.tick();
        if (era > state.config.era().number()) {
            out.add(new Effect.Send(ReplicaState.to(from), own(true)));
            return;
        }
        showLink(from, era, out);
    }

    void onStatus(int from, Status status, Effects out) {
        if (status.isComplaint()) {
            complaints.add(from, status.view());
            return;
        }
        Peer peer = peers[from];
        peerStatuses.onStatus(from, status);
        idleCheckpoints.awaits(from, clocks.awaited(from, status.awaited(), out));
        if (status.stable() <= state.config.era().base().seq()) {
            // The checkpoint that the era starts from needs no proof.
            peer.provenStable =
                    Math.max(peer.provenStable, state.config.era().base().seq());
        }
        boolean missesView = status.view() < state.view() || (status.view() == state.view() && status.changingView());
        if (state.isNormal()
                && state.newView() != null
                && missesView
                && state.tick() - peer.newViewSentTick >= intervalTicks
                && quota.isLeft(from)) {
            peer.newViewSentTick = state.tick();
            quota.draw(from, bytes(state.newView().statement()));
            out.add(new Effect.Send(ReplicaState.to(from), state.newView()));
        }
        if (status.stable() < state.lowWaterMark() && state.tick() - peer.proofSentTick >= intervalTicks) {
            peer.proofSentTick = state.tick();
            out.add(new Effect.Send(ReplicaState.to(from), new StableProof(state.stableCheckpoint())));
        }
        if (!status.answer()) {
            answer(from, status, out);
        }
    }

    /**
     * Sends decisions to a lagging replica. A small request can cause megabytes of response, so responses are limited
     * per tick, and the same decisions are not sent twice within half a status interval. If they are lost, the replica
     * asks a different peer one interval later.
     */
    private void answer(int from, Status status, Effects out) {
        Peer peer = peers[from];
        if (peer.answeredTick != state.tick()) {
            peer.answeredTick = state.tick();
            peer.answersThisTick = 0;
        }
        if (peer.answersThisTick++ >= ANSWERS_PER_TICK) {
            state.ignore(IgnoreReason.STATUS_RATE_LIMITED);
            return;
        }
        long seq = status.lastExecuted() + 1;
        if (seq <= peer.answeredSeq && state.tick() - peer.answeredSeqTick < intervalTicks / 2) {
            state.ignore(IgnoreReason.STATUS_REPEATED);
            return;
        }
        for (int i = 0; i < DECISIONS_PER_ANSWER && quota.isLeft(from); i++, seq++) {
            Decision decision = decision(seq);
            if (decision != null) {
                quota.draw(from, LogSize.bytes(decision.batch()) + VOTE_BYTES * state.quorum.quorum());
                out.add(new Effect.Send(ReplicaState.to(from), decision));
            } else if (!sendOwnVotes(from, seq, out)) {
                return;
            }
            peer.answeredSeq = seq;
            peer.answeredSeqTick = state.tick();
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
        Signed<Commit> commit = slot == null ? null : slot.commits.of(state.self, slot.commitView());
        // Never resend a PREPARE from a view that this replica has left, even if it is in the journal.
        Signed<Prepare> prepare = slot == null || !state.isNormal() ? null : slot.prepares.of(state.self, state.view());
        if (commit == null) {
            return false;
        }
        if (prepare != null) {
            out.add(new Effect.Send(ReplicaState.to(to), prepare));
        }
        out.add(new Effect.Send(ReplicaState.to(to), commit));
        return true;
    }

    private @Nullable Decision decision(long seq) {
        Decision executed = state.log.archive().decision(seq);
        if (executed != null) {
            return executed;
        }
        Slot slot = state.log.find(seq);
        Batch batch = slot == null ? null : slot.executable();
        CommitCertificate committed = slot == null ? null : slot.committed();
        return batch != null && committed != null ? new Decision(committed, batch) : null;
    }

    void onDecision(int from, Decision decision, Effects out) {
        CommitCertificate certificate = decision.certificate();
        if (certificate.seq() <= state.lastExecuted() || !state.inWindow(certificate.seq())) {
            state.ignore(IgnoreReason.DECISION_NOT_NEEDED);
            return;
        }
        Slot slot = state.log.slot(certificate.seq());
        if (slot.committed() == null) {
            slot.markCommitted(certificate);
            state.note(out, CoreEvent.DECISION_LEARNED, certificate.seq(), "from replica " + from);
        }
        slot.offer(certificate.digest(), decision.batch());
        if (++decisionsSinceQuestion == DECISIONS_PER_ANSWER) {
            decisionsSinceQuestion = 0;
            nextHelper = from;
            // afterStep requests more decisions once these are executed.
            askAgainAfter = certificate.seq();
        }
    }

    /** Requests more decisions after a full response is executed, without waiting for the next status interval. */
    void afterStep(Effects out) {
        if (state.lastExecuted() >= askAgainAfter) {
            askAgainAfter = Long.MAX_VALUE;
            ask(out);
        }
    }

    /**
     * Handles a learner's STATUS, at most once per status interval. The learner receives only the proof of a checkpoint
     * to copy or an era transition proof.
     */
    void onLearner(int from, Status status, Effects out) {
        Long last = learnersShown.get(from);
        if (last != null && state.tick() - last < intervalTicks) {
            return;
        }
        learnersShown.put(from, state.tick());
        long era = Era.of(status.view());
        if (era != state.config.era().number()) {
            showLink(from, era, out);
        } else if (status.stable() < state.lowWaterMark()
                && state.lowWaterMark() > state.config.era().base().seq()) {
            out.add(new Effect.Send(ReplicaState.to(from), new StableProof(state.stableCheckpoint())));
        }
    }

    private void showLink(int to, long era, Effects out) {
        for (Link link : state.config.links()) {
            if (link.plan().plan().era() == era + 1) {
                out.add(new Effect.Send(ReplicaState.to(to), link));
            }
        }
    }

    void onStableProof(int from, CheckpointCertificate certificate, Effects out) {
        peers[from].provenStable = Math.max(peers[from].provenStable, certificate.seq());
        checkpoints.onCertificate(certificate, out);
    }

    /** Fetches committed batches that are missing locally from the replicas that signed their commit certificates. */
    private void fetchCommitted(Effects out) {
        BatchQuestions questions = new BatchQuestions(state, fetchRounds);
        for (Slot slot : state.log.unexecuted()) {
            CommitCertificate committed = slot.committed();
            if (committed == null || slot.isExecutable()) {
                continue;
            }
            Batch elsewhere = batch(committed.digest());
            if (elsewhere != null) {
                slot.offer(committed.digest(), elsewhere);
                continue;
            }
            List<Integer> holders = new ArrayList<>();
            for (Signed<Commit> vote : committed.commits()) {
                if (vote.statement().replica() != state.self) {
                    holders.add(vote.statement().replica());
                }
            }
            questions.ask(committed.digest(), holders);
        }
        fetchRounds++;
        questions.send(REPEATED_SLOTS_MAX, 0, out);
    }

    void onBatchFetch(int from, BatchFetch fetch, Effects out) {
        Peer peer = peers[from];
        if (peer.answeredTick != state.tick()) {
            peer.answeredTick = state.tick();
            peer.answersThisTick = 0;
        }
        if (peer.answersThisTick++ >= ANSWERS_PER_TICK) {
            state.ignore(IgnoreReason.BATCH_FETCH_RATE_LIMITED);
            return;
        }
        // A replica that did not receive a batch tries another peer first, and returns here after one interval at the
        // earliest. A large batch may be in transit for longer (rule: slow links).
        peer.batchesSent.values().removeIf(againTick -> state.tick() >= againTick);
        for (Digest digest : fetch.digests()) {
            if (peer.batchesSent.containsKey(digest)) {
                state.ignore(IgnoreReason.BATCH_FETCH_REPEATED);
                continue;
            }
            Batch batch = quota.isLeft(from) ? batch(digest) : null;
            if (batch != null) {
                int largeTicks =
                        state.isLarge(LogSize.bytes(batch)) ? state.ticks(state.parameters.requestTimeoutMillis()) : 0;
                peer.batchesSent.put(digest, state.tick() + Math.max(intervalTicks / 2, largeTicks));
                quota.draw(from, LogSize.bytes(batch));
                out.add(new Effect.Send(ReplicaState.to(from), new BatchBody(batch)));
            }
        }
    }

    /** Estimates the encoded size of a NEW-VIEW. */
    private long bytes(NewView newView) {
        long votes = newView.proposals().size();
        for (Signed<ViewChange> viewChange : newView.viewChanges()) {
            votes += 2L * state.quorum.quorum();
            votes += (long) viewChange.statement().prepared().size() * state.quorum.quorum();
        }
        return votes * VOTE_BYTES;
    }

    private @Nullable Batch batch(Digest digest) {
        Batch batch = state.log.batch(digest);
        return batch != null ? batch : viewChanger.fetched(digest);
    }

    void onBatchBody(Batch batch, Effects out) {
        Digest digest = Codec.digest(batch);
        boolean wanted = viewChanger.offer(digest, batch, out);
        for (Slot slot : state.log.unexecuted()) {
            CommitCertificate committed = slot.committed();
            if (committed != null && committed.digest().equals(digest) && !slot.isExecutable()) {
                wanted |= slot.offer(digest, batch);
                state.note(out, CoreEvent.BATCH_FETCHED, slot.seq, digest.toString());
            }
        }
        if (!wanted) {
            state.ignore(IgnoreReason.BATCH_BODY_NOT_NEEDED);
        }
    }

    /**
     * Returns the stable checkpoint that a replica must reach before it votes again after losing its disk, or -1 until
     * a quorum of peers has proven their stable checkpoints. Any earlier vote is at most one window above a checkpoint
     * that a correct replica had executed. That checkpoint is in turn at most one window above that replica's stable
     * checkpoint.
     */
    long rejoinBound() {
        int proven = 0;
        long highest = 0;
        for (Peer peer : peers) {
            if (peer.provenStable >= 0) {
                proven++;
                highest = Math.max(highest, peer.provenStable);
            }
        }
        return proven >= state.quorum.quorum() ? highest + 2L * state.parameters.window() : -1;
    }
}
