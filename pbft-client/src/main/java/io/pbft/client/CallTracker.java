package io.pbft.client;

import io.pbft.client.core.AgreedRead;
import io.pbft.client.core.AgreedReply;
import io.pbft.client.core.CallFailure;
import io.pbft.client.core.Input;
import io.pbft.client.runtime.CallbackDispatcher;
import io.pbft.client.runtime.ClientClock;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.message.client.Request;
import java.time.Instant;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Tracks the application's calls and completes each with a reply or an exception. If the outcome of a call is unknown,
 * its exception carries a second future that can be completed later.
 *
 * <p>Not thread-safe; owned by {@link ClientLoop}. Futures are completed on the callback executor, except for blocking
 * calls.
 */
final class CallTracker {
    static final String DEFERRED_MESSAGE =
            "the replicas are overloaded, or this client's organization has used up its ledger budget";

    static final String KEY_REJECTED_MESSAGE =
            "the replicas reject this client's key, because the client was revoked, its key"
                    + " was rotated, or it was never registered. Ask an administrator for a current key";

    private static final String UNSUPPORTED_MESSAGE =
            "cannot certify the read, because fewer than a quorum of the replicas"
                    + " run release 0.11.0 or later. Upgrade the replicas, or request a receipt instead";

    private static final String CLOCK_SKEW_MESSAGE =
            "cannot certify the read, because this machine's clock differs too much from"
                    + " the replicas' clocks. Synchronize the clocks; 'pbft doctor' checks those of the replicas";

    private final ClientConfig config;
    private final ClientClock clock;
    private final CallbackDispatcher callbacks;

    /** Explains why calls currently time out, if the client has detected a cause. */
    private final Supplier<Optional<String>> knownCause;

    /** Open calls by ticket. */
    private final Map<Long, PendingCall> openCalls = new HashMap<>();

    private final TreeSet<PendingCall> callsByDeadline = new TreeSet<>(
            Comparator.<PendingCall>comparingLong(call -> call.deadlineNanos).thenComparingLong(call -> call.ticket));

    /** Abandoned operations whose outcome may still become known, by ticket. */
    private final Map<Long, AbandonedOperation> abandonedOperations = new HashMap<>();

    private record AbandonedOperation(PendingCall call, CompletableFuture<Reply> future) {}

    /** The number of completions handed to the callback executor since {@link #takeCallbackCount} last ran. */
    private int callbackCount;

    /** The highest ticket that was open when {@link #takeStall} last ran. */
    private long lastCheckedTicket;

    private boolean hasExpiredSinceCheck;
    private boolean closing;
    private int unknownOutcomeCount;

    CallTracker(
            ClientConfig config,
            ClientClock clock,
            CallbackDispatcher callbacks,
            Supplier<Optional<String>> knownCause) {
        this.knownCause = knownCause;
        this.config = config;
        this.clock = clock;
        this.callbacks = callbacks;
    }

    /** Returns whether there are neither open calls nor abandoned operations. */
    boolean isIdle() {
        return openCalls.isEmpty() && abandonedOperations.isEmpty();
    }

    /** Returns the number of open calls and abandoned operations. */
    int size() {
        return openCalls.size() + abandonedOperations.size();
    }

    boolean hasNoOpenCalls() {
        return openCalls.isEmpty();
    }

    boolean isOpen(long ticket) {
        return openCalls.containsKey(ticket);
    }

    List<Long> openTickets() {
        return List.copyOf(openCalls.keySet());
    }

    int takeCallbackCount() {
        int dispatched = callbackCount;
        callbackCount = 0;
        return dispatched;
    }

    /** Returns whether a call has expired, or has stayed open, since the previous invocation. */
    boolean takeStall() {
        boolean hasStalled =
                hasExpiredSinceCheck || openCalls.keySet().stream().anyMatch(ticket -> ticket <= lastCheckedTicket);
        lastCheckedTicket = openCalls.keySet().stream().reduce(0L, Math::max);
        hasExpiredSinceCheck = false;
        return hasStalled;
    }

    /** Attributes all further abandoned calls to the closing of the client instead of a deadline. */
    void markClosing() {
        closing = true;
    }

    /** Registers an admitted call and returns the input for the core, or empty if the call is already cancelled. */
    Optional<Input> register(PendingCall call, long ticket) {
        call.ticket = ticket;
        if (call.isDone()) {
            call.releaseCapacity();
            return Optional.empty();
        }
        openCalls.put(ticket, call);
        callsByDeadline.add(call);
        return Optional.of(
                switch (call.kind) {
                    case OPERATION -> new Input.Submit(ticket, call.operation);
                    case ORDERED_READ -> new Input.Submit(ticket, call.operation, true);
                    case FAST_READ -> new Input.Read(ticket, call.operation, true);
                    case STALE_READ -> new Input.Read(ticket, call.operation, false);
                    case FAST_RESULT_ONLY_READ -> new Input.Read(ticket, call.operation, true, false);
                    case NEVER_ORDERED_READ -> new Input.Read(ticket, call.operation, true, false, false);
                    case CERTIFIED_READ ->
                        new Input.CertifiedRead(
                                ticket,
                                call.operation,
                                clock.random().nextLong() >>> 1,
                                clock.random().nextLong() >>> 1,
                                clock.wallMillis().getAsLong());
                });
    }

