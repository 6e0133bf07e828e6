package io.pbft.replica.server.runtime;

import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.function.BiConsumer;
import java.util.function.LongSupplier;

/** Measures the execution of a batch and each client's part of it. Steps would miss slow calls of the JDK. Not thread-safe. */
final class BatchStopwatch {
    private static final long LONG_TURN_NANOS = Duration.ofSeconds(1).toNanos();
    private static final int NO_CLIENT = Integer.MIN_VALUE;

    private final LongSupplier nanoClock;
    private final Map<Integer, Long> nanosByClient = new HashMap<>();
    private long batchStartNanos;
    private long turnStartNanos;
    private int runningClient = NO_CLIENT;

    BatchStopwatch(LongSupplier nanoClock) {
        this.nanoClock = nanoClock;
    }

    void start() {
        nanosByClient.clear();
        batchStartNanos = nanoClock.getAsLong();
    }

    void onCall(int client) {
        if (client != runningClient) {
            long now = nanoClock.getAsLong();
            if (runningClient != NO_CLIENT) {
                nanosByClient.merge(runningClient, now - turnStartNanos, Long::sum);
            }
            runningClient = client;
            turnStartNanos = now;
        }
    }

    /** Reports each client that took at least a second, and returns the duration of the batch. */
    Duration stop(BiConsumer<Integer, Duration> onLongTurn) {
        onCall(NO_CLIENT);
        nanosByClient.forEach((client, nanos) -> {
            if (nanos >= LONG_TURN_NANOS) {
                onLongTurn.accept(client, Duration.ofNanos(nanos));
            }
        });
        return Duration.ofNanos(nanoClock.getAsLong() - batchStartNanos);
    }
}
