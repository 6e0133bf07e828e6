package io.pbft.replica.core.engine;

import io.pbft.protocol.message.Status;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Effects;
import io.pbft.replica.core.state.PeerProgress;
import io.pbft.replica.core.state.ReplicaState;
import io.pbft.replica.core.state.Slot;
import java.util.Arrays;
import java.util.function.Predicate;
import java.util.function.Supplier;

/**
 * Decides when a lagging replica requests decisions, and from which peer. Not thread-safe.
 *
 * <p>The replica cannot stop requesting decisions just because it makes progress. A faulty peer could supply one
 * decision, batch or vote per status interval, and so keep it behind forever (rule: slow progress). The replica
 * therefore queries its peers in round-robin order until it has caught up, or until f + 1 of them are sending
 * decisions, of which one is correct. Each queried peer receives the next request as soon as its full response has
 * arrived and is executed, so a faulty peer can waste only its own turn.
 *
 * <p>If the replica's own link is slow, correct peers look just like that faulty one. Asking all of them would fill the
 * link with copies of the same decisions. While the replica makes progress, it therefore uses at most f + 1 peers at a
 * time. It uses none while the primary's PRE-PREPAREs keep arriving and executing, because they carry the same batches.
 */
final class DecisionRequester {
    /** The round trips by which a replica may trail a distant peer, in addition to one status interval. */
    private static final int LAG_ROUND_TRIPS = 2;

    /**
     * The assumed minimum speed of a link (80 KB/s). If PRE-PREPAREs arrive more slowly, the primary may be holding
     * this replica back on purpose, so the replica requests decisions from its peers.
     */
    private static final int LINK_BYTES_PER_MILLI_MIN = 80;

    private static final long NEVER = Long.MIN_VALUE / 2;

    private static final class Source {
        long requestTick = NEVER;

        /** When the peer last sent a decision that left no gap after the last executed batch. */
        long suppliedTick = NEVER;

        /** The last decision that the peer has sent since the last request. */
        long receivedSeq;

        /** A sequence number that the peer reported as executed, and when. It is replaced once this replica reaches it. */
        long claimedSeq;

        long claimedTick;

        /** The peer receives the next request once it has sent this sequence number, and the batch is executed. */
        long nextRequestAfterSeq = Long.MAX_VALUE;
    }

    private final ReplicaState state;
    private final PeerProgress peers;
    private final Supplier<Status> request;
    private final Source[] sources;

    /**
     * How long a silent peer still counts as sending, which is f + 1 status intervals. If this replica's link carries
     * one batch per interval and f + 1 peers share it, that much time passes between two decisions from the same peer.
     */
    private final long patienceTicks;

    private int nextPeerToQuery;
    private long lastRequestTick = NEVER;

    /** When the primary last sent a PRE-PREPARE that execution was waiting for. */
    private long prePrepareTick = NEVER;

    /** The last executed sequence number at the end of the previous status interval, and when it last changed. */
    private long executedSeq;

    private long executedTick = NEVER;

    DecisionRequester(ReplicaState state, PeerProgress peers, Supplier<Status> request) {
        this.state = state;
        this.peers = peers;
        this.request = request;
        this.sources = new Source[state.members.idLimit()];
        Arrays.setAll(sources, peer -> new Source());
        this.patienceTicks = (long) state.quorum.weak() * state.toTicks(state.parameters.statusIntervalMillis());
    }

    void onDecision(int from, long seq) {
        sources[from].receivedSeq = seq;
        if (seq <= state.lastExecuted() + 1) {
            sources[from].suppliedTick = state.currentTick();
        }
    }

    void onPrePrepare(int from, long seq) {
        if (from == state.primary()
                && from != state.self
                && seq <= state.lastExecuted() + state.parameters.pipelineDepth()) {
            prePrepareTick = state.currentTick();
        }
    }

    /**
     * Runs after each status interval.
     *
     * @param stuck whether nothing was executed in the interval
     * @return whether execution is waiting for the network, and faulty peers may be setting its pace
     */
    boolean onStatusInterval(boolean stuck, Effects out) {
        Slot next = state.log.find(state.lastExecuted() + 1);
        boolean starved = (next == null || !next.isExecutable())
                && !isWeakQuorum(source -> isRecent(source.suppliedTick))
                && !isFollowingPrimary();
        executedSeq = state.lastExecuted();
        if (!stuck) {
            executedTick = state.currentTick();
        }
        boolean needsSource = !isRecent(executedTick) || ((stuck || starved) && !isWeakQuorum(this::isInUse));
        if (needsSource && mayRequestDecisions()) {
            queryNextPeer(stuck, out);
        }
        for (int peer = 0; peer < sources.length; peer++) {
            Source source = sources[peer];
            if (source.claimedSeq <= state.lastExecuted()) {
                source.claimedSeq = reportedSeq(peer);
                source.claimedTick = state.currentTick();
            }
        }
        return starved;
    }

