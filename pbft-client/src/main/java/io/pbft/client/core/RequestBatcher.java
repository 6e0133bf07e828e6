package io.pbft.client.core;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.Limits;
import io.pbft.protocol.message.client.Request;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Supplier;

/**
 * Combines the queued operations into requests. Not thread-safe.
 *
 * <p>The queued operations share a request, up to the size that {@link RequestSizer} allows. The request is sent
 * immediately if fewer than {@link #LOW_LOAD_OPERATIONS} are in flight. Otherwise it is sent when the queue fills it or
 * exceeds both the number in flight and {@link #BATCH_OPERATIONS_MIN}, or after a whole tick without a request. At most
 * {@link ClientCoreConfig#requestsInFlightMax} requests are in flight. An idle client therefore adds no delay, and a busy
 * client signs many operations at a time. Concurrent operations may be executed in any order.
 *
 * <p>Across distant sites, so few requests would leave operations waiting for a large part of the round trip. The client
 * then sends additional requests at even intervals (rule: paced requests). It relies on the network's round trip,
 * because the latency of replies also rises on overloaded replicas, which more requests would slow down further.
 */
final class RequestBatcher {
    /** While fewer operations are in flight, new ones are sent without batching delay. */
    static final int LOW_LOAD_OPERATIONS = 8;

    /**
     * The primary does not start a second batch for fewer operations. A smaller request would wait at the primary,
     * while later operations would wait at the client and miss their batch.
     */
    static final int BATCH_OPERATIONS_MIN = 32;

    /** The number of requests that a distant client may have in flight in addition. */
    static final int PACED_REQUESTS_MAX = 12;

    /**
     * Agreement takes one and a half round trips. At this pace, six requests are being ordered at any time, which is
     * within the primary's limit per client.
     */
    private static final int PACED_REQUESTS_PER_ROUND_TRIP = 4;

    private static final int PACE_MILLIS_MIN = 20;

    /** An operation takes two and a half round trips. The rest is a reserve for retransmitted packets. */
    private static final int ROUND_TRIPS_COVERED = 3;

    private static final int SHARE_BYTES_MIN = 8 << 10;

    private final Supplier<ClientCoreConfig> config;
    private final ReplicaTracker replicas;
    private final Session session;
    private final OperationQueue queue;
    private final OutstandingOperations outstanding;
    private final ResultBufferBudget resultBuffers;
    private final RequestSender sender;

    /** Whether this step ends a whole tick without a request, in which case the queue is flushed. */
    private boolean flushDue;

    private long lastSentTick;

    /** The last tick at which no operation was waiting for a request. */
    private long lastDrainedTick;

    RequestBatcher(
            Supplier<ClientCoreConfig> config,
            ReplicaTracker replicas,
            Session session,
            OperationQueue queue,
            OutstandingOperations outstanding,
            ResultBufferBudget resultBuffers,
            RequestSender sender) {
        this.config = config;
        this.replicas = replicas;
        this.session = session;
        this.queue = queue;
        this.outstanding = outstanding;
        this.resultBuffers = resultBuffers;
        this.sender = sender;
    }

    void tick(long tick) {
        flushDue = tick - lastSentTick > 1;
    }

    /** Sends the requests that are due at the end of a step. */
    void sendDue(long tick, Effects out) {
        while (!queue.isEmpty() && session.isOpen() && mayStartRequest(tick)) {
            sendRequest(tick, out);
        }
        if (queue.isEmpty()) {
            lastDrainedTick = tick;
        }
    }

    private boolean mayStartRequest(long tick) {
        int requestsMax = config.get().requestsInFlightMax();
        if (replicas.distanceMillis() > 0 && isPacedRequestDue(tick)) {
            int paced = Math.min(PACED_REQUESTS_MAX, ROUND_TRIPS_COVERED * replicas.distanceMillis() / PACE_MILLIS_MIN);
            return outstanding.hasCapacity(requestsMax + paced);
        }
        return (flushDue || shouldSendNow()) && outstanding.hasCapacity(requestsMax);
    }

