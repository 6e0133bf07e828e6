package io.pbft.client;

import java.util.concurrent.CompletableFuture;

/**
 * Reports that the operation was sent but its outcome is unknown, typically because the deadline passed. It may have
 * been executed, may be executed later, or may never be executed. It is executed at most once.
 *
 * <p>Do not resubmit the operation, because that would create a second operation. Wait for {@link #later()} instead.
 * The client keeps retransmitting the operation under the same number, which replicas never execute twice.
 */
public final class OutcomeUnknownException extends PbftException {
    private static final long serialVersionUID = 1L;

    private final transient CompletableFuture<Reply> later;

    OutcomeUnknownException(String message, CompletableFuture<Reply> later) {
        super(message);
        this.later = later;
    }

    /**
     * Returns a future that completes with the operation's outcome if that becomes known. It fails with an {@link
     * OutcomeUnknownException} if the client is closed, if the replicas end its session, or if they do not answer for ten
     * minutes although a quorum is connected or rejects the client's key.
     */
    public CompletableFuture<Reply> later() {
        return later;
    }
}
