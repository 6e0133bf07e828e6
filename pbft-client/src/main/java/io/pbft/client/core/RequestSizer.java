package io.pbft.client.core;

import io.pbft.protocol.Limits;
import java.util.function.Supplier;

/**
 * Sizes requests by the rate at which the cluster completes them (rule: short turns). Not thread-safe.
 *
 * <p>The primary gives each client one request per round, whatever its size. If many clients sent full requests, a round
 * would delay a light client for seconds, and the backups would take that for censorship. A request therefore carries a base
 * amount, plus its part of the work that the cluster completed for this client in about one request timeout. The size doubles
 * with each round trip while replies are prompt, and settles when the requests in flight take about that timeout.
 *
 * <p>The base shrinks while replies take longer than the timeout, because the bases of many clients also add up.
 */
final class RequestSizer {
    /** The base, which an idle client may send in each request. */
    static final int BASE_BYTES = 64 << 10;

    /** An operation counts as at least this size on average, so that the base fits a full request of tiny operations. */
    private static final int OPERATION_BYTES_MIN = BASE_BYTES / Limits.REQUEST_OPERATIONS_MAX;

    private final Supplier<ClientCoreConfig> config;

    /** The size of the completed requests. It decays with the request timeout as its time constant. */
    private double completedBytes;

    RequestSizer(Supplier<ClientCoreConfig> config) {
        this.config = config;
    }

    /** A request is closed when it reaches either size. */
    record Size(int operations, long bytes) {}

    Size nextSize(long latencyTicks) {
        long base = BASE_BYTES * timeoutTicks() / Math.max(timeoutTicks(), latencyTicks);
        long bytes = base + (long) completedBytes / config.get().requestsInFlightMax();
        return new Size(
                Math.clamp(bytes / OPERATION_BYTES_MIN, 1, Limits.REQUEST_OPERATIONS_MAX),
                Math.min(Limits.REQUEST_BYTES_MAX, bytes));
    }

    void onCompleted(RequestInFlight inFlight) {
        long operations = inFlight.request.operations().size();
        completedBytes += Math.max(inFlight.operationBytes, OPERATION_BYTES_MIN * operations);
    }

    void tick() {
        completedBytes -= completedBytes / timeoutTicks();
    }

    /** Returns whether the size must still decay, even while no request is in flight. */
    boolean isRaised() {
        return completedBytes >= BASE_BYTES;
    }

    private long timeoutTicks() {
        return 2L * config.get().retransmitTicks();
    }
}