    void registerResubmitted(PendingCall call, long ticket) {
        call.ticket = ticket;
        openCalls.put(ticket, call);
    }

    /** Fails a call that this client can no longer resubmit. The earlier process may have executed it. */
    void failResubmitted(PendingCall call) {
        fail(call, outcomeUnknownException("the client stopped", call));
    }

    /**
     * Logs a call's number before its first transmission. From then on the call has no deadline, because the core
     * eventually gives up an abandoned operation, and the log would never learn its outcome.
     */
    void logNumber(long ticket, Request request, long number) {
        PendingCall call = openCalls.get(ticket);
        if (call != null && call.logEntry != null && callsByDeadline.remove(call)) {
            call.logEntry.numbered(request, number);
        }
    }

    boolean hasExpired(long nowNanos) {
        return !callsByDeadline.isEmpty() && callsByDeadline.first().deadlineNanos - nowNanos <= 0;
    }

    /** Removes and returns the next expired call, which the core must abandon, or null if there is none. */
    @Nullable
    PendingCall pollExpired(long nowNanos) {
        boolean hasExpired = hasExpired(nowNanos);
        hasExpiredSinceCheck |= hasExpired;
        return hasExpired ? callsByDeadline.pollFirst() : null;
    }

    void complete(long ticket, AgreedReply agreed) {
        PendingCall call = remove(ticket);
        if (call != null) {
            complete(call, call.operation, agreed);
            return;
        }
        AbandonedOperation operation = removeAbandoned(ticket);
        if (operation != null) {
            complete(operation.future(), operation.call().operation, agreed);
        }
    }

    private void complete(CompletableFuture<Reply> future, Bytes operation, AgreedReply agreed) {
        Optional<Receipt> proof = agreed.attestations().isEmpty()
                ? Optional.empty()
                : Optional.of(Receipt.of(config.cluster().clusterId(), operation, agreed));
        var leaf = agreed.leaf();
        switch (leaf.outcome()) {
            case EXECUTED ->
                dispatchCompletion(future, new Reply(agreed.result(), leaf.seq(), leaf.timeMillis(), proof), null);
            case FAILED ->
                fail(future, new OperationFailedException(agreed.result().toUtf8(), proof));
            case SESSION_EXPIRED ->
                fail(
                        future,
                        rejectedException(
                                RejectedException.Reason.SESSION_EXPIRED,
                                "the session was evicted, because this client's key has started too many newer sessions"
                                        + " or another process with the same key has a clock that is ahead",
                                proof));
            case SESSION_IN_FUTURE ->
                fail(
                        future,
                        rejectedException(
                                RejectedException.Reason.SESSION_IN_FUTURE,
                                "this machine's clock is ahead of the cluster's agreed time, "
                                        + Instant.ofEpochMilli(leaf.timeMillis()),
                                proof));
            case OUT_OF_WINDOW ->
                fail(
                        future,
                        rejectedException(
                                RejectedException.Reason.OUT_OF_WINDOW,
                                "operation " + leaf.number() + " is outside the session's window",
                                proof));
            case RESULTS_FULL ->
                fail(
                        future,
                        rejectedException(
                                RejectedException.Reason.RESULTS_FULL,
                                "its result does not fit next to this client's unacknowledged results."
                                        + " Resubmit it after other operations have completed",
                                proof));
        }
    }

    private static RejectedException rejectedException(
            RejectedException.Reason reason, String error, Optional<Receipt> proof) {
        return new RejectedException(reason, "the replicas rejected the operation (" + reason + "): " + error, proof);
    }

    void completeRead(long ticket, AgreedRead agreed) {
        PendingCall call = remove(ticket);
        if (call == null) {
            return;
        }
        if (agreed.outcome() == Outcome.EXECUTED) {
            Reply reply = new Reply(agreed.result(), agreed.seq(), agreed.timeMillis(), Optional.empty());
            dispatchCompletion(call, reply, null);
        } else {
            fail(call, new OperationFailedException(agreed.result().toUtf8(), Optional.empty()));
        }
    }

    void completeCertifiedRead(long ticket, AgreedReply agreed) {
        PendingCall call = remove(ticket);
        if (call == null) {
            return;
        }
        Certificate proof = Certificate.of(config.cluster().clusterId(), call.operation, agreed);
        if (proof.outcome() == Outcome.EXECUTED) {
            dispatchCompletion(
                    call, new Reply(proof.result(), 0, proof.timeMillis(), Optional.empty(), Optional.of(proof)), null);
        } else {
            fail(call, new OperationFailedException(proof.result().toUtf8(), Optional.empty(), Optional.of(proof)));
        }
    }

