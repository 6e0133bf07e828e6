package io.pbft.client.core;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.message.client.Request;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Tracks the sent operations whose outcome is unknown, by their number in the session, and the requests that carry
 * them. Not thread-safe.
 */
final class OutstandingOperations {
    /** How long an abandoned operation keeps its slot while the replicas could answer it. */
    static final long GIVE_UP_MILLIS = 10 * 60_000;

    private static final long GIVE_UP_INTERVAL_MILLIS = 1_000;

    private final Supplier<ClientCoreConfig> config;
    private final ResultFetches fetches;
    private final TreeMap<Long, PendingOperation> operations = new TreeMap<>();
    private final TreeMap<Long, Long> numberOfTicket = new TreeMap<>();

    /** Requests by first number. Each is retransmitted until all of its operations have an agreed outcome. */
    private final TreeMap<Long, RequestInFlight> requests = new TreeMap<>();

    private final long firstNumber;

    /** The number of the next operation. */
    private long nextNumber;

    /** Whether requests that were sent under the limits of an earlier era may still be outstanding. */
    private boolean mayExceedNewLimits;

    /** A clock that stands still during an outage, see {@link #tickWhileReachable}. */
    private long reachableMillis;

    OutstandingOperations(Supplier<ClientCoreConfig> config, ResultFetches fetches, long firstNumber) {
        this.firstNumber = firstNumber;
        this.nextNumber = firstNumber;
        this.config = config;
        this.fetches = fetches;
    }

    /** Restarts the numbering. */
    void restartNumbering() {
        nextNumber = firstNumber;
    }

    long nextNumber() {
        return nextNumber;
    }

    /** Returns the lowest number whose outcome is still needed. */
    long lowestNumber() {
        return operations.isEmpty() ? nextNumber : operations.firstKey();
    }

    /** Returns how many more numbers fit into the window. */
    long freeWindowSlots() {
        return config.get().sessionWindow() - (nextNumber - lowestNumber());
    }

    int size() {
        return operations.size();
    }

    boolean isEmpty() {
        return operations.isEmpty();
    }

    @Nullable
    PendingOperation operation(long number) {
        return operations.get(number);
    }

    @Nullable
    PendingOperation ofTicket(long ticket) {
        Long number = numberOfTicket.get(ticket);
        return number == null ? null : operations.get(number);
    }

    /** Returns the reason for ignoring a reply to a number that is not outstanding. */
    Ignored ignoreReason(long number) {
        return number >= 1 && number < nextNumber ? Ignored.ALREADY_DONE : Ignored.NEVER_SENT;
    }

    Collection<RequestInFlight> requests() {
        return requests.values();
    }

    /** Returns the request in flight that contains this number, or null. */
    @Nullable
    private RequestInFlight requestContaining(long number) {
        Map.Entry<Long, RequestInFlight> entry = requests.floorEntry(number);
        return entry == null || number > entry.getValue().request.lastNumber() ? null : entry.getValue();
    }

    /** Like {@link #requestContaining}, but also finds a closed request while the result of this number is being fetched. */
    @Nullable
    RequestInFlight requestOf(long number) {
        PendingOperation operation = operations.get(number);
        return operation == null ? requestContaining(number) : operation.parentRequest;
    }

    /** Returns the number of operations in flight that have no agreed outcome. */
    int unagreedCount() {
        int awaited = 0;
        for (RequestInFlight inFlight : requests.values()) {
            awaited += inFlight.unagreedCount;
        }
        return awaited;
    }

    /** Returns the total size of the operations in the requests in flight. */
    long requestBytes() {
        long bytes = 0;
        for (RequestInFlight inFlight : requests.values()) {
            bytes += inFlight.operationBytes;
        }
        return bytes;
    }

    void add(RequestInFlight inFlight) {
        requests.put(inFlight.request.firstNumber(), inFlight);
    }

    /** Adds an operation, which consumes the {@link #nextNumber} number. */
    void add(PendingOperation operation) {
        operations.put(operation.number, operation);
        numberOfTicket.put(operation.ticket, operation.number);
        nextNumber++;
    }

    /** Adds a request of an earlier process, and those of its operations that have a ticket. */
    void addResubmitted(RequestInFlight inFlight, List<PendingOperation> awaited) {
        inFlight.unagreedCount = awaited.size();
        add(inFlight);
        awaited.forEach(this::add);
        nextNumber = inFlight.request.lastNumber() + 1;
        mayExceedNewLimits = true;
    }

    /** Returns whether one more request may be sent (rule: sent operations stay). */
    boolean hasCapacity(int requestsMax) {
        return freeWindowSlots() > 0 && requests.size() < requestsMax;
    }

    void abandon(PendingOperation operation) {
        operation.abandonedAtMillis = reachableMillis;
    }

    /** Counts a tick in which the replicas could have answered, and gives up the operations that have waited too long. */
    void tickWhileReachable(Effects out) {
        int tickMillis = config.get().tickMillis();
        reachableMillis += tickMillis;
        if (reachableMillis % GIVE_UP_INTERVAL_MILLIS < tickMillis) {
            dropAbandonedUpTo(reachableMillis - GIVE_UP_MILLIS, out);
        }
    }

    /** Drops all abandoned operations. */
    void dropAbandoned(Effects out) {
        dropAbandonedUpTo(reachableMillis, out);
    }

