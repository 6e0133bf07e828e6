package io.pbft.replica.core.outcome;

import io.pbft.protocol.message.Decision;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Effects;
import io.pbft.replica.core.state.LogSize;
import io.pbft.replica.core.state.ReplicaState;
import java.util.Map;
import java.util.TreeMap;

/**
 * Sends a committed batch with its commit certificate to the peers whose votes for its outcome are overdue
 * (rule: overdue confirmation). Not thread-safe.
 *
 * <p>A replica replies to clients only after a quorum has voted for the same outcome. A faulty primary can commit a
 * batch while it leaves f correct replicas out of the agreement, and then withhold its own vote for the outcome. The
 * remaining votes are short of a quorum, and the excluded replicas cannot vote because they lack the batch. Without
 * this class, every reply would wait until they noticed the gap and caught up by themselves.
 */
final class DecisionForwarder {
    /**
     * A confirmation is overdue after this fraction of a status interval, plus the network round trip to the peers if
     * they are at distant sites.
     */
    private static final int STATUS_INTERVAL_DIVISOR = 4;

    private final ReplicaState state;
    private final OutcomeVotes votes;

    /** The tick at which each unconfirmed outcome was first seen as this replica's latest, by sequence number. */
    private final TreeMap<Long, Long> executedTicks = new TreeMap<>();

    private long forwardedSeq;

    DecisionForwarder(ReplicaState state, OutcomeVotes votes) {
        this.state = state;
        this.votes = votes;
    }

    void tick(long certifiedSeq, Effects out) {
        forwardedSeq = Math.max(forwardedSeq, Math.max(certifiedSeq, state.lowWaterMark()));
        executedTicks.putIfAbsent(state.outcomes.head().seq(), state.currentTick());
        executedTicks.headMap(forwardedSeq, true).clear();
        long waitTicks = (long) state.toTicks(state.parameters.statusIntervalMillis() / STATUS_INTERVAL_DIVISOR)
                + state.connections.distanceTicks();
        Map.Entry<Long, Long> oldest = executedTicks.firstEntry();
        while (oldest != null
                && state.currentTick() - oldest.getValue() >= waitTicks
                && forwardedSeq < oldest.getKey()) {
            Decision decision = state.log.archive().decision(++forwardedSeq);
            for (int peer = 0; decision != null && peer < state.members.idLimit(); peer++) {
                if (peer != state.self && state.members.has(peer) && mayLack(peer, decision)) {
                    out.add(new Effect.Send(ReplicaState.replicaNode(peer), decision));
                }
            }
        }
    }

    /**
     * Returns whether to send the decision to a peer. A peer that has voted for this outcome or a later one does not
     * need it. A large batch is also not sent to a peer whose COMMIT is in the certificate. That peer already has the
     * batch, and receiving a second copy would only delay its vote further.
     */
    private boolean mayLack(int peer, Decision decision) {
        return votes.of(peer).ceilingKey(decision.certificate().seq()) == null
                && !(state.isLargeMessage(LogSize.batchBytes(decision.batch()))
                        && decision.certificate().commits().stream()
                                .anyMatch(vote -> vote.statement().replica() == peer));
    }
}
