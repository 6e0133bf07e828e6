package io.pbft.client;

import io.pbft.client.core.AgreedRead;
import io.pbft.client.core.AgreedReply;
import io.pbft.client.core.Failure;
import io.pbft.client.core.Input;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.Outcome;
import java.time.Instant;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * The application's calls, and what becomes of them: each ends with a reply, or with the exception that says what is known of
 * it. One whose outcome is unknown may end a second time, in the future that its exception holds. NOT thread-safe:
 * {@link ClientLoop} owns it. Futures are completed on the executor of callbacks.
 */
final class Calls {
    static final String KEY_REJECTED = "the replicas reject this client's key, because the client was revoked, its key"
            + " was rotated, or it was never registered. Ask an administrator for a current key";

    private final ClientConfig config;
    private final OutstandingLimit outstanding;

    /** Whether a quorum of replicas currently rejects this client's key. */
    private final BooleanSupplier keyRejected;

    /** By ticket. */
    private final Map<Long, Call> open = new HashMap<>();

    private final TreeSet<Call> deadlines = new TreeSet<>(
            Comparator.<Call>comparingLong(call -> call.deadlineNanos).thenComparingLong(call -> call.ticket));

    /** Operations that nobody waits for, and whose outcome may still become known. */
    private final Map<Long, Late> late = new HashMap<>();

    private record Late(Bytes operation, CompletableFuture<Reply> future) {}

    /** Answers given to the callbacks' executor since they were last counted. */
    private int answersGiven;

    private boolean closing;
    private int unknownAtClose;

    Calls(ClientConfig config, OutstandingLimit outstanding, BooleanSupplier keyRejected) {
        this.keyRejected = keyRejected;
        this.config = config;
        this.outstanding = outstanding;
    }

    /** Whether no outcome is waited for. */
    boolean isIdle() {
        return open.isEmpty() && late.isEmpty();
    }

    boolean noneOpen() {
        return open.isEmpty();
    }

    boolean isOpen(long ticket) {
        return open.containsKey(ticket);
    }

    List<Long> openTickets() {
        return List.copyOf(open.keySet());
    }

    int takeAnswersGiven() {
        int given = answersGiven;
        answersGiven = 0;
        return given;
    }

    /** From now on it is the client's end, and not a deadline, that ends calls without an answer. */
    void closing() {
        closing = true;
    }

    /** Takes a call that was admitted. Returns what the core is to be told; nothing where it was cancelled already. */
    Optional<Input> begin(Call call, long ticket) {
        call.ticket = ticket;
        if (call.isDone()) {
            outstanding.leave(call.operation.size());
            return Optional.empty();
        }
        open.put(ticket, call);
        deadlines.add(call);
        return Optional.of(
                switch (call.kind) {
                    case OPERATION -> new Input.Submit(ticket, call.operation);
                    case FAST_READ -> new Input.Read(ticket, call.operation, true);
                    case STALE_READ -> new Input.Read(ticket, call.operation, false);
                });
    }

    /** The next call whose deadline has passed: the core is to give it up. Null: there is none. */
    @Nullable
    Call pollExpired(long nowNanos) {
        return deadlines.isEmpty() || deadlines.first().deadlineNanos - nowNanos > 0 ? null : deadlines.pollFirst();
    }

    void complete(long ticket, AgreedReply answer) {
        Call call = remove(ticket);
        if (call != null) {
            complete(call, call.operation, answer);
            return;
        }
        Late operation = late.remove(ticket);
        if (operation != null) {
            complete(operation.future(), operation.operation(), answer);
        }
    }

    private void complete(CompletableFuture<Reply> future, Bytes operation, AgreedReply answer) {
        Receipt receipt = Receipt.of(config.cluster().clusterId(), operation, answer);
        Optional<Receipt> proof = Optional.of(receipt);
        var leaf = answer.leaf();
        switch (leaf.outcome()) {
            case EXECUTED ->
                dispatch(
                        future,
                        () -> future.complete(new Reply(answer.result(), leaf.seq(), leaf.timeMillis(), proof)));
            case FAILED ->
                fail(future, new OperationFailedException(answer.result().toUtf8(), proof));
            case SESSION_EXPIRED ->
                fail(
                        future,
                        rejected(
                                RejectedException.Reason.SESSION_EXPIRED,
                                "the replicas have forgotten this client's session: its key has begun more others since"
                                        + " than they remember, or another process with it has a clock that is ahead",
                                proof));
            case SESSION_IN_FUTURE ->
                fail(
                        future,
                        rejected(
                                RejectedException.Reason.SESSION_IN_FUTURE,
                                "this machine's clock is ahead of the cluster's agreed time, "
                                        + Instant.ofEpochMilli(leaf.timeMillis()),
                                proof));
            case OUT_OF_WINDOW ->
                fail(
                        future,
                        rejected(
                                RejectedException.Reason.OUT_OF_WINDOW,
                                "operation " + leaf.number() + " lies beyond the session's window",
                                proof));
            case RESULTS_FULL ->
                fail(
                        future,
                        rejected(
                                RejectedException.Reason.RESULTS_FULL,
                                "its result finds no room beside those that this client has not acknowledged yet;"
                                        + " submit it again once others are answered",
                                proof));
        }
    }

