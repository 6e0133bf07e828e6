package io.pbft.client.core;

import io.pbft.protocol.message.client.ReplyFetch;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;
import java.util.function.Supplier;

/**
 * Fetches the result bytes of operations whose outcome is already agreed. If a replica was designated to send the
 * result, the client waits briefly for it. It then asks the replicas one at a time. Not thread-safe.
 */
final class ResultFetches {
    private final Supplier<ClientCoreConfig> config;
    private final ReplicaTracker replicas;

    /** Keyed by operation number. */
    private final TreeMap<Long, PendingOperation> awaitingResult = new TreeMap<>();

    private long sentCount;

    ResultFetches(Supplier<ClientCoreConfig> config, ReplicaTracker replicas) {
        this.config = config;
        this.replicas = replicas;
    }

    /** Returns the number of fetches sent. */
    long sentCount() {
        return sentCount;
    }

    void add(PendingOperation operation, long tick) {
        awaitingResult.put(operation.number, operation);
        int named = operation.parentRequest.request.replier();
        boolean worthWaiting = named >= 0 && replicas.connected[named] && !operation.hasReplyFrom(named);
        operation.agreedAtTick = tick;
        operation.fetchAtTick = worthWaiting ? tick + config.get().fetchDelayTicks() : tick;
    }

    void remove(PendingOperation operation) {
        awaitingResult.remove(operation.number);
    }

    void tick(long tick, Effects out) {
        replicas.orderedResultDelays.tick();
        for (PendingOperation operation : awaitingResult.values()) {
            replicas.orderedResultDelays.recordWait(
                    operation.parentRequest.request.replier(), tick - operation.agreedAtTick);
            fetchWhenDue(operation, tick, out);
        }
    }

    /** Fetches immediately the results that the disconnected replica was designated to send. */
    void onReplicaDisconnected(int replica, long tick, Effects out) {
        for (PendingOperation operation : awaitingResult.values()) {
            if (operation.parentRequest.request.replier() == replica && operation.fetchCount == 0) {
                operation.fetchAtTick = tick;
                fetchWhenDue(operation, tick, out);
            }
        }
    }

    /**
     * Asks the next replica for the result. Signers of the agreed leaf come first, except for the designated replica.
     */
    void fetchWhenDue(PendingOperation operation, long tick, Effects out) {
        if (operation.fetchAtTick > tick) {
            return;
        }
        // A fetch costs a round trip, even if it ends within this tick.
        replicas.orderedResultDelays.recordWait(operation.parentRequest.request.replier(), 1);
        List<Integer> order = replicasInFetchOrder(operation);
        int round = order.isEmpty() ? 0 : operation.fetchCount / order.size();
        long delayTicks = (long) config.get().fetchDelayTicks() << Math.min(round, 20);
        operation.fetchAtTick = tick + Math.min(delayTicks, config.get().retransmitTicksMax());
        if (!order.isEmpty()) {
            int replica = order.get(operation.fetchCount % order.size());
            out.add(new Effect.SendUnsigned(
                    replica, new ReplyFetch(operation.parentRequest.request.epoch(), operation.number)));
            operation.fetchCount++;
            sentCount++;
        }
    }

    private List<Integer> replicasInFetchOrder(PendingOperation operation) {
        List<Integer> order = new ArrayList<>();
        int named = operation.parentRequest.request.replier();
        for (int i = 1; i <= replicas.idLimit(); i++) {
            int replica = Math.floorMod(named + i, replicas.idLimit());
            if (replicas.connected[replica] && operation.hasSignedAgreedLeaf(replica) && replica != named) {
                order.add(replica);
            }
        }
        for (int i = 0; i < replicas.idLimit(); i++) {
            if (replicas.connected[i] && !order.contains(i)) {
                order.add(i);
            }
        }
        return order;
    }
}
