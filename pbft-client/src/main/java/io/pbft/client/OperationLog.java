package io.pbft.client;

import io.pbft.protocol.message.client.LogBinding;
import io.pbft.protocol.message.client.Request;
import java.util.concurrent.CompletableFuture;
import org.jetbrains.annotations.ApiStatus;
import org.jspecify.annotations.Nullable;

/**
 * Internal. A write-ahead log from which a process can learn the outcomes of its operations after a crash.
 *
 * <p>Replicas execute each number of a session at most once, and retain its result until a later request acknowledges
 * it. The client sends no request before {@link #sync} has completed. An operation's number is therefore durable before
 * the operation can execute, and its outcome is durable before the replicas can discard it. After a crash, the request
 * of an operation without a logged outcome can be {@linkplain PbftClient#resubmit resubmitted}.
 *
 * <p>The methods are normally called on the client's thread, so they must not wait for the client.
 */
@ApiStatus.Internal
@SuppressWarnings("exports")
public interface OperationLog {
    /**
     * Internal. Returns a future that completes once all earlier calls to entries are durable. It is called once for
     * each request, after its entries were numbered. A crash must leave either all or none of those numbers in the log.
     */
    @ApiStatus.Internal
    @SuppressWarnings("exports")
    CompletableFuture<?> sync();

    /**
     * Internal. Returns the ID with which this log claims its client (see {@link LogBinding}). A log without an ID neither
     * binds the client nor is ever refused, so it can share a key with a gateway.
     */
    @ApiStatus.Internal
    @SuppressWarnings("exports")
    default long id() {
        return LogBinding.NO_LOG;
    }

    /** Internal. Logs the progress of one operation. */
    interface Entry {
        /** Internal. Logs the request in which the operation is about to be sent. */
        @ApiStatus.Internal
        @SuppressWarnings("exports")
        void numbered(Request request, long number);

        /** Internal. Logs the reply or the {@link PbftException}, of which exactly one is present. */
        @ApiStatus.Internal
        @SuppressWarnings("exports")
        void completed(@Nullable Reply reply, @Nullable Throwable failure);
    }
}
