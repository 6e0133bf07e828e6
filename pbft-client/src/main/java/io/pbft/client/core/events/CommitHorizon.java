package io.pbft.client.core.events;

import io.pbft.client.core.ClientCoreConfig;
import io.pbft.client.core.Effect;
import io.pbft.client.core.Effects;
import io.pbft.client.core.ReplicaTracker;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.Place;
import io.pbft.protocol.Quorum;
import io.pbft.protocol.message.client.Events;
import io.pbft.protocol.message.client.FollowRequest;
import java.util.Arrays;
import java.util.Optional;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Determines the horizon: a sequence number that covers every operation that had completed before the client's query.
 * One query goes to all replicas and is shared by all subscriptions.
 *
 * <p>A replica replies once it has executed everything for which it had sent COMMIT when the query arrived. For quorum
 * size q, the horizon is the q-th lowest reported sequence number. The q replies up to that value form a quorum, so one
 * of them is from a correct replica that had sent COMMIT for every result that any client had seen. An inflated value
 * is outvoted once the remaining replicas have replied.
 *
 * <p>Some replicas may always reply after the next query has started. Therefore one earlier query stays open alongside
 * the latest one until a correct replica is known to have reached its horizon. This eventually happens, because all
 * correct replicas reply and they form a quorum.
 *
 * <p>Not thread-safe.
 */
final class CommitHorizon {
    private static final long NO_REPLY = -1;

    /** The number of concurrent queries. Each needs its own ID, because a replica answers only the latest per ID. */
    static final int QUERY_ID_COUNT = 2;

    /** One query to all replicas, with their replies. Not thread-safe. */
    static final class Query {
        final long number;
        private final long id;
        private final Quorum quorum;
        private long sentTick;

        /** Whether the query concerns all subscriptions, rather than only those that start or sync. */
        boolean isHeartbeat = true;

        /** Each replica's last executed sequence number, or {@link #NO_REPLY}. */
        private final long[] executedSeqByReplica;

        private Query(long number, long id, ReplicaTracker replicas, long sentTick) {
            this.number = number;
            this.id = id;
            this.quorum = replicas.quorum();
            this.sentTick = sentTick;
            this.executedSeqByReplica = new long[replicas.idLimit()];
            // Query 0 is a placeholder that counts as answered.
            Arrays.fill(executedSeqByReplica, number == 0 ? 0 : NO_REPLY);
        }

        boolean hasQuorum() {
            return Arrays.stream(executedSeqByReplica)
                            .filter(seq -> seq != NO_REPLY)
                            .count()
                    >= quorum.quorum();
        }

        /** Returns the horizon for this query. Requires {@link #hasQuorum}. */
        long horizonSeq() {
            return Arrays.stream(executedSeqByReplica)
                    .filter(seq -> seq != NO_REPLY)
                    .sorted()
                    .skip(quorum.quorum() - 1L)
                    .findFirst()
                    .orElseThrow();
        }

        /** Returns a sequence number that at least one correct replica has executed. */
        long attestedExecutedSeq() {
            return Arrays.stream(executedSeqByReplica)
                    .map(seq -> -seq)
                    .sorted()
                    .map(seq -> -seq)
                    .skip(quorum.weak() - 1L)
                    .findFirst()
                    .orElseThrow();
        }
    }

    private final Supplier<ClientCoreConfig> config;
    private final ReplicaTracker replicas;
    private final long firstQueryId;

    private Query latestQuery;

    /** An earlier query that is still open because some replicas have not replied. */
    private @Nullable Query olderOpenQuery;

    /** The highest sequence number that a correct replica is known to have executed, across all queries. */
    private long executedSeq;

    /** Whether a query is needed that starts later than the latest one. */
    private boolean newQueryNeeded;

    private long lastHeartbeatTick;

    /** @param firstQueryId the first of {@link #QUERY_ID_COUNT} consecutive IDs that are reserved for this instance */
    CommitHorizon(Supplier<ClientCoreConfig> config, ReplicaTracker replicas, long firstQueryId) {
        this.config = config;
        this.replicas = replicas;
        this.firstQueryId = firstQueryId;
        this.latestQuery = new Query(0, firstQueryId, replicas, 0);
    }

    /** Discards all replies, so that the latest query is repeated for the new membership. */
    void switchMembership() {
        olderOpenQuery = null;
        latestQuery = new Query(latestQuery.number, latestQuery.id, replicas, latestQuery.sentTick);
    }

