package io.pbft.client;

import io.pbft.client.runtime.OutstandingLimit;
import io.pbft.crypto.Bytes;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** An operation or read in progress. It is also the future that is returned to the application. */
final class PendingCall extends CompletableFuture<Reply> {
    enum Kind {
        OPERATION,
        ORDERED_READ,
        FAST_READ,
        STALE_READ,
        FAST_RESULT_ONLY_READ,
        NEVER_ORDERED_READ,
        CERTIFIED_READ
    }

    final Bytes operation;
    final Kind kind;
    final long deadlineNanos;

    /**
     * Whether the only dependent is a blocked application thread or the {@link #logEntry}. Completing such a call runs no
     * application code, so it can bypass the callback executor.
     */
    final boolean hasBlockedCaller;

    private final Consumer<PendingCall> onCancel;

    /** Assigned and accessed only by the loop thread. */
    long ticket;

    /** Set before the call reaches the loop, if the operation is logged. */
    OperationLog.@Nullable Entry logEntry;

    /** The limit that admitted the call, until {@link #releaseCapacity}. Null if an earlier process sent the operation. */
    @Nullable
    OutstandingLimit admittedBy;

    /** The stack of the application's call, if debug logging is enabled. Set before the call reaches the loop. */
    @Nullable
    Throwable origin;

    PendingCall(
            Bytes operation, Kind kind, long deadlineNanos, boolean hasBlockedCaller, Consumer<PendingCall> onCancel) {
        this.operation = operation;
        this.kind = kind;
        this.deadlineNanos = deadlineNanos;
        this.hasBlockedCaller = hasBlockedCaller;
        this.onCancel = onCancel;
    }

    void releaseCapacity() {
        if (admittedBy != null) {
            admittedBy.release(operation.size());
            admittedBy = null;
        }
    }

    /** Stops waiting for the result. An operation that was already sent may still be executed, at most once. */
    @Override
    public boolean cancel(boolean mayInterruptIfRunning) {
        boolean cancelled = super.cancel(mayInterruptIfRunning);
        if (cancelled) {
            onCancel.accept(this);
        }
        return cancelled;
    }

    /** Makes dependent stages ordinary futures, so that cancelling one does not cancel this call. */
    @Override
    public <U> CompletableFuture<U> newIncompleteFuture() {
        return new CompletableFuture<>();
    }
}