    private static RejectedException rejected(RejectedException.Reason reason, String why, Optional<Receipt> proof) {
        return new RejectedException(reason, "the replicas rejected the operation (" + reason + "): " + why, proof);
    }

    void completeRead(long ticket, AgreedRead answer) {
        Call call = remove(ticket);
        if (call == null) {
            return;
        }
        if (answer.outcome() == Outcome.EXECUTED) {
            Reply reply = new Reply(answer.result(), answer.seq(), answer.timeMillis(), Optional.empty());
            dispatch(call, () -> call.complete(reply));
        } else {
            fail(call, new OperationFailedException(answer.result().toUtf8(), Optional.empty()));
        }
    }

    void fail(long ticket, Failure failure) {
        if (failure == Failure.GIVEN_UP || (failure == Failure.SESSION_LOST && late.containsKey(ticket))) {
            Late operation = late.remove(ticket);
            if (operation != null) {
                fail(operation.future(), unknown("it was given up for good", operation.future()));
            }
            return;
        }
        Call call = remove(ticket);
        if (call == null) {
            return;
        }
        switch (failure) {
            case NOT_SENT ->
                fail(
                        call,
                        closing
                                ? new ClosedException("the client was closed before the operation could be sent")
                                : notSent());
            case OVERLOADED -> fail(call, new OverloadedException("too many operations wait to be sent"));
            case READ_UNANSWERED ->
                fail(
                        call,
                        closing
                                ? new ClosedException("the client was closed before the read was answered")
                                : new ReadTimeoutException("the read was not answered before its deadline"
                                        + (keyRejected.getAsBoolean() ? ": " + KEY_REJECTED : "")));
            case UNKNOWN -> {
                Late operation = new Late(call.operation, new CompletableFuture<>());
                late.put(ticket, operation);
                // What the application gave up itself, the end of the client does not take from it.
                unknownAtClose += closing && !call.isDone() ? 1 : 0;
                fail(call, unknown(closing ? "the client was closed" : "the deadline passed", operation.future()));
            }
            case SESSION_LOST -> fail(call, unknown("the replicas forgot the session", call));
            case GIVEN_UP -> throw new IllegalStateException("given up without having been abandoned: " + ticket);
        }
    }

    private NotSentException notSent() {
        String cause = keyRejected.getAsBoolean()
                ? KEY_REJECTED
                : "no replica can be reached, or earlier operations are not answered";
        return new NotSentException("the deadline passed before the operation could be sent: " + cause);
    }

    private static OutcomeUnknownException unknown(String why, CompletableFuture<Reply> later) {
        return new OutcomeUnknownException(
                "the operation was sent, and then " + why + ": it is executed once at most, and may not be at all",
                later);
    }

    private @Nullable Call remove(long ticket) {
        Call call = open.remove(ticket);
        if (call != null) {
            deadlines.remove(call);
            outstanding.leave(call.operation.size());
        }
        return call;
    }

    void fail(CompletableFuture<Reply> future, PbftException why) {
        dispatch(future, () -> future.completeExceptionally(why));
    }

    private void dispatch(CompletableFuture<Reply> future, Runnable completion) {
        if (future instanceof Call call && call.waitedFor) {
            completion.run();
            return;
        }
        try {
            config.callbacks().execute(completion);
            answersGiven++;
        } catch (RejectedExecutionException e) {
            // The application shut its executor down before the client: better on this thread than never.
            completion.run();
        }
    }

    /**
     * Ends whatever is left.
     *
     * @param cause what stopped the client; null: it was closed
     * @return how many operations ended without a known outcome since the client was closed
     */
    int endAll(@Nullable Throwable cause) {
        for (Call call : List.copyOf(open.values())) {
            if (remove(call.ticket) == call) {
                unknownAtClose += call.isDone() ? 0 : 1;
                fail(call, unknown("the client stopped: " + cause, call));
            }
        }
        for (Late operation : late.values()) {
            fail(operation.future(), unknown("the client was closed", operation.future()));
        }
        return unknownAtClose;
    }
}
