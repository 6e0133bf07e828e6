package io.pbft.client;

import java.util.Optional;

/**
 * Reports that the operation was ordered, but the replicas agreed not to execute it. If the session was the cause, the
 * client starts a new one automatically. Check {@link #reason()} before resubmitting the operation.
 */
public final class RejectedException extends PbftException {
    private static final long serialVersionUID = 1L;

    private final Reason reason;
    private final transient Optional<Receipt> receipt;

    /** The reason for the rejection, as agreed by the replicas. */
    public enum Reason {
        /**
         * The session was permanently evicted, because this client's key has started too many newer sessions. An
         * operation that was sent only once was not executed. If it was retransmitted, an earlier copy may have been
         * executed before the eviction.
         */
        SESSION_EXPIRED,
        /**
         * This machine's clock is too far ahead of the cluster's agreed time and must be corrected. Replicas do not
         * record the rejection, so a faulty replica could replay the operation, once, when the agreed time catches up.
         * If you resubmit the operation, both copies may be executed.
         */
        SESSION_IN_FUTURE,
        /**
         * The operation's number is outside the session's window, because the client's configuration differs from the
         * cluster's. Replicas do not record the rejection, so a faulty replica could replay the operation, once, after
         * the window has moved. If you resubmit the operation, both copies may be executed.
         */
        OUT_OF_WINDOW,
        /**
         * The result did not fit into the space that replicas reserve for this client's unacknowledged results; see
         * {@code resultBytesMax} in {@code io.pbft.protocol.ProtocolParameters}. The operation had no effect and never
         * will. It is safe to resubmit after other outstanding operations have completed. To avoid this error, run
         * fewer operations with large results concurrently.
         */
        RESULTS_FULL
    }

    RejectedException(Reason reason, String message, Optional<Receipt> receipt) {
        super(message);
        this.reason = reason;
        this.receipt = receipt;
    }

    public Reason reason() {
        return reason;
    }

    /** Returns the proof of the rejection. */
    public Optional<Receipt> receipt() {
        return receipt;
    }
}