    private void dropAbandonedUpTo(long millis, Effects out) {
        for (PendingOperation operation : List.copyOf(operations.values())) {
            if (operation.isAbandoned() && operation.abandonedAtMillis <= millis) {
                drop(operation, out);
            }
        }
    }

    private void drop(PendingOperation operation, Effects out) {
        if (!operation.isFallbackRead()) {
            out.add(new Effect.FailCall(operation.ticket, CallFailure.GIVEN_UP));
        }
        remove(operation, out);
    }

    /** Fails all operations because the session, and with it their outcomes, was lost. */
    void failAll(Effects out) {
        for (PendingOperation operation : List.copyOf(operations.values())) {
            if (operation.isAbandoned()) {
                drop(operation, out);
            } else {
                CallFailure failure =
                        operation.isFallbackRead() ? CallFailure.READ_UNANSWERED : CallFailure.SESSION_LOST;
                out.add(new Effect.FailCall(operation.ticket, failure));
                remove(operation, out);
            }
        }
    }

    private void remove(PendingOperation operation, Effects out) {
        RequestInFlight inFlight = operation.parentRequest;
        if (!operation.isAgreed()) {
            inFlight.unagreedCount--;
        }
        untrack(operation);
        if (inFlight.unagreedCount == 0) {
            closeRequest(inFlight, out);
        }
    }

    /** Stops tracking an operation. */
    void untrack(PendingOperation operation) {
        operation.releaseBuffers();
        operations.remove(operation.number);
        fetches.remove(operation);
        numberOfTicket.remove(operation.ticket);
        mayExceedNewLimits &= !operations.isEmpty();
    }

    /** Stops retransmitting a request, and returns whether it was in flight. */
    boolean closeRequest(RequestInFlight inFlight, Effects out) {
        boolean wasOpen = requests.remove(inFlight.request.firstNumber()) != null;
        if (wasOpen) {
            out.add(new Effect.DiscardSignedRequest(inFlight.request.firstNumber()));
        }
        return wasOpen;
    }

    /** Switches to a new membership. {@code replicaIdLimit} is the highest replica ID plus one. */
    void switchMembership(int replicaIdLimit, long tick) {
        operations.values().forEach(operation -> operation.switchMembership(replicaIdLimit));
        for (RequestInFlight inFlight : requests.values()) {
            inFlight.switchMembership();
            if (inFlight.request.lastNumber() - inFlight.request.lowestUnacked()
                    >= config.get().sessionWindow()) {
                inFlight.exceedsWindow = true;
                inFlight.retransmitAtTick = tick + config.get().retransmitTicks();
            }
        }
        mayExceedNewLimits = true;
    }

    /**
     * If the oldest unanswered operation is part of an oversized request, moves as many operations as the window allows
     * into a new request. Every operation keeps its number, so it still executes at most once.
     *
     * @return the new request, which the caller sends; null if there is none
     */
    @Nullable
    RequestInFlight splitOversized(long tick, Effects out) {
        long first = lowestNumber();
        RequestInFlight whole = mayExceedNewLimits ? requestContaining(first) : null;
        if (whole == null
                || !whole.exceedsWindow
                || operations.firstEntry().getValue().isAgreed()) {
            return null;
        }
        if (whole.mayBeQueuedAtReplicas && first == whole.request.firstNumber() && tick < whole.retransmitAtTick) {
            // A replica throttles a client that has two different requests with the same first number queued.
            return null;
        }
        closeRequest(whole, out);
        long last = Math.min(whole.request.lastNumber(), first + config.get().sessionWindow() - 1);
        if (last < whole.request.lastNumber()) {
            RequestInFlight remainder = createSubrequest(whole, last + 1, whole.request.lastNumber(), tick);
            remainder.exceedsWindow = true;
            remainder.mayBeQueuedAtReplicas = false;
        }
        return createSubrequest(whole, first, last, tick);
    }

    private RequestInFlight createSubrequest(RequestInFlight whole, long first, long last, long tick) {
        Request old = whole.request;
        List<Bytes> payloads =
                old.operations().subList((int) (first - old.firstNumber()), (int) (last + 1 - old.firstNumber()));
        RequestInFlight part = new RequestInFlight(
                new Request(old.client(), old.epoch(), lowestNumber(), first, old.replier(), payloads),
                tick,
                config.get().retransmitTicks());
        part.era = whole.era;
        part.sentToAll = true;
        part.unagreedCount = 0;
        for (PendingOperation operation : operations.subMap(first, last + 1).values()) {
            operation.parentRequest = part;
            part.unagreedCount += operation.isAgreed() ? 0 : 1;
        }
        if (part.unagreedCount > 0) {
            add(part);
        }
        return part;
    }

    void checkInvariants() {
        Invariants.check(
                mayExceedNewLimits || freeWindowSlots() >= 0,
                "more operations are outstanding than the session window allows");
        Invariants.check(
                mayExceedNewLimits
                        || requests.size() <= config.get().requestsInFlightMax() + RequestBatcher.PACED_REQUESTS_MAX,
                "too many requests in flight");
        Invariants.check(operations.size() == numberOfTicket.size(), "a ticket without an operation");
        Invariants.check(!operations.isEmpty() || requests.isEmpty(), "a request in flight without an operation");
    }
}
