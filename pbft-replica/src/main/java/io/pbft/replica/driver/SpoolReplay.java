package io.pbft.replica.driver;

import io.pbft.checkpoint.store.StateStore;
import io.pbft.protocol.ConfigException;
import io.pbft.protocol.message.Decision;
import io.pbft.replica.core.Config;
import io.pbft.replica.host.MissingJarError;
import io.pbft.replica.transfer.DecisionSpool;
import java.util.Optional;
import java.util.Set;

/**
 * Executes spooled decisions on the store's durable checkpoint, a few in each tick. It casts no vote, sends no reply and
 * writes neither the journal nor the ledger. Not thread-safe.
 */
final class SpoolReplay {
    /** The replay must have gained on the cluster after each period of this length. */
    static final int PROGRESS_CHECK_MILLIS = 15_000;

    /** Bounds the memory of the writes that are not durable yet. */
    private static final int CHECKPOINTS_IN_FLIGHT_MAX = 2;

    private final StateStore store;
    private final DecisionSpool spool;
    private final ReplayDriver executor;
    private final int tickMillis;
    private final long initialLag;

    private long executedSeq;
    private long releasedSeq;
    private long lagAtLastCheck;
    private long ticks;
    private long startMillis;
    private long lastTickMillis;
    private int batchesPerTick = 1;

    SpoolReplay(Config config, ReplicaDriver.Dependencies dependencies, DecisionSpool spool) {
        this.store = dependencies.store();
        this.spool = spool;
        this.executor = new ReplayDriver(config, dependencies.sealer().clusterId(), store, dependencies.stateMachine());
        if (dependencies.enforcesDeclaration()) {
            executor.enforceDeclaration();
        }
        this.tickMillis = config.parameters().tickMillis();
        this.executedSeq = store.durableSeq();
        this.releasedSeq = executedSeq;
        this.initialLag = lag();
        this.lagAtLastCheck = initialLag;
    }

    /** Executes some decisions up to {@code limit}. Returns the reason if the replay cannot continue. */
    Optional<String> tick(long limit, long wallMillis) {
        if (ticks++ == 0) {
            startMillis = wallMillis;
        }
        // The thread must also handle messages, so the work is adjusted until it delays the ticks only a little.
        if (wallMillis - lastTickMillis > 3L * tickMillis) {
            batchesPerTick = Math.max(1, batchesPerTick / 2);
        }
        lastTickMillis = wallMillis;
        if (ticks % Math.max(1, PROGRESS_CHECK_MILLIS / tickMillis) == 0) {
            if (lag() >= lagAtLastCheck) {
                return Optional.of("the peers order new batches faster than this replica executes them");
            }
            lagAtLastCheck = lag();
        }
        if (executor.checkpointSeq() > releasedSeq) {
            releasedSeq = executor.checkpointSeq();
            store.markStable(releasedSeq, Set.of());
        }
        try {
            return executeUpTo(limit);
        } catch (MissingJarError | ConfigException e) {
            // A later state may no longer need that code.
            return Optional.of("it lacks the code for sequence number " + (executedSeq + 1) + ": " + e.getMessage());
        }
    }

    private Optional<String> executeUpTo(long limit) {
        for (int i = 0; i < batchesPerTick; i++) {
            if (executedSeq >= limit || executor.checkpointsInFlight() >= CHECKPOINTS_IN_FLIGHT_MAX) {
                return Optional.empty();
            }
            Optional<Decision> next = spool.poll();
            if (next.isEmpty()) {
                return Optional.of("the stored batch for sequence number " + (executedSeq + 1) + " is unreadable");
            }
            executor.execute(next.get().certificate().digest(), next.get().batch());
            executedSeq++;
        }
        batchesPerTick++;
        return Optional.empty();
    }

    private long lag() {
        return spool.endSeq() - executedSeq;
    }

    long executedSeq() {
        return executedSeq;
    }

    boolean isWritingCheckpoint() {
        return executor.checkpointsInFlight() > 0;
    }

    /** Estimates the remaining time from the gain on the cluster so far, or returns 0 if there is no gain yet. */
    long secondsLeft() {
        long gain = initialLag - lag();
        return gain <= 0 ? 0 : 1 + Math.max(0, lastTickMillis - startMillis) * lag() / gain / 1_000;
    }
}
