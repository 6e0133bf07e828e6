package io.pbft.replica.core.engine;

import io.pbft.protocol.message.Status;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Effects;
import io.pbft.replica.core.state.PeerProgress;
import io.pbft.replica.core.state.ReplicaState;
import io.pbft.replica.core.state.Slot;
import java.util.Arrays;
import java.util.function.Supplier;

/**
 * Decides when a lagging replica requests decisions, and from which peer. Not thread-safe.
 *
 * <p>Progress alone proves nothing, because a faulty peer can supply one decision, batch or vote per status interval
 * (rule: slow progress). The replica therefore queries its peers in round-robin order until it has caught up or f + 1 of
 * them are sending decisions. Each queried peer receives the next request as soon as a full response is executed. No
 * message from one peer can delay or redirect the requests to a different peer.
 */
final class DecisionRequester {
    /** The round trips by which a replica may trail a distant peer, in addition to one status interval. */
    private static final int LAG_ROUND_TRIPS = 2;

    private static final class Source {
        /** Whether the peer has sent a decision in this status interval. */
        boolean sending;

        /** A sequence number that the peer reported as executed, and when. It is replaced once this replica reaches it. */
        long claimedSeq;

        long claimedTick;

        /** The peer receives the next request as soon as this sequence number is executed. */
        long nextRequestAfterSeq = Long.MAX_VALUE;
    }

    private final ReplicaState state;
    private final PeerProgress peers;
    private final Supplier<Status> request;
    private final Source[] sources;

    private int nextPeerToQuery;
    private long lastRequestTick = Long.MIN_VALUE / 2;

    DecisionRequester(ReplicaState state, PeerProgress peers, Supplier<Status> request) {
        this.state = state;
        this.peers = peers;
        this.request = request;
        this.sources = new Source[state.members.idLimit()];
        Arrays.setAll(sources, peer -> new Source());
    }

    void onDecision(int from) {
        sources[from].sending = true;
    }

    /**
     * Runs after each status interval.
     *
     * @param stuck whether nothing was executed in the interval
     */
    void onStatusInterval(boolean stuck, Effects out) {
        if (mayRequestDecisions() && (stuck || needsAnotherSource())) {
            for (int i = 0; i < sources.length; i++) {
                int peer = (nextPeerToQuery + i) % sources.length;
                if (isAhead(peer) && (stuck || isUnusedAndLongAhead(sources[peer]))) {
                    nextPeerToQuery = peer + 1;
                    lastRequestTick = state.currentTick();
                    requestFrom(peer, out);
                    break;
                }
            }
        }
        for (int peer = 0; peer < sources.length; peer++) {
            Source source = sources[peer];
            source.sending = false;
            if (source.claimedSeq <= state.lastExecuted()) {
                source.claimedSeq = reportedSeq(peer);
                source.claimedTick = state.currentTick();
            }
        }
    }

    /** Requests more decisions after a full response is executed, without waiting for the next status interval. */
    void requestMoreIfDue(Effects out) {
        for (int peer = 0; peer < sources.length; peer++) {
            if (state.lastExecuted() >= sources[peer].nextRequestAfterSeq) {
                sources[peer].nextRequestAfterSeq = Long.MAX_VALUE;
                if (isAhead(peer)) {
                    requestFrom(peer, out);
                }
            }
        }
    }

    /**
     * A response can have megabytes. Across distant sites, repeated responses would fill the connections, and delay the votes
     * and the state behind them (rule: distant sites).
     */
    private boolean mayRequestDecisions() {
        long transitTicks = state.connections.transitTicks();
        return transitTicks == 0
                || (!state.isTransferringState() && state.currentTick() - lastRequestTick >= transitTicks);
    }

    /** Returns whether execution is waiting for the network, and all peers that are sending decisions may be faulty. */
    private boolean needsAnotherSource() {
        Slot next = state.log.find(state.lastExecuted() + 1);
        return (next == null || !next.isExecutable())
                && Arrays.stream(sources).filter(source -> source.sending).count() < state.quorum.weak();
    }

    /** Returns whether the peer is sending nothing, and has been ahead for longer than ordinary agreement explains. */
    private boolean isUnusedAndLongAhead(Source source) {
        long lagTicks = state.toTicks(state.parameters.statusIntervalMillis())
                + (long) LAG_ROUND_TRIPS * state.connections.distanceTicks();
        return !source.sending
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
        sources[peer].nextRequestAfterSeq = reportedSeq(peer) > responseEndSeq ? responseEndSeq : Long.MAX_VALUE;
        out.add(new Effect.Send(ReplicaState.replicaNode(peer), request.get()));
    }
}
