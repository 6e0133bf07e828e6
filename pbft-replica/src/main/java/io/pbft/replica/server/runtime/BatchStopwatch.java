package io.pbft.replica.server.runtime;

import io.pbft.protocol.Administrators;
import io.pbft.protocol.BuiltInService;
import io.pbft.replica.core.Input;
import io.pbft.replica.host.limits.ServiceCallTracker;
import io.pbft.replica.host.limits.ServiceCallTracker.Call;
import io.pbft.replica.host.limits.ServiceCallTracker.Kind;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.function.BiConsumer;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/** Measures the execution of a batch and each client's part of it. Steps would miss slow calls of the JDK. Not thread-safe. */
final class BatchStopwatch {
    private static final long LONG_TURN_NANOS = Duration.ofSeconds(1).toNanos();
    private static final int NO_CLIENT = Integer.MIN_VALUE;

    private final LongSupplier nanoClock;
    private final Map<Integer, Long> nanosByClient = new HashMap<>();
    private long batchStartNanos;
    private long turnStartNanos;
    private int runningClient = NO_CLIENT;
    private long callNumber;
    private @Nullable Runnable beforeSlowWork;

    /** The first call after a start or an activation may load the jars, which is not its client's fault. */
    private boolean mayLoadJars = true;

    BatchStopwatch(LongSupplier nanoClock) {
        this.nanoClock = nanoClock;
    }

    /** @param beforeSlowWork runs at most once, between two calls, and not for a short batch of key-value operations */
    void start(Runnable beforeSlowWork) {
        this.beforeSlowWork = beforeSlowWork;
        nanosByClient.clear();
        // The replay of a state transfer makes calls outside any measured batch.
        runningClient = NO_CLIENT;
        batchStartNanos = nanoClock.getAsLong();
    }

    void onCall(Call call) {
        boolean isOutermost = call.number() != callNumber;
        callNumber = call.number();
        if (isOutermost && beforeSlowWork != null && mayBeSlow(call)) {
            beforeSlowWork.run();
            beforeSlowWork = null;
        }
        startTurn(mayLoadJars ? NO_CLIENT : call.client());
        mayLoadJars = call.kind() == Kind.MIGRATION || (mayLoadJars && isAdministrative(call));
    }

    private static boolean isAdministrative(Call call) {
        return call.kind() != Kind.TIMER && call.client() >= Administrators.FIRST_ID;
    }

    private boolean mayBeSlow(Call call) {
        return call.kind() == Kind.TIMER
                || isAdministrative(call)
                || (!call.payload().startsWith(BuiltInService.ETCD.prefix())
                        && !call.payload().startsWith(BuiltInService.ZOOKEEPER.prefix())
                        && !ServiceCallTracker.servicesOf(call.payload()).isEmpty())
                || nanoClock.getAsLong() - batchStartNanos >= Input.LongExecution.MILLIS_MIN * 1_000_000;
    }

    private void startTurn(int client) {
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
        startTurn(NO_CLIENT);
        nanosByClient.forEach((client, nanos) -> {
            if (nanos >= LONG_TURN_NANOS) {
                onLongTurn.accept(client, Duration.ofNanos(nanos));
            }
        });
        return Duration.ofNanos(nanoClock.getAsLong() - batchStartNanos);
    }
}