    boolean ownsQueryId(long queryId) {
        return queryId >= firstQueryId && queryId < firstQueryId + QUERY_ID_COUNT;
    }

    /** Requests a new query as soon as possible, and returns its number. */
    long requestNewQuery(long tick, Effects out) {
        newQueryNeeded = true;
        long next = latestQuery.number + 1;
        startQueryIfNeeded(tick, out);
        return next;
    }

    /** Starts a new query periodically, and retransmits the unanswered ones. */
    void tick(long tick, Effects out) {
        if (tick - latestQuery.sentTick >= config.get().retransmitTicks()) {
            if (latestQuery.hasQuorum()) {
                newQueryNeeded = true;
            } else {
                broadcastQuery(latestQuery, tick, out);
            }
        }
        if (olderOpenQuery != null
                && tick - olderOpenQuery.sentTick >= 2L * config.get().retransmitTicks()) {
            broadcastQuery(olderOpenQuery, tick, out);
        }
        startQueryIfNeeded(tick, out);
    }

    private void broadcastQuery(Query query, long tick, Effects out) {
        query.sentTick = tick;
        for (int replica : replicas.connectedIds()) {
            send(query, replica, out);
        }
    }

    /**
     * Starts the next query if one is needed and the latest has a quorum of replies. Waits briefly for all reachable
     * replicas first, because the earliest replies may include an inflated value.
     */
    void startQueryIfNeeded(long tick, Effects out) {
        boolean allReplied = replicas.connectedIds().stream()
                .noneMatch(replica -> latestQuery.executedSeqByReplica[replica] == NO_REPLY);
        if (!newQueryNeeded
                || !latestQuery.hasQuorum()
                || (!allReplied && tick - latestQuery.sentTick < config.get().fetchDelayTicks())) {
            return;
        }
        newQueryNeeded = false;
        if (olderOpenQuery == null && !isReached(latestQuery)) {
            olderOpenQuery = latestQuery;
            // If a faulty replica inflates every horizon, only this query will yield one that can be reached.
            olderOpenQuery.isHeartbeat = true;
        }
        long id = olderOpenQuery == null || olderOpenQuery.id != firstQueryId ? firstQueryId : firstQueryId + 1;
        latestQuery = new Query(latestQuery.number + 1, id, replicas, tick);
        latestQuery.isHeartbeat = tick - lastHeartbeatTick >= config.get().retransmitTicks();
        lastHeartbeatTick = latestQuery.isHeartbeat ? tick : lastHeartbeatTick;
        out.add(new Effect.HorizonQueryStarted(latestQuery.number));
        broadcastQuery(latestQuery, tick, out);
    }

    private boolean isReached(Query query) {
        return query.hasQuorum() && query.horizonSeq() <= executedSeq;
    }

    void onReplicaConnected(int replica, Effects out) {
        if (olderOpenQuery != null) {
            send(olderOpenQuery, replica, out);
        }
        if (latestQuery.number > 0) {
            send(latestQuery, replica, out);
        }
    }

    private void send(Query query, int replica, Effects out) {
        if (query.executedSeqByReplica[replica] == NO_REPLY) {
            out.add(new Effect.SendUnsigned(
                    replica,
                    new FollowRequest(
                            query.id,
                            query.number,
                            Bytes.EMPTY,
                            Bytes.EMPTY,
                            Place.NOW,
                            0,
                            true,
                            false,
                            replicas.era())));
        }
    }

    /** Records a replica's first reply to an open query and returns that query. Returns empty for any other reply. */
    Optional<Query> onReply(int from, Events reply) {
        Query repliedQuery =
                olderOpenQuery != null && olderOpenQuery.number == reply.nonce() ? olderOpenQuery : latestQuery;
        if (repliedQuery.number != reply.nonce() || repliedQuery.executedSeqByReplica[from] != NO_REPLY) {
            return Optional.empty();
        }
        repliedQuery.executedSeqByReplica[from] = reply.upTo().seq();
        if (repliedQuery.hasQuorum()) {
            executedSeq = Math.max(executedSeq, repliedQuery.attestedExecutedSeq());
        }
        if (olderOpenQuery != null && isReached(olderOpenQuery)) {
            olderOpenQuery = null;
        }
        return Optional.of(repliedQuery);
    }
}
