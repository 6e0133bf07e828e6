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
import io.pbft.replica.core.ReplicaReport;
import io.pbft.replica.core.checkpoint.Checkpoints;
import io.pbft.replica.core.checkpoint.IdleCheckpointTrigger;
import io.pbft.replica.core.monitor.Complaints;
import io.pbft.replica.core.ordering.Agreement;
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
 * Brings up replicas that are behind (TOCS'02, section 5.2, on status messages). Replicas regularly tell each other
 * where they stand. One that is behind asks the others in turn, and gets decisions with their proofs, or the proof of a
 * stable checkpoint when the decisions are gone. One in a lower view is sent the NEW-VIEW. When nothing moves, all
 * replicas resend their open votes. NOT thread-safe.
 */
final class CatchUp {
    /** Decisions in answer to one question. */
    static final int DECISIONS_PER_ANSWER = 64;

    /** A vote with its signature, about. */
    private static final long VOTE_BYTES = 114;

    /** Open numbers whose votes are resent at a time. */
    static final int REPEATED_SLOTS_MAX = 16;

    /** Waiting requests that are passed on to the primary again at a time. */
    static final int REPEATED_REQUESTS_MAX = 16;

    private static final class Peer {
        long newViewSentTick = Long.MIN_VALUE / 2;
        long proofSentTick = Long.MIN_VALUE / 2;
        long linkSentTick = Long.MIN_VALUE / 2;
        long answeredTick = Long.MIN_VALUE / 2;
        int answersThisTick;

        /** The last number that it was answered with, and when. */
        long answeredSeq = -1;

        long answeredSeqTick = Long.MIN_VALUE / 2;

        /** Batches that it was sent by their digest, and the tick from which on it may have them again. */
        final TreeMap<Digest, Long> batchesSent = new TreeMap<>();

        /** The sequence number that its stable checkpoint was last proven to have, for one that rejoins. */
        long provenStable = -1;
    }

    /** Questions of one replica that are answered within one tick. */
    private static final int ANSWERS_PER_TICK = 4;

    private final ReplicaState state;
    private final Peers said;
    private final Clocks clocks;
    private final Agreement agreement;
    private final Checkpoints checkpoints;
    private final ViewChanger viewChanger;
    private final RequestForwarder passingOn;
    private final Complaints complaints;
    private final IdleCheckpointTrigger padding;
    private final Peer[] peers;
    private final AnswerQuota quota;
    private final int intervalTicks;

    /** When each replica that is to join was last shown something. */
    private final TreeMap<Integer, Long> learnersShown = new TreeMap<>();

    private long executedAtLastInterval;
    private int nextHelper;

    /** Not shared with {@link #nextHelper}: the two could skip the same replica for ever. */
    private int fetchRounds;

    private int decisionsSinceQuestion;

    /** Once executed as far, asks on. */
    private long askAgainAfter = Long.MAX_VALUE;

    CatchUp(
            ReplicaState state,
            Peers said,
            Clocks clocks,
            Agreement agreement,
            Checkpoints checkpoints,
            ViewChanger viewChanger,
            RequestForwarder passingOn,
            Complaints complaints,
            IdleCheckpointTrigger padding) {
        this.state = state;
        this.said = said;
        this.clocks = clocks;
        this.agreement = agreement;
        this.checkpoints = checkpoints;
        this.viewChanger = viewChanger;
        this.passingOn = passingOn;
        this.complaints = complaints;
        this.padding = padding;
        this.intervalTicks = state.ticks(state.parameters.statusIntervalMillis());
        this.quota = new AnswerQuota(state);
        this.peers = new Peer[state.members.end()];
        for (int i = 0; i < peers.length; i++) {
            peers[i] = new Peer();
        }
    }

    void tick(Effects out) {
        padding.tick();
        // Replicas send their STATUS in different ticks.
        if ((state.tick + state.self) % intervalTicks != 0) {
            return;
        }
        if (complaints.hasOwn()) {
            // First, since a replica that knows no complaints goes by what the last STATUS awaits.
            out.add(new Effect.Broadcast(own(true).asComplaint()));
            complaints.add(state.self, state.view());
        }
        out.add(new Effect.Broadcast(own(true)));
        boolean stuck = state.lastExecuted == executedAtLastInterval;
        executedAtLastInterval = state.lastExecuted;
        if (stuck) {
            agreement.repeatOpen(REPEATED_SLOTS_MAX, out);
            checkpoints.repeatOwn(out);
            fetchCommitted(out);
            ask(out);
        }
        checkpoints.interval(stuck, said.areAhead(), out);
        padding.awaits(state.self, awaited());
        viewChanger.repeatOpen(out);
        long overdueTicks = 2L * intervalTicks;
        passingOn.again(state.queue.overdue(state.tick, overdueTicks, REPEATED_REQUESTS_MAX), overdueTicks, out);
    }

    private Status own(boolean answer) {
        // A replica that rejoins needs everybody's proof of its checkpoint, so it claims to have none.
        boolean rejoining = state.status() == ReplicaReport.Status.REJOINING;
        boolean asksForProofs = rejoining && state.rejoinBound < 0;
        return new Status(
                state.view(),
                state.status() == ReplicaReport.Status.VIEW_CHANGE,
                state.lastExecuted,
                asksForProofs ? 0 : state.stable.seq(),
                answer,
                clocks.toSay(rejoining ? Math.max(0, state.rejoinBound) : Math.max(state.abstainsUpTo(), awaited())));
    }

    /** The number up to which null requests are of use where nobody asks for anything; 0: there is none. */
    private long awaited() {
        long toCopy = state.registry.plans().awaitedCheckpoint(state.lastExecuted, state.stable.seq());
        return Math.max(toCopy, Math.max(checkpoints.awaited(), state.registry.awaited(state.lastExecuted)));
    }

    /** Asks the next one of those that have executed more. */
    private void ask(Effects out) {
        for (int i = 0; i < peers.length; i++) {
            int candidate = (nextHelper + i) % peers.length;
            Status status = said.said(candidate);
            boolean ahead = status != null
                    && (status.lastExecuted() > state.lastExecuted || status.stable() > state.stable.seq());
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
            state.disconnected[replica] = false;
            state.absent[replica] = false;
            if (state.config.era().number() == 0) {
                state.arrivals.comes(replica, state.tick);
            }
            out.add(new Effect.Send(ReplicaState.to(replica), own(true)));
        } else if (!state.disconnected[replica]) {
            state.disconnected[replica] = true;
            state.disconnectedTick[replica] = state.tick;
            state.holders.forget(replica);
        }
    }

    /**
     * Something came that belongs to another era. Whoever is behind is sent the link that it lacks, and nothing else; whoever is
     * ahead is told where this replica stands, and sends it one.
     */
    void onOtherEra(int from, long era, Effects out) {
        state.ignore("of another era");
        Peer peer = peers[from];
        if (state.tick - peer.linkSentTick < intervalTicks) {
            return;
        }
        peer.linkSentTick = state.tick;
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
        said.says(from, status);
        padding.awaits(from, clocks.awaited(from, status.awaited(), out));
        if (status.stable() <= state.config.era().base().seq()) {
            // The beginning needs no proof.
            peer.provenStable =
                    Math.max(peer.provenStable, state.config.era().base().seq());
        }
        boolean missesView = status.view() < state.view() || (status.view() == state.view() && status.changingView());
        if (state.normal()
                && state.newView != null
                && missesView
                && state.tick - peer.newViewSentTick >= intervalTicks
                && quota.isLeft(from)) {
            peer.newViewSentTick = state.tick;
            quota.draw(from, bytes(state.newView.statement()));
            out.add(new Effect.Send(ReplicaState.to(from), state.newView));
        }
        if (status.stable() < state.stable.seq() && state.tick - peer.proofSentTick >= intervalTicks) {
            peer.proofSentTick = state.tick;
            out.add(new Effect.Send(ReplicaState.to(from), new StableProof(state.stable)));
        }
        if (!status.answer()) {
            answer(from, status, out);
        }
    }

    /**
     * Sends decisions to a replica that asked: a limited number of times a tick, and the same not twice within half an
     * interval, since a question of a few bytes may be answered with megabytes. A replica that needs them again asks
     * another one, an interval later.
     */
    private void answer(int from, Status status, Effects out) {
        Peer peer = peers[from];
        if (peer.answeredTick != state.tick) {
            peer.answeredTick = state.tick;
            peer.answersThisTick = 0;
        }
        if (peer.answersThisTick++ >= ANSWERS_PER_TICK) {
            state.ignore("STATUS asks too often");
            return;
        }
        long seq = status.lastExecuted() + 1;
        if (seq <= peer.answeredSeq && state.tick - peer.answeredSeqTick < intervalTicks / 2) {
            state.ignore("STATUS asks for the same again");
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
            peer.answeredSeqTick = state.tick;
        }
    }

    /**
     * Sends one's own PREPARE and COMMIT; false where there is no COMMIT. A replica that started again has executed what its
     * state says, but holds no certificates for it. A replica that asks one after the other puts them together anew: the
     * COMMITs to execute the batch, the PREPAREs to give the COMMIT that may be missing.
     */
    private boolean sendOwnVotes(int to, long seq, Effects out) {
        Slot slot = state.slots.get(seq);
        Signed<Commit> commit = slot == null ? null : slot.commits.of(state.self, slot.commitView);
        // Votes of a view that this replica has left are not sent, even if they are on its disk.
        Signed<Prepare> prepare = slot == null || !state.normal() ? null : slot.prepares.of(state.self, state.view());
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
        Decision executed = state.archive.decision(seq);
        if (executed != null) {
            return executed;
        }
        Slot slot = state.slots.get(seq);
        Batch batch = slot == null ? null : slot.executable();
        CommitCertificate committed = slot == null ? null : slot.committed();
        return batch != null && committed != null ? new Decision(committed, batch) : null;
    }

    void onDecision(int from, Decision decision, Effects out) {
        CommitCertificate certificate = decision.certificate();
        if (certificate.seq() <= state.lastExecuted || !state.inWindow(certificate.seq())) {
            state.ignore("DECISION outside of what is open");
            return;
        }
        Slot slot = state.slot(certificate.seq());
        if (slot.committed() == null) {
            slot.committed(certificate);
            state.note(out, CoreEvent.DECISION_LEARNED, certificate.seq(), "from replica " + from);
        }
        slot.offer(certificate.digest(), decision.batch());
        if (++decisionsSinceQuestion == DECISIONS_PER_ANSWER) {
            decisionsSinceQuestion = 0;
            nextHelper = from;
            // Asked again once these are executed: see afterStep.
            askAgainAfter = certificate.seq();
        }
    }

    /** Goes on asking without waiting for the next interval while answers keep coming. */
    void afterStep(Effects out) {
        if (state.lastExecuted >= askAgainAfter) {
            askAgainAfter = Long.MAX_VALUE;
            ask(out);
        }
    }

    /**
     * A replica that is to join tells where it stands. It is shown what it can copy, or how this era came about: nothing
     * else, and each once in a status interval.
     */
    void onLearner(int from, Status status, Effects out) {
        Long last = learnersShown.get(from);
        if (last != null && state.tick - last < intervalTicks) {
            return;
        }
        learnersShown.put(from, state.tick);
        long era = Era.of(status.view());
        if (era != state.config.era().number()) {
            showLink(from, era, out);
        } else if (status.stable() < state.stable.seq()
                && state.stable.seq() > state.config.era().base().seq()) {
            out.add(new Effect.Send(ReplicaState.to(from), new StableProof(state.stable)));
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

    /** Committed batches whose content is not here: asked of those whose COMMIT says that they had it. */
    private void fetchCommitted(Effects out) {
        BatchQuestions questions = new BatchQuestions(state, fetchRounds);
        for (Slot slot : state.slots.tailMap(state.lastExecuted, false).values()) {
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
        if (peer.answeredTick != state.tick) {
            peer.answeredTick = state.tick;
            peer.answersThisTick = 0;
        }
        if (peer.answersThisTick++ >= ANSWERS_PER_TICK) {
            state.ignore("BATCH-FETCH asks too often");
            return;
        }
        // A replica that did not get a batch asks another one for it first, and this one after an interval at the
        // earliest. A large one may be on its way for longer (rule: slow links).
        peer.batchesSent.values().removeIf(againTick -> state.tick >= againTick);
        for (Digest digest : fetch.digests()) {
            if (peer.batchesSent.containsKey(digest)) {
                state.ignore("BATCH-FETCH asks for the same again");
                continue;
            }
            Batch batch = quota.isLeft(from) ? batch(digest) : null;
            if (batch != null) {
                int largeTicks = state.isLarge(LogSize.bytes(batch))
                        ? state.ticks(state.parameters.requestTimeoutMillis())
                        : 0;
                peer.batchesSent.put(digest, state.tick + Math.max(intervalTicks / 2, largeTicks));
                quota.draw(from, LogSize.bytes(batch));
                out.add(new Effect.Send(ReplicaState.to(from), new BatchBody(batch)));
            }
        }
    }

    /** What a NEW-VIEW takes on the wire, about. */
    private long bytes(NewView newView) {
        long votes = newView.proposals().size();
        for (Signed<ViewChange> viewChange : newView.viewChanges()) {
            votes += 2L * state.quorum.quorum();
            votes += (long) viewChange.statement().prepared().size() * state.quorum.quorum();
        }
        return votes * VOTE_BYTES;
    }

    private @Nullable Batch batch(Digest digest) {
        Batch batch = state.batch(digest);
        return batch != null ? batch : viewChanger.fetched(digest);
    }

    void onBatchBody(Batch batch, Effects out) {
        Digest digest = Codec.digest(batch);
        boolean wanted = viewChanger.offer(digest, batch, out);
        for (Slot slot : state.slots.tailMap(state.lastExecuted, false).values()) {
            CommitCertificate committed = slot.committed();
            if (committed != null && committed.digest().equals(digest) && !slot.isExecutable()) {
                wanted |= slot.offer(digest, batch);
                state.note(out, CoreEvent.BATCH_FETCHED, slot.seq, digest.toString());
            }
        }
        if (!wanted) {
            state.ignore("BATCH-BODY that nobody waits for");
        }
    }

    /**
     * How far a stable checkpoint must lie for a replica that lost its disk to vote again, once a quorum of others has proven
     * where they stand; -1 before. What it may have voted for lies at most a window above a checkpoint that a correct replica
     * had executed, which lies at most a window above that replica's stable one.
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