    void fail(long ticket, CallFailure failure) {
        if (failure == CallFailure.GIVEN_UP
                || (failure == CallFailure.SESSION_LOST && abandonedOperations.containsKey(ticket))) {
            AbandonedOperation operation = removeAbandoned(ticket);
            if (operation != null) {
                fail(
                        operation.future(),
                        outcomeUnknownException(
                                "the client stopped retransmitting it, because the replicas ended the session or did"
                                        + " not answer for ten minutes",
                                operation.future()));
            }
            return;
        }
        PendingCall call = removeKeepingCapacity(ticket);
        if (call == null) {
            return;
        }
        // A write that is still being retransmitted loads the cluster, so it must keep holding back further writes.
        if (failure != CallFailure.UNKNOWN || call.kind != PendingCall.Kind.OPERATION) {
            call.releaseCapacity();
        }
        switch (failure) {
            case NOT_SENT ->
                fail(
                        call,
                        closing
                                ? new ClosedException("the client was closed before the operation could be sent")
                                : notSentException());
            case OVERLOADED -> fail(call, new OverloadedException("too many operations are waiting to be sent"));
            case READ_UNANSWERED ->
                fail(
                        call,
                        closing
                                ? new ClosedException("the client was closed before the read was answered")
                                : new ReadTimeoutException(
                                        "the read was not answered before its deadline" + causeSuffix()));
            case READ_UNCONFIRMED ->
                fail(
                        call,
                        new ReadTimeoutException("the stale read was not answered, because no quorum has confirmed the"
                                + " replicas' state in time. Retry later, or run 'pbft doctor' to find the cause"));
            case READ_UNSUPPORTED -> fail(call, new ReadTimeoutException(UNSUPPORTED_MESSAGE));
            case READ_CLOCK_SKEW -> fail(call, new ReadTimeoutException(CLOCK_SKEW_MESSAGE));
            case UNKNOWN -> {
                AbandonedOperation operation = new AbandonedOperation(call, new CompletableFuture<>());
                abandonedOperations.put(ticket, operation);
                // Calls that the application cancelled are not counted in the result of close().
                unknownOutcomeCount += closing && !call.isDone() ? 1 : 0;
                fail(
                        call,
                        outcomeUnknownException(
                                closing ? "the client was closed" : "the deadline passed" + causeSuffix(),
                                operation.future()));
            }
            case SESSION_LOST -> fail(call, outcomeUnknownException("the replicas evicted the session", call));
            case GIVEN_UP ->
                throw new IllegalStateException(
                        "the core gave up an operation that the caller had not abandoned: " + ticket);
        }
    }

    private String causeSuffix() {
        return knownCause
                .get()
                .map(cause -> (cause.equals(KEY_REJECTED_MESSAGE) ? ": " : ", because ") + cause)
                .orElse("");
    }

    private NotSentException notSentException() {
        String cause = knownCause.get().orElse("the replicas have not yet responded to this client's earlier requests");
        return new NotSentException("the deadline passed before the operation could be sent: " + cause);
    }

    private static OutcomeUnknownException outcomeUnknownException(String error, CompletableFuture<Reply> later) {
        return new OutcomeUnknownException(
                "the operation was sent, and then " + error + ". Its outcome is unknown; it executes at most once",
                later);
    }

    private @Nullable PendingCall remove(long ticket) {
        PendingCall call = removeKeepingCapacity(ticket);
        if (call != null) {
            call.releaseCapacity();
        }
        return call;
    }

    private @Nullable PendingCall removeKeepingCapacity(long ticket) {
        PendingCall call = openCalls.remove(ticket);
        if (call != null) {
            callsByDeadline.remove(call);
        }
        return call;
    }

    private @Nullable AbandonedOperation removeAbandoned(long ticket) {
        AbandonedOperation operation = abandonedOperations.remove(ticket);
        if (operation != null) {
            operation.call().releaseCapacity();
        }
        return operation;
    }

    void fail(CompletableFuture<Reply> future, PbftException error) {
        if (future instanceof PendingCall call && call.origin != null) {
            error.addSuppressed(call.origin);
        }
        dispatchCompletion(future, null, error);
    }

    private void dispatchCompletion(
            CompletableFuture<Reply> future, @Nullable Reply reply, @Nullable PbftException error) {
        if (!(future instanceof PendingCall call)) {
            callbacks.complete(future, reply, error);
            callbackCount++;
        } else if (call.hasBlockedCaller) {
            CallbackDispatcher.completeDirectly(call, reply, error);
        } else {
            callbacks.complete(call, reply, error, call.deadlineNanos - clock.nanoTime());
            callbackCount++;
        }
    }

    /**
     * Fails all remaining calls.
     *
     * @param cause the error that stopped the client, or null if it was closed
     * @return the number of operations that ended with an unknown outcome since closing began
     */
    int failAll(@Nullable Throwable cause) {
        for (PendingCall call : List.copyOf(openCalls.values())) {
            if (remove(call.ticket) == call) {
                unknownOutcomeCount += call.isDone() ? 0 : 1;
                fail(call, outcomeUnknownException("the client stopped: " + cause, call));
            }
        }
        for (AbandonedOperation operation : abandonedOperations.values()) {
            fail(operation.future(), outcomeUnknownException("the client was closed", operation.future()));
        }
        return unknownOutcomeCount;
    }
}
