package io.pbft.protocol;

import io.pbft.protocol.check.RangeCheck;
import org.jetbrains.annotations.ApiStatus;

/**
 * The tunable protocol parameters, which must be equal on all replicas of a cluster. Times are in milliseconds.
 *
 * <pre>{@code
 * ProtocolParameters parameters = ProtocolParameters.builder().requestTimeoutMillis(2_000).build();
 * }</pre>
 *
 * @param checkpointInterval the number of batches between checkpoints (K in the papers). Lower values truncate the log
 *     more often
 * @param window the number of sequence numbers by which the log may run ahead of the last stable checkpoint (L in the
 *     papers). The primary leaves the last checkpoint interval unused for backups whose window advances later than its
 *     own. At the minimum, ordering therefore pauses until each checkpoint is stable. Raise it if distant replicas
 *     stall at checkpoints
 * @param pipelineDepth the maximum number of batches that the primary has in flight. Raise it on high-latency networks
 * @param batchOperationsMax the maximum number of operations in a batch. A larger request gets its own batch. Lower it
 *     for latency under load, or raise it for throughput
 * @param batchBytesMax the maximum number of request bytes in a batch. A larger request gets its own batch. Tune it
 *     like {@code batchOperationsMax}, and lower it on low-bandwidth links
 * @param tickMillis the resolution of the protocol's timers. Raise it to reduce idle CPU usage
 * @param requestTimeoutMillis how long a replica with a pending request waits for any execution before it suspects the
 *     primary. Raise it if a round trip takes nearly as long
 * @param disconnectedTimeoutMillis the request timeout that applies while the connection to the primary is down. Raise
 *     it if connections often drop briefly
 * @param fairnessTimeoutMillis how long one request may wait while other requests execute, before the replica suspects
 *     the primary of censoring it. Raise it on slow links
 * @param viewChangeTimeoutMillis how long a new primary has to start its view after a quorum has requested the view
 *     change. It doubles with each failed view. Raise it on slow links
 * @param viewChangeTimeoutMaxMillis the upper bound of the doubled view change timeout. Raise it on slow links
 * @param statusIntervalMillis the interval at which replicas report their progress to each other. Raise it to reduce
 *     idle traffic
 * @param clockSkewMillis the maximum difference between a batch's proposed time and a backup's clock, except after long
 *     batches. Raise it only if clocks cannot be synchronized, or if messages take that long
 * @param sessionWindow the maximum number of outstanding operations in one client session. Lower it to bound memory
 *     with many untrusted clients
 * @param sessionsPerClient the number of sessions that replicas retain for one client key. Raise it if processes that
 *     share a key fail with {@code SESSION_EXPIRED}
 * @param resultBytesMax the total size of the results that are retained until clients acknowledge them. Half is divided
 *     among the registered clients. The other half is a shared pool, of which one client may use at most half. Raise it
 *     if operations fail with {@code RESULTS_FULL}
 * @param eventBytesMax the total size of the events ({@link Emitted}) that each replica retains for watches, in memory
 *     and in the state. The oldest events are discarded first, and 0 disables events. {@code pbft init} sets 16 MiB.
 *     Raise it if subscribers stay offline for long, or set 0 if there are none
 * @param ledger 1 if replicas store every batch in a verifiable ledger, and otherwise 0. The ledger grows until an
 *     operator prunes it, and it cannot be disabled again
 * @param preferredPrimary the ID of the replica that should be the primary while it is healthy, or 255 for none. It
 *     affects only latency, and is ignored if no member has that ID
 */
