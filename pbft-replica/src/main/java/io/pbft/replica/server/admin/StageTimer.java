package io.pbft.replica.server.admin;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.micrometer.core.instrument.FunctionTimer;
import io.micrometer.core.instrument.MeterRegistry;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.ProposedBatch;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.client.Request;
import io.pbft.protocol.message.client.SpreadRequest;
import io.pbft.replica.driver.Stage;
import java.util.EnumMap;
import java.util.EnumSet;
import java.util.Locale;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Measures the time that operations spend in each {@link Stage} on this replica. Samples are weighted by operation
 * instead of by batch, so the stage means add up to the mean operation latency and null requests have no effect.
 *
 * <p>All stages of a batch are recorded when its replies are sent. A batch is not recorded if this replica did not vote
 * on it, if it was in flight before a restart, or if it never gets a reply.
 *
 * <p>Requests and batches in flight are tracked in fixed-size arrays. If two map to the same slot, one of them is not
 * measured. Thread-safe.
 */
public final class StageTimer {
    /** The array sizes are powers of two. No window is larger than {@code BATCH_SLOTS}. */
    private static final int BATCH_SLOTS = 1_024;

    private static final int REQUEST_SLOTS = 4_096;

    /** A request that has not been proposed within this time was executed earlier or never will be. */
    private static final long ARRIVAL_EXPIRY_NANOS = TimeUnit.SECONDS.toNanos(10);

    /** A batch in flight and its time in each stage. */
    private static final class BatchTiming {
        private final long seq;
        private final EnumMap<Stage, Long> nanos = new EnumMap<>(Stage.class);
        private Stage stage = Stage.PREPARE;
        private long stageStartNanos;

        BatchTiming(long seq, long now) {
            this.seq = seq;
            this.stageStartNanos = now;
        }

        void enter(Stage next, long now) {
            nanos.merge(stage, now - stageStartNanos, Long::sum);
            stage = next;
            stageStartNanos = now;
        }
    }

    /** The totals of one stage over all operations. */
    private static final class StageTotal {
        private long operations;

        /** A long would overflow after a few months under load. */
        private double nanos;
    }

    /** A received request. It is kept after it is proposed, so that retransmissions are not counted again. */
    private record RequestArrival(int client, long epoch, long firstNumber, long nanos, boolean proposed) {
        boolean matches(Request request) {
            return firstNumber == request.firstNumber() && epoch == request.epoch() && client == request.client();
        }

        RequestArrival asProposed() {
            return new RequestArrival(client, epoch, firstNumber, nanos, true);
        }
    }

    private final LongSupplier clock;

    @GuardedBy("this")
    private final @Nullable BatchTiming[] batchTimings = new BatchTiming[BATCH_SLOTS];

    @GuardedBy("this")
    private final @Nullable RequestArrival[] arrivals = new RequestArrival[REQUEST_SLOTS];

    @GuardedBy("this")
    private final EnumMap<Stage, StageTotal> totals = new EnumMap<>(Stage.class);

    /** Creates a timer that reads monotonic nanoseconds from {@code clock}. */
    StageTimer(LongSupplier clock) {
        this.clock = clock;
        for (Stage stage : Stage.values()) {
            totals.put(stage, new StageTotal());
        }
    }

    void register(MeterRegistry registry) {
        for (Stage stage : Stage.values()) {
            FunctionTimer.builder(
                            "pbft.stage",
                            this,
                            t -> t.operationCount(stage),
                            t -> t.totalNanos(stage),
                            TimeUnit.NANOSECONDS)
                    .description("Time that each operation spent in a processing stage on this replica")
                    .tag("stage", stage.name().toLowerCase(Locale.ROOT))
                    .register(registry);
        }
    }

    synchronized long operationCount(Stage stage) {
        return total(stage).operations;
    }

    synchronized double totalNanos(Stage stage) {
        return total(stage).nanos;
    }

    /** Records that the core received a message. */
    public void onReceived(Message message) {
        if (message instanceof Signed<?> signed && signed.statement() instanceof Request request) {
            startQueueStage(request, clock.getAsLong());
        } else if (message instanceof SpreadRequest spread) {
            onReceived(spread.request());
        }
    }

    private synchronized void startQueueStage(Request request, long now) {
        int slot = slotIndex(request);
        RequestArrival existing = arrivals[slot];
        // On a collision, keep the earlier request. Otherwise long waits would be underrepresented.
        if (existing == null
                || (existing.proposed() && !existing.matches(request))
                || now - existing.nanos() > ARRIVAL_EXPIRY_NANOS) {
            arrivals[slot] = new RequestArrival(request.client(), request.epoch(), request.firstNumber(), now, false);
        }
    }

    /** Maps concurrent requests of one session to different slots. */
    private static int slotIndex(Request request) {
        return (int) (request.epoch() + request.firstNumber()) & (REQUEST_SLOTS - 1);
    }

    /** Records that a message was sent. */
    void onSent(Message message) {
        if (message instanceof ProposedBatch proposedBatch) {
            long now = clock.getAsLong();
            proposedBatch.batch().requests().forEach(request -> endQueueStage(request.statement(), now));
        }
    }

    private synchronized void endQueueStage(Request request, long now) {
        int slot = slotIndex(request);
        RequestArrival existing = arrivals[slot];
        if (existing != null && !existing.proposed() && existing.matches(request)) {
            arrivals[slot] = existing.asProposed();
            add(Stage.QUEUE, request.operations().size(), now - existing.nanos());
        }
    }

    /** See {@link io.pbft.replica.driver.DriverListener#onStageEntered}. */
    public synchronized void onStageEntered(long seq, Stage stage) {
        long now = clock.getAsLong();
        int slot = (int) seq & (BATCH_SLOTS - 1);
        BatchTiming timing = batchTimings[slot];
        if (timing == null || timing.seq != seq) {
            if (stage == Stage.PREPARE) {
                batchTimings[slot] = new BatchTiming(seq, now);
            }
        } else if (stage == Stage.PREPARE || stage.compareTo(timing.stage) > 0) {
            // Ignore earlier stages, because the local COMMIT may become durable after the peers' COMMITs formed a
            // quorum.
            timing.enter(stage, now);
        }
    }

    /** See {@link io.pbft.replica.driver.DriverListener#onRepliesSent}. */
    public synchronized void onRepliesSent(long seq, int count) {
        int slot = (int) seq & (BATCH_SLOTS - 1);
        BatchTiming timing = batchTimings[slot];
        if (timing == null || timing.seq != seq || timing.stage != Stage.REPLY) {
            return;
        }
        batchTimings[slot] = null;
        timing.enter(Stage.REPLY, clock.getAsLong());
        for (Stage stage : EnumSet.range(Stage.PREPARE, Stage.REPLY)) {
            add(stage, count, timing.nanos.getOrDefault(stage, 0L));
        }
    }

    @GuardedBy("this")
    private void add(Stage stage, int count, long nanosOfEach) {
        StageTotal total = total(stage);
        total.operations += count;
        total.nanos += (double) count * nanosOfEach;
    }

    @GuardedBy("this")
    private StageTotal total(Stage stage) {
        return Objects.requireNonNull(totals.get(stage));
    }
}
