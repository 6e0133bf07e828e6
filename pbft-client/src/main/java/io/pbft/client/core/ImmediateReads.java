package io.pbft.client.core;

import io.pbft.crypto.Bytes;
import java.util.TreeMap;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Manages the immediate queries that accompany fast reads across distant sites. Under write load, a replica delays a fast
 * read for up to half a round trip, until its COMMITs are executed. It answers an immediate query without that delay.
 * Whichever of the two succeeds first completes the read. Not thread-safe.
 *
 * <p>Every completed write was executed by at least one correct replica, so a result that all replicas support reflects it.
 * That replica must not have returned to an earlier state, which has two possible causes:
 *
 * <ul>
 *   <li>A rollback. A replica does not reply until it has executed the batches again.
 *   <li>A restart. The client then sees a handshake, and uses no queries until a later fast read has completed. That read
 *       proves that a running correct replica has reached everything that was executed before the restart.
 * </ul>
 */
final class ImmediateReads {
    private final Supplier<ClientCoreConfig> config;
    private final ReplicaTracker replicas;
    private final ResultBufferBudget resultBuffers;
    private final TreeMap<Long, ReadInFlight> inFlight = new TreeMap<>();

    /** Whether a fast read that started after the last {@link #reset} has completed. */
    private boolean fastReadCompleted;

    private long lastNonceBeforeReset;
    private long highestResultSeq;
    private long usefulUntilTick = -1;

    /** The replica that sends large results. The nearest one is unsuitable, because it sees each query too early. */
    private int mostAdvancedReplica;

    ImmediateReads(Supplier<ClientCoreConfig> config, ReplicaTracker replicas, ResultBufferBudget resultBuffers) {
        this.config = config;
        this.replicas = replicas;
        this.resultBuffers = resultBuffers;
    }

    /** Discards all queries, because a replica may have restarted or the members have changed. */
    void reset(long lastNonce) {
        inFlight.values().forEach(ReadInFlight::releaseBuffers);
        inFlight.clear();
        fastReadCompleted = false;
        lastNonceBeforeReset = lastNonce;
    }

    /** A query doubles the work of a read, so it is sent only if the state has advanced in the last round trip. */
    boolean isUseful(long tick) {
        return tick <= usefulUntilTick
                && fastReadCompleted
                && replicas.members().ids().stream().allMatch(replicas::isConnected);
    }

    /** @param fullResultReplica the fast read's choice, which is -1 if results are small */
    ReadInFlight start(long nonce, long ticket, Bytes operation, boolean needsExactSeq, int fullResultReplica) {
        int replier = fullResultReplica < 0 ? -1 : mostAdvancedReplica;
        ReadInFlight query = new ReadInFlight(
                nonce,
                ticket,
                operation,
                ReadInFlight.Kind.IMMEDIATE,
                needsExactSeq,
                replier,
                0,
                replicas.members(),
                resultBuffers);
        inFlight.put(nonce, query);
        return query;
    }

    @Nullable
    ReadInFlight get(long nonce) {
        return inFlight.get(nonce);
    }

    void onCompleted(ReadInFlight read, AgreedRead result, long tick) {
        mostAdvancedReplica = read.mostAdvancedReplica();
        fastReadCompleted |= read.kind == ReadInFlight.Kind.FAST && read.nonce > lastNonceBeforeReset;
        if (result.seq() > highestResultSeq && replicas.distanceMillis() > 0) {
            highestResultSeq = result.seq();
            usefulUntilTick =
                    tick + 1 + replicas.distanceMillis() / config.get().tickMillis();
        }
    }

    void remove(long nonce) {
        ReadInFlight query = inFlight.remove(nonce);
        if (query != null) {
            query.releaseBuffers();
        }
    }
}
