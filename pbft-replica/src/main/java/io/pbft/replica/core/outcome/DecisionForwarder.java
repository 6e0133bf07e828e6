package io.pbft.replica.core.outcome;

import io.pbft.protocol.message.Decision;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Effects;
import io.pbft.replica.core.state.LogSize;
import io.pbft.replica.core.state.ReplicaState;
import java.util.Map;
import java.util.TreeMap;

/**
 * Sends the decisions of overdue outcomes to the peers that have not voted for them (rule: overdue confirmation). A faulty
 * primary could otherwise leave correct replicas out of the agreement and withhold its own vote, so that every reply waits
 * until those replicas catch up. Not thread-safe.
 */
final class DecisionForwarder {
    /** A confirmation is overdue after this fraction of a status interval, in addition to the distance between the sites. */
    private static final int STATUS_INTERVAL_DIVISOR = 4;

    private final ReplicaState state;
    private final OutcomeVotes votes;

    /** The tick at which each recent head of the chain was first seen. */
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

    /** A signer of the decision has its batch, and a second copy of a large one would delay its vote further. */
    private boolean mayLack(int peer, Decision decision) {
        return votes.of(peer).ceilingKey(decision.certificate().seq()) == null
                && !(state.isLargeMessage(LogSize.batchBytes(decision.batch()))
                        && decision.certificate().commits().stream()
                                .anyMatch(vote -> vote.statement().replica() == peer));
    }
}
