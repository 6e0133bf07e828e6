package io.pbft.client;

import io.pbft.protocol.service.Rejection;
import java.util.Optional;

/**
 * Reports that the state machine failed the operation and its changes were rolled back. The message comes from the
 * state machine. Replicas agree on a failure in the same way as on a result.
 */
public final class OperationFailedException extends PbftException {
    private static final long serialVersionUID = 1L;

    private final transient Optional<Receipt> receipt;

    OperationFailedException(String message, Optional<Receipt> receipt) {
        super(message);
        this.receipt = receipt;
    }

    /** Returns the code of a {@link Rejection}, with which the message also starts, or empty for a different failure. */
    public Optional<String> code() {
        return Rejection.codeOf(String.valueOf(getMessage()));
    }

    /** Returns the proof of the failure, or empty for an unordered read. */
    public Optional<Receipt> receipt() {
        return receipt;
    }
}
