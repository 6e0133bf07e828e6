package io.pbft.replica.server.runtime;

import io.pbft.protocol.NodeId;
import io.pbft.protocol.Verified;
import io.pbft.protocol.message.Message;
import io.pbft.replica.TransferReport;
import io.pbft.replica.core.Input;
import io.pbft.replica.core.ReplicaReport;
import io.pbft.replica.driver.ReplicaDriver;
import io.pbft.replica.outcome.DivergentBatch;
import io.pbft.replica.server.net.Admission;
import io.pbft.replica.server.net.Inbox;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import java.util.function.LongSupplier;

/**
 * The event loop of the core's thread. Each pass processes a limited amount of queued work for at most one tick,
 * delivers a tick if one is due, and periodically publishes a report. A late pass delivers a single tick regardless of
 * the elapsed time, so that a paused process does not suspect its peers for its own pause (rule: a pause is one tick).
 *
 * <p>One thread calls {@link #runPass} and {@link #waitAndRunPass}. Any thread may read {@link #report}.
 */
final class CoreLoop {
    /** The message limit per pass, which bounds how long a flood can delay a tick. */
    static final int MESSAGES_PER_PASS_MAX = 256;

    static final long REPORT_INTERVAL_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

    /**
     * A client with this many pending requests is paused until half of them complete. Further requests would only cost
     * a verification and then wait too. A correct client has four requests in flight.
     */
    static final int PENDING_REQUESTS_MAX = 256;

    private final ReplicaDriver driver;
    private final Consumer<Message> messageCheck;
    private final Inbox inbox;
    private final Admission admission;
    private final Consumer<NodeId> onClientThrottled;
    private final LongSupplier nanoClock;
    private final LongSupplier wallClock;
    private final long tickNanos;

    private final List<Runnable> completions = new ArrayList<>();
    private final Set<NodeId> throttledClients = new HashSet<>();
    private long tickDueNanos;
    private long reportDueNanos;
    private long wallMillis;
    private volatile ReplicaReport report;
    private volatile Optional<TransferReport> transferReport = Optional.empty();
    private volatile Optional<DivergentBatch> divergentBatch = Optional.empty();
    private LongConsumer onReport = wallMillis -> {};

    /**
     * Creates the loop.
     *
     * @param messageCheck inspects each message before the driver; its exceptions propagate from {@link #runPass}
     * @param onClientThrottled notified each time a client is paused
     * @param nanoClock monotonic time in nanoseconds
     * @param wallClock milliseconds since 1970
     */
    CoreLoop(
            ReplicaDriver driver,
            Consumer<Message> messageCheck,
            Inbox inbox,
            Admission admission,
            Consumer<NodeId> onClientThrottled,
            int tickMillis,
            LongSupplier nanoClock,
            LongSupplier wallClock) {
        this.driver = driver;
        this.messageCheck = messageCheck;
        this.inbox = inbox;
        this.admission = admission;
        this.onClientThrottled = onClientThrottled;
        this.nanoClock = nanoClock;
        this.wallClock = wallClock;
        this.tickNanos = TimeUnit.MILLISECONDS.toNanos(tickMillis);
        this.tickDueNanos = nanoClock.getAsLong() + tickNanos;
        this.reportDueNanos = nanoClock.getAsLong() + REPORT_INTERVAL_NANOS;
        this.wallMillis = wallClock.getAsLong();
        this.report = driver.report();
    }

    /** Sets a task that runs with each report and receives the wall time. Call this before the first pass. */
    void setOnReport(LongConsumer task) {
        onReport = task;
    }

    /** Returns the time until the next tick is due. */
    long untilTickNanos() {
        return Inbox.maxWaitNanos(tickDueNanos, nanoClock.getAsLong());
    }

    /** Waits for work until the next tick at the latest, and runs one pass. */
    void waitAndRunPass() {
        runPass(untilTickNanos());
    }

    /**
     * Runs one pass without waiting, on the thread that also serves the network. No frame is written before the pass
     * ends, so an earlier PRE-PREPARE would not leave sooner. It would only split the requests over more batches.
     */
    void runPass() {
        if (report.primary() && inbox.size() > 1) {
            driver.handle(new Input.Burst(true));
            runPass(0);
            driver.handle(new Input.Burst(false));
        } else {
            runPass(0);
        }
    }

    private void runPass(long waitNanos) {
        driver.sharingSignatures(() -> handleInputs(waitNanos));
    }

    private void handleInputs(long waitNanos) {
        inbox.drainCompletions(completions, waitNanos);
        for (Runnable completion : completions) {
            completion.run();
        }
        completions.clear();
        long now = nanoClock.getAsLong();
        long enough = now + tickNanos;
        // If the driver has stopped, leave the remaining messages for the next era.
        for (int i = 0; i < MESSAGES_PER_PASS_MAX && !driver.isHalted(); i++) {
            Inbox.ReceivedFrame arrival = inbox.pollMessage();
            if (arrival == null) {
                break;
            }
            try {
                Verified<?> message = arrival.message();
                if (message != null) {
                    messageCheck.accept(message.message());
                    updateClock();
                    driver.handle(new Input.Received(message));
                    throttleClientIfOverloaded(arrival.from());
                }
            } finally {
                admission.release(arrival.from(), arrival.sizeBytes());
            }
            now = nanoClock.getAsLong();
            if (now - enough >= 0) {
                // Some messages take milliseconds to verify. Leave the rest for the next pass.
                break;
            }
        }
        if (!throttledClients.isEmpty()) {
            throttledClients.removeIf(this::tryUnthrottle);
        }
        if (now - tickDueNanos >= 0) {
            wallMillis = wallClock.getAsLong();
            driver.handle(new Input.Tick(wallMillis));
            admission.expirePenalties(now);
            // Late wake-ups must not add up and stretch the timeouts, but missed ticks are not made up for.
            tickDueNanos = (now - tickDueNanos < tickNanos ? tickDueNanos : now) + tickNanos;
        }
        // A halted core may be inconsistent, so keep its last report.
        if (now - reportDueNanos >= 0 && !driver.isHalted()) {
            report = driver.report();
            transferReport = driver.transferReport();
            divergentBatch = driver.divergentBatch();
            onReport.accept(wallMillis);
            reportDueNanos = now + REPORT_INTERVAL_NANOS;
        }
    }

    /** Without this, operations that a client sends a few milliseconds apart could get the same agreed time. */
    private void updateClock() {
        long current = wallClock.getAsLong();
        if (current != wallMillis) {
            wallMillis = current;
            driver.handle(new Input.WallTime(current));
        }
    }

    private void throttleClientIfOverloaded(NodeId from) {
        if (from.isClient()
                && driver.pendingRequestCount(from.index()) >= PENDING_REQUESTS_MAX
                && throttledClients.add(from)) {
            admission.throttle(from);
            onClientThrottled.accept(from);
        }
    }

    private boolean tryUnthrottle(NodeId client) {
        if (driver.pendingRequestCount(client.index()) >= PENDING_REQUESTS_MAX / 2) {
            return false;
        }
        admission.unthrottle(client);
        return true;
    }

    /** Returns the core's latest report, which may be a few hundred milliseconds old. */
    ReplicaReport report() {
        return report;
    }

    /** Returns the progress of the state transfer as of the latest report. */
    Optional<TransferReport> transferReport() {
        return transferReport;
    }

    Optional<DivergentBatch> divergentBatch() {
        return divergentBatch;
    }
}