    /** Paced requests add nothing to the bytes that may be in flight. */
    private boolean isPacedRequestDue(long tick) {
        int tickMillis = config.get().tickMillis();
        return tick - lastSentTick >= Math.max(1, (paceMillis() + tickMillis / 2) / tickMillis)
                && outstanding.requestBytes() <= (config.get().requestsInFlightMax() - 1L) * Limits.REQUEST_BYTES_MAX;
    }

    private int paceMillis() {
        return Math.max(PACE_MILLIS_MIN, replicas.distanceMillis() / PACED_REQUESTS_PER_ROUND_TRIP);
    }

    /**
     * Returns the size at which a request is closed. A distant client divides its operations among the requests of two
     * round trips. In a single request, they would travel together forever. TCP needs up to a round trip for such a
     * burst, once to the primary and once more to the backups.
     */
    private long requestBytesWanted() {
        int shares = 2 * replicas.distanceMillis() / paceMillis();
        return shares <= 1
                ? Long.MAX_VALUE
                : Math.max(SHARE_BYTES_MIN, (queue.bytes() + outstanding.requestBytes()) / shares);
    }

    void clearFlushDue() {
        flushDue = false;
    }

    /**
     * Decides whether to send the queue now. Every request costs the same signature work regardless of its size. With
     * few operations in flight, the queue is sent immediately. Otherwise the request must be full or carry more
     * operations than are in flight, so that two alternating groups of operations merge into one.
     */
    private boolean shouldSendNow() {
        int inFlight = outstanding.unagreedCount();
        RequestSizer.Size full = sender.nextRequestSize();
        return inFlight < LOW_LOAD_OPERATIONS
                || queue.size() > Math.min(Math.max(inFlight, BATCH_OPERATIONS_MIN), full.operations() - 1)
                || queue.bytes() >= full.bytes();
    }

    /** Sends a request of an earlier process again. */
    void resubmit(Input.Resubmit resubmit, long tick, Effects out) {
        Request request = resubmit.request();
        session.resume(request.epoch(), outstanding, out);
        RequestInFlight inFlight = new RequestInFlight(request, tick, sender.retransmitTicks());
        inFlight.era = replicas.era();
        List<PendingOperation> awaited = new ArrayList<>();
        resubmit.tickets().forEach((number, ticket) -> {
            Digest digest = Digest.of(request.operation((int) (number - request.firstNumber())));
            awaited.add(new PendingOperation(
                    number, ticket, PendingOperation.Kind.WRITE, inFlight, digest, replicas.idLimit(), resultBuffers));
        });
        outstanding.addResubmitted(inFlight, awaited);
        sender.sendToAll(inFlight, out);
    }

    private void sendRequest(long tick, Effects out) {
        RequestSizer.Size full = sender.nextRequestSize();
        // Replicas limit the approvals in a request, and only a single operation is certain to fit.
        int operationsMax = config.get().client() < Administrators.FIRST_ID ? full.operations() : 1;
        List<OperationQueue.QueuedOperation> taken = queue.pollRequestBatch(
                (int) Math.min(operationsMax, outstanding.freeWindowSlots()),
                Math.min(full.bytes(), requestBytesWanted()));
        List<Bytes> operations = new ArrayList<>(taken.size());
        for (OperationQueue.QueuedOperation waiting : taken) {
            operations.add(waiting.operation());
        }
        Request request = new Request(
                config.get().client(),
                session.epoch(),
                outstanding.lowestNumber(),
                outstanding.nextNumber(),
                replicas.nextFullResultReplica(),
                operations);
        RequestInFlight inFlight = new RequestInFlight(request, tick, sender.retransmitTicks());
        inFlight.era = replicas.era();
        inFlight.queuedAtTick = Math.max(lastDrainedTick, lastSentTick);
        outstanding.add(inFlight);
        lastSentTick = tick;
        for (OperationQueue.QueuedOperation waiting : taken) {
            outstanding.add(new PendingOperation(
                    outstanding.nextNumber(),
                    waiting.ticket(),
                    waiting.kind(),
                    inFlight,
                    Digest.of(waiting.operation()),
                    replicas.idLimit(),
                    resultBuffers));
        }
        sender.send(inFlight, out);
    }
}