    private void queryNextPeer(boolean stuck, Effects out) {
        for (int i = 0; i < sources.length; i++) {
            int peer = (nextPeerToQuery + i) % sources.length;
            if (isAhead(peer) && (stuck || isUnusedAndLongAhead(sources[peer]))) {
                if (stuck) {
                    // The earlier requests have not helped. Continuing them would fetch every decision from every peer.
                    Arrays.stream(sources).forEach(source -> source.nextRequestAfterSeq = Long.MAX_VALUE);
                }
                nextPeerToQuery = peer + 1;
                lastRequestTick = state.currentTick();
                requestFrom(peer, out);
                return;
            }
        }
    }

    /** Requests more decisions after a full response is executed, without waiting for the next status interval. */
    void requestMoreIfDue(Effects out) {
        for (int peer = 0; peer < sources.length; peer++) {
            if (Math.min(state.lastExecuted(), sources[peer].receivedSeq) >= sources[peer].nextRequestAfterSeq) {
                sources[peer].nextRequestAfterSeq = Long.MAX_VALUE;
                if (isAhead(peer)) {
                    requestFrom(peer, out);
                }
            }
        }
    }

    /**
     * Returns whether a new request may be sent now. A response can have megabytes, so between distant sites it may
     * still be in transit after a status interval. Further responses would fill the connections, and delay the votes
     * and the fetched state behind them. A distant replica therefore waits for the transit time between requests, and
     * sends none during a state transfer (rule: distant sites).
     */
    private boolean mayRequestDecisions() {
        long transitTicks = state.connections.transitTicks();
        return transitTicks == 0
                || (!state.isTransferringState() && state.currentTick() - lastRequestTick >= transitTicks);
    }

    /** Returns whether the primary's PRE-PREPAREs drove execution in the last interval, at a pace that a link can explain. */
    private boolean isFollowingPrimary() {
        return isRecent(prePrepareTick)
                && state.log.archive().bytesBetween(executedSeq, state.lastExecuted())
                        >= (long) LINK_BYTES_PER_MILLI_MIN * state.parameters.statusIntervalMillis();
    }

    private boolean isWeakQuorum(Predicate<Source> condition) {
        return Arrays.stream(sources).filter(condition).count() >= state.quorum.weak();
    }

    /** Returns whether a response from the peer may still be arriving. */
    private boolean isInUse(Source source) {
        return isRecent(Math.max(source.requestTick, source.suppliedTick));
    }

    private boolean isRecent(long tick) {
        return state.currentTick() - tick < patienceTicks;
    }

    /** Returns whether the peer is sending nothing, and has been ahead for longer than ordinary agreement explains. */
    private boolean isUnusedAndLongAhead(Source source) {
        long lagTicks = state.toTicks(state.parameters.statusIntervalMillis())
                + (long) LAG_ROUND_TRIPS * state.connections.distanceTicks();
        return !isInUse(source)
                && source.claimedSeq > state.lastExecuted()
                && state.currentTick() - source.claimedTick >= lagTicks;
    }

    private boolean isAhead(int peer) {
        Status status = peers.lastStatus(peer);
        return peer != state.self
                && status != null
                && (status.lastExecuted() > state.lastExecuted() || status.stableSeq() > state.lowWaterMark());
    }

    private long reportedSeq(int peer) {
        Status status = peers.lastStatus(peer);
        return status == null ? 0 : status.lastExecuted();
    }

    private void requestFrom(int peer, Effects out) {
        long responseEndSeq = state.lastExecuted() + CatchUp.DECISIONS_PER_RESPONSE;
        sources[peer].requestTick = state.currentTick();
        sources[peer].receivedSeq = 0;
        sources[peer].nextRequestAfterSeq = reportedSeq(peer) > responseEndSeq ? responseEndSeq : Long.MAX_VALUE;
        out.add(new Effect.Send(ReplicaState.replicaNode(peer), request.get()));
    }
}