public record ProtocolParameters(
        int checkpointInterval,
        int window,
        int pipelineDepth,
        int batchOperationsMax,
        int batchBytesMax,
        int tickMillis,
        int requestTimeoutMillis,
        int disconnectedTimeoutMillis,
        int fairnessTimeoutMillis,
        int viewChangeTimeoutMillis,
        int viewChangeTimeoutMaxMillis,
        int statusIntervalMillis,
        int clockSkewMillis,
        int sessionWindow,
        int sessionsPerClient,
        int resultBytesMax,
        int eventBytesMax,
        int ledger,
        int preferredPrimary) {

    /** The value of {@link #preferredPrimary()} if no replica is preferred. */
    public static final int NO_PREFERRED_PRIMARY = 255;

    /** The values for parameters that {@code cluster.json} omits. Events are off, because older clusters have none. */
    public static final ProtocolParameters DEFAULT = new ProtocolParameters(
            64,
            256,
            8,
            2_000,
            1 << 20,
            10,
            1_000,
            150,
            4_000,
            1_000,
            60_000,
            200,
            10_000,
            4_096,
            16,
            64 << 20,
            0,
            0,
            NO_PREFERRED_PRIMARY);

    /** The parameters of a new cluster: the defaults, plus capacity for about 100,000 events of 100 bytes. */
    public static final ProtocolParameters NEW_CLUSTER = DEFAULT.withEventBytesMax(16 << 20);

    @ApiStatus.Internal
    @SuppressWarnings("exports")
    public ProtocolParameters {
        RangeCheck.check("checkpointInterval", checkpointInterval, 1, Limits.WINDOW_MAX / 2);
        RangeCheck.check("window", window, 2 * checkpointInterval, Limits.WINDOW_MAX);
        RangeCheck.check("pipelineDepth", pipelineDepth, 1, window);
        RangeCheck.check("batchOperationsMax", batchOperationsMax, 1, Limits.BATCH_REQUESTS_MAX);
        RangeCheck.check("batchBytesMax", batchBytesMax, 1, Limits.BATCH_BYTES_MAX / 2);
        RangeCheck.check("tickMillis", tickMillis, 1, 1_000);
        RangeCheck.check("disconnectedTimeoutMillis", disconnectedTimeoutMillis, 2 * tickMillis, 600_000);
        RangeCheck.check("requestTimeoutMillis", requestTimeoutMillis, disconnectedTimeoutMillis, 600_000);
        RangeCheck.check("fairnessTimeoutMillis", fairnessTimeoutMillis, requestTimeoutMillis, 3_600_000);
        RangeCheck.check("viewChangeTimeoutMillis", viewChangeTimeoutMillis, 2 * tickMillis, 600_000);
        RangeCheck.check("viewChangeTimeoutMaxMillis", viewChangeTimeoutMaxMillis, viewChangeTimeoutMillis, 3_600_000);
        RangeCheck.check("statusIntervalMillis", statusIntervalMillis, tickMillis, 60_000);
        RangeCheck.check("clockSkewMillis", clockSkewMillis, tickMillis, 3_600_000);
        RangeCheck.check("sessionWindow", sessionWindow, 1, Limits.SESSION_WINDOW_MAX);
        RangeCheck.check("sessionsPerClient", sessionsPerClient, 1, Limits.SESSIONS_PER_CLIENT_MAX);
        RangeCheck.check("resultBytesMax", resultBytesMax, Limits.KEPT_RESULT_BYTES_MIN, Limits.KEPT_RESULT_BYTES_MAX);
        RangeCheck.check("eventBytesMax", eventBytesMax, 0, Limits.KEPT_EVENT_BYTES_MAX);
        RangeCheck.check("ledger", ledger, 0, 1);
        RangeCheck.check("preferredPrimary", preferredPrimary, 0, 255);
    }

    /** Returns a copy with a different limit on retained events. A limit of 0 disables retention. */
    public ProtocolParameters withEventBytesMax(int bytes) {
        return toBuilder().eventBytesMax(bytes).build();
    }

    /** Returns whether replicas store every batch in a verifiable ledger. */
    public boolean hasLedger() {
        return ledger == 1;
    }

    /** Returns whether {@link #preferredPrimary()} is set. */
    public boolean hasPreferredPrimary() {
        return preferredPrimary != NO_PREFERRED_PRIMARY;
    }

    /** Returns a builder initialized with {@link #DEFAULT}. */
    public static Builder builder() {
        return DEFAULT.toBuilder();
    }

    /** Returns a builder initialized with these parameters. */
    public Builder toBuilder() {
        return new Builder(this);
    }

    /**
     * Builds {@link ProtocolParameters}, which documents each value. Values that are not set remain unchanged. They are
     * validated in {@link #build}, so setters may be called in any order. Not thread-safe.
     */
    public static final class Builder {
        private int checkpointInterval;
        private int window;
        private int pipelineDepth;
        private int batchOperationsMax;
        private int batchBytesMax;
        private int tickMillis;
        private int requestTimeoutMillis;
        private int disconnectedTimeoutMillis;
        private int fairnessTimeoutMillis;
        private int viewChangeTimeoutMillis;
        private int viewChangeTimeoutMaxMillis;
        private int statusIntervalMillis;
        private int clockSkewMillis;
        private int sessionWindow;
        private int sessionsPerClient;
        private int resultBytesMax;
        private int eventBytesMax;
        private int ledger;
        private int preferredPrimary;

        private Builder(ProtocolParameters from) {
            checkpointInterval = from.checkpointInterval;
            window = from.window;
            pipelineDepth = from.pipelineDepth;
            batchOperationsMax = from.batchOperationsMax;
            batchBytesMax = from.batchBytesMax;
            tickMillis = from.tickMillis;
            requestTimeoutMillis = from.requestTimeoutMillis;
            disconnectedTimeoutMillis = from.disconnectedTimeoutMillis;
            fairnessTimeoutMillis = from.fairnessTimeoutMillis;
            viewChangeTimeoutMillis = from.viewChangeTimeoutMillis;
            viewChangeTimeoutMaxMillis = from.viewChangeTimeoutMaxMillis;
            statusIntervalMillis = from.statusIntervalMillis;
            clockSkewMillis = from.clockSkewMillis;
            sessionWindow = from.sessionWindow;
            sessionsPerClient = from.sessionsPerClient;
            resultBytesMax = from.resultBytesMax;
            eventBytesMax = from.eventBytesMax;
            ledger = from.ledger;
            preferredPrimary = from.preferredPrimary;
        }

        public Builder checkpointInterval(int value) {
            checkpointInterval = value;
            return this;
        }

        public Builder window(int value) {
            window = value;
            return this;
        }

        public Builder pipelineDepth(int value) {
            pipelineDepth = value;
            return this;
        }

        public Builder batchOperationsMax(int value) {
            batchOperationsMax = value;
            return this;
        }

        public Builder batchBytesMax(int value) {
            batchBytesMax = value;
            return this;
        }

        public Builder tickMillis(int value) {
            tickMillis = value;
            return this;
        }

        public Builder requestTimeoutMillis(int value) {
            requestTimeoutMillis = value;
            return this;
        }

        public Builder disconnectedTimeoutMillis(int value) {
            disconnectedTimeoutMillis = value;
            return this;
        }

        public Builder fairnessTimeoutMillis(int value) {
            fairnessTimeoutMillis = value;
            return this;
        }

        public Builder viewChangeTimeoutMillis(int value) {
            viewChangeTimeoutMillis = value;
            return this;
        }

        public Builder viewChangeTimeoutMaxMillis(int value) {
            viewChangeTimeoutMaxMillis = value;
            return this;
        }

        public Builder statusIntervalMillis(int value) {
            statusIntervalMillis = value;
            return this;
        }

        public Builder clockSkewMillis(int value) {
            clockSkewMillis = value;
            return this;
        }

        public Builder sessionWindow(int value) {
            sessionWindow = value;
            return this;
        }

        public Builder sessionsPerClient(int value) {
            sessionsPerClient = value;
            return this;
        }

        public Builder resultBytesMax(int value) {
            resultBytesMax = value;
            return this;
        }

        public Builder eventBytesMax(int value) {
            eventBytesMax = value;
            return this;
        }

        public Builder ledger(int value) {
            ledger = value;
            return this;
        }

        public Builder preferredPrimary(int value) {
            preferredPrimary = value;
            return this;
        }

        /**
         * Validates the values and creates the parameters.
         *
         * @throws IllegalArgumentException if a value is out of range; the message names the parameter
         */
        public ProtocolParameters build() {
            return new ProtocolParameters(
                    checkpointInterval,
                    window,
                    pipelineDepth,
                    batchOperationsMax,
                    batchBytesMax,
                    tickMillis,
                    requestTimeoutMillis,
                    disconnectedTimeoutMillis,
                    fairnessTimeoutMillis,
                    viewChangeTimeoutMillis,
                    viewChangeTimeoutMaxMillis,
                    statusIntervalMillis,
                    clockSkewMillis,
                    sessionWindow,
                    sessionsPerClient,
                    resultBytesMax,
                    eventBytesMax,
                    ledger,
                    preferredPrimary);
        }
    }
}
